// Reads a log that is a JSON list of objects, as export tools write it, on one or many lines.
import { visit } from 'jsonc-parser';

export interface ListedObject {
  /** The line on which the object begins, from 1. */
  readonly line: number;
  readonly object: unknown;
}

/** Null if the text is not such a list. O(length). */
export function listedObjects(text: string): readonly ListedObject[] | null {
  if (!/^\s*\[\s*[{\]]/.test(text)) return null;
  let objects: unknown[];
  try {
    objects = JSON.parse(text) as unknown[];
  } catch {
    return null;
  }
  const lines: number[] = [];
  let depth = 0;
  const open = (_offset: number, _length: number, line: number) => {
    if (depth++ === 1) lines.push(line + 1);
  };
  const close = () => {
    depth--;
  };
  visit(text, { onObjectBegin: open, onArrayBegin: open, onObjectEnd: close, onArrayEnd: close });
  return objects.map((object, i) => ({ line: lines[i] ?? 1, object }));
}
