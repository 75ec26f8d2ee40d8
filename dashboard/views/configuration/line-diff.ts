// Computes a line diff for the configuration editor's inline markers: which lines of the text are new, and which old
// lines they replace.
import { diffArrays } from 'diff';

export interface LineChange {
  /** Line of the new text, from 0. −1: before the first one. */
  readonly line: number;
  readonly isNew: boolean;
  /** Lines of the old text that were removed here, in order. */
  readonly removed: readonly string[];
}

/** With more edits, the part between the first change and the last counts as replaced: comparing would block the page. */
const EDITS_MAX = 1_000;

/** Only lines where something changed. */
export function lineChanges(before: readonly string[], after: readonly string[]): LineChange[] {
  const shorter = Math.min(before.length, after.length);
  let [line, end] = [0, 0];
  while (line < shorter && before[line] === after[line]) line++;
  while (line + end < shorter && before.at(-1 - end) === after.at(-1 - end)) end++;
  const old = before.slice(line, before.length - end);
  const fresh = after.slice(line, after.length - end);
  const parts = diffArrays(old, fresh, { maxEditLength: EDITS_MAX });
  if (parts === undefined) return paired(old, line, fresh.length);
  // A replacement is a removed part followed by an added one.
  return parts.flatMap(({ value, added, removed }, index) => {
    if (removed) return parts[index + 1]?.added ? [] : paired(value, line, 0);
    const previous = parts[index - 1];
    line += value.length;
    return added ? paired(previous?.removed ? previous.value : [], line - value.length, value.length) : [];
  });
}

/** Each new line replaces one old line; the remaining old lines are attached to the last. */
function paired(removed: readonly string[], first: number, added: number): LineChange[] {
  if (added === 0) return [{ line: first - 1, isNew: false, removed }];
  return Array.from({ length: added }, (_, index) => ({
    line: first + index,
    isNew: true,
    removed: removed.slice(index, index === added - 1 ? undefined : index + 1),
  }));
}
