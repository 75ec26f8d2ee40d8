// Renders a configuration diff as a list of lines such as "pools.shop.backends[a].weight 1 → 2". Until the user expands
// it, similar changes to many list items are merged into one line, and only the first lines are shown.

import { useState } from 'preact/hooks';
import { changeSentences } from '../../core/config/change-sentences.ts';
import type { ConfigDiff } from '../../core/config/diff.ts';
import { useConfigChanges } from '../api/hooks.ts';
import { changeLine, mergedChangeLines } from '../words/change-lines.ts';
import { count } from '../words/numbers.ts';

/** The characters of a value that are shown at first. */
const PREVIEW_VALUE_MAX = 400;
const PREVIEW_LINES_MAX = 8;

export function Changes({ changes }: { readonly changes: ConfigDiff }) {
  const [isExpanded, setExpanded] = useState(false);
  const shown = isExpanded
    ? changes.map((change) => changeLine(change))
    : mergedChangeLines(changes, PREVIEW_VALUE_MAX).slice(0, PREVIEW_LINES_MAX);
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

interface VersionChangesProps {
  readonly version: number;
  readonly max: number;
  readonly onOpen?: () => void;
}

/** What a version has changed, as sentences until the user asks for the details. */
export function VersionChanges({ version, max, onOpen }: VersionChangesProps) {
  const changes = useConfigChanges(version);
  const [detailed, setDetailed] = useState<number | null>(null);
  if (changes === null) return null;
  if (changes.length === 0)
    return (
      <p class="soft">{version === 1 ? 'The initial configuration.' : 'Only redacted values changed.'}</p>
    );
  if (detailed === version) return <Changes changes={changes} />;
  const sentences = changeSentences(changes);
  const open = () => {
    setDetailed(version);
    onOpen?.();
  };
  return (
    <div class="changes">
      <p>
        {sentences.slice(0, max).join('. ')}.{' '}
        <button type="button" class="plain" onClick={open}>
          {sentences.length > max ? count(sentences.length - max, 'more change') : 'Details'}
        </button>
      </p>
    </div>
  );
}
