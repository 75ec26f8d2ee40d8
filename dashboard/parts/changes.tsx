// Renders a configuration diff as a list of lines such as "pools.shop.backends[a].weight 1 → 2". Until the user expands
// it, similar changes to many list items are merged into one line, and at most `max` lines are shown.
import { useState } from 'preact/hooks';
import type { ConfigDiff } from '../../core/config/diff.ts';
import { useConfigChanges } from '../api/hooks.ts';
import { changeLine, mergedChangeLines } from '../words/change-lines.ts';
import { count } from '../words/numbers.ts';

/** The characters of a value that are shown at first: in a preview, and in a list of past changes. */
const PREVIEW_VALUE_MAX = 400;
const PAST_VALUE_MAX = 60;

export interface ChangesProps {
  readonly changes: ConfigDiff;
  readonly max?: number;
  readonly valueMax?: number;
}

export function Changes({ changes, max = 8, valueMax = PREVIEW_VALUE_MAX }: ChangesProps) {
  const [isExpanded, setExpanded] = useState(false);
  const shown = isExpanded
    ? changes.map((change) => changeLine(change))
    : mergedChangeLines(changes, valueMax).slice(0, max);
  const isShort = shown.length < changes.length;
  return (
    <ul class="changes">
      {shown.map(({ path, what }) => (
        <li key={`${path} ${what}`}>
          <code>{path}</code> {what}
        </li>
      ))}
      {(isShort || shown.some(({ isAbridged }) => isAbridged)) && (
        <li>
          <button type="button" class="plain" onClick={() => setExpanded(true)}>
            Show all {isShort ? count(changes.length, 'change') : 'values'}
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
  if (changes.length > 0)
    return <Changes key={version} changes={changes} max={max} valueMax={PAST_VALUE_MAX} />;
  return <p class="soft">{version === 1 ? 'The initial configuration.' : 'Only redacted values changed.'}</p>;
}
