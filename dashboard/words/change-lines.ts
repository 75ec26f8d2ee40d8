// Formats a configuration diff as readable lines. `mergedChangeLines` merges changes of the same kind to many list
// items into one line.
import type { ConfigChange, ConfigDiff } from '../../core/config/diff.ts';
import { plain } from '../../core/text/plain-text.ts';
import { plainJson } from './json-text.ts';
import { formatInteger } from './numbers.ts';

export interface ChangeLine {
  readonly path: string;
  /** "1 → 2", "added", "200 removed". */
  readonly what: string;
}

const TEXT_MAX = 60;
const FOLDED_MIN = 4;
/** The id of a list item. A name in quotes is a field. */
const ITEM = /\[(?!")[^\]]*\]/g;

export function changeLine(change: ConfigChange): ChangeLine {
  return { path: plain(change.path), what: differenceOf(change) };
}

export function mergedChangeLines(diff: ConfigDiff): ChangeLine[] {
  const alike = new Map<string, ConfigChange[]>();
  for (const change of diff) {
    const key = `${verbOf(change)} ${change.path.replaceAll(ITEM, '[*]')}`;
    const group = alike.get(key) ?? [];
    group.push(change);
    alike.set(key, group);
  }
  return [...alike.values()].flatMap((group) => {
    const [first] = group;
    if (first === undefined || group.length < FOLDED_MIN) return group.map(changeLine);
    const path = plain(first.path.replaceAll(ITEM, '[*]').replace(/\[\*\]$/, ''));
    return [{ path, what: `${formatInteger(group.length)} ${verbOf(first)}` }];
  });
}

const verbOf = (change: ConfigChange) =>
  !('after' in change) ? 'removed' : 'before' in change ? 'changed' : 'added';

function differenceOf(change: ConfigChange): string {
  if (!('after' in change)) return 'removed';
  if ('before' in change) return `${short(change.before)} → ${short(change.after)}`;
  const isLarge = [change.after].flat().some(isObject);
  return isLarge ? 'added' : `set to ${short(change.after)}`;
}

const isObject = (value: unknown) => typeof value === 'object' && value !== null && !Array.isArray(value);

/** Objects are abbreviated, because they do not fit on one line. */
function short(value: unknown): string {
  if (isObject(value)) return '{…}';
  const text = plainJson(value);
  return text.length > TEXT_MAX ? `${text.slice(0, TEXT_MAX)}…` : text;
}
