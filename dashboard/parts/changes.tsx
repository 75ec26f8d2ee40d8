// What differs between two configurations, a line each: "pools.shop.backends[a].weight: 1 → 2".

import type { ConfigChange } from '../../core/config/diff.ts';
import { plain } from '../../core/text/plain-text.ts';
import { plainJson } from '../words/json-text.ts';
import { count } from '../words/numbers.ts';

const TEXT_MAX = 60;
const SHOWN = 8;

/** Whole objects say too much for one line: that they came or went is enough. */
function short(value: unknown): string {
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return '{…}';
  const text = plainJson(value);
  return text.length > TEXT_MAX ? `${text.slice(0, TEXT_MAX)}…` : text;
}

export function Changes({ changes }: { readonly changes: readonly ConfigChange[] }) {
  return (
    <ul class="changes">
      {changes.slice(0, SHOWN).map((change) => (
        <li key={change.path}>
          <code>{plain(change.path)}</code> <Difference change={change} />
        </li>
      ))}
      {changes.length > SHOWN && <li class="soft">and {count(changes.length - SHOWN, 'more change')}</li>}
    </ul>
  );
}

function Difference({ change }: { readonly change: ConfigChange }) {
  if (!('after' in change)) return <>removed</>;
  const after = short(change.after);
  if (!('before' in change)) return after === '{…}' ? <>added</> : <code>→ {after}</code>;
  return (
    <code>
      <span class="before">{short(change.before)}</span> → {after}
    </code>
  );
}
