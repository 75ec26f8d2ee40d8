// Renders a configuration diff as a list of lines such as "pools.shop.backends[a].weight 1 → 2". Until the user expands
// it, similar changes to many list items are merged into one line, and at most `max` lines are shown.
import { useState } from 'preact/hooks';
import type { ConfigDiff } from '../../core/config/diff.ts';
import { useConfigChanges } from '../api/hooks.ts';
import { changeLine, mergedChangeLines } from '../words/change-lines.ts';
import { count } from '../words/numbers.ts';

export function Changes({ changes, max = 8 }: { readonly changes: ConfigDiff; readonly max?: number }) {
  const [isExpanded, setExpanded] = useState(false);
  const shown = isExpanded ? changes.map(changeLine) : mergedChangeLines(changes).slice(0, max);
  return (
    <ul class="changes">
      {shown.map(({ path, what }) => (
        <li key={`${path} ${what}`}>
          <code>{path}</code> {what}
        </li>
      ))}
      {shown.length < changes.length && (
        <li>
          <button type="button" class="plain" onClick={() => setExpanded(true)}>
            Show all {count(changes.length, 'change')}
          </button>
        </li>
      )}
    </ul>
  );
}

/** Loads and renders the diff between a version and the one before it. */
export function VersionChanges({ version, max }: { readonly version: number; readonly max: number }) {
  const changes = useConfigChanges(version);
  if (changes === null) return null;
  if (changes.length > 0) return <Changes key={version} changes={changes} max={max} />;
  return <p class="soft">{version === 1 ? 'The initial configuration.' : 'Only redacted values changed.'}</p>;
}
