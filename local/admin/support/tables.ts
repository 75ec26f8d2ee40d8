// Formats responses of the control plane as tables and lines for a terminal. Names and reasons are untrusted, so they
// are printed as plain text.
import stringWidth from 'string-width';
import { plain } from '../../../core/support/text/plain-text.ts';

type Cell = string | number | null | undefined;

type Rows = readonly (readonly Cell[])[];

const GAP = 2;

/** Unknown values are shown as a dash. O(cells). */
export const table = (head: readonly string[], rows: Rows): string => tableInParts()([head, ...rows]);

/** For rows that are printed as they arrive. A column widens in the first part that needs it. O(cells). */
export function tableInParts(): (rows: Rows) => string {
  const widths: number[] = [];
  const measure = (cell: Cell, column: number) => {
    const text = plain(String(cell ?? '–'));
    const width = stringWidth(text);
    widths[column] = Math.max(widths[column] ?? 0, width);
    return { text, width };
  };
  return (rows) =>
    rows
      .map((row) => row.map(measure))
      .map((row) =>
        row.map(({ text, width }, column) => text + ' '.repeat((widths[column] ?? 0) - width + GAP)),
      )
      .map((row) => `${row.join('').trimEnd()}\n`)
      .join('');
}

export const percent = (share: number): string => `${Math.round(1_000 * share) / 10} %`;

/** Formats a time in this machine's time zone, such as "01:53:07", with the date if it is not today. */
export function clockTime(epochMs: number, nowMs: number): string {
  const at = new Date(epochMs);
  const time = at.toTimeString().slice(0, 8);
  return at.toDateString() === new Date(nowMs).toDateString()
    ? time
    : `${at.toISOString().slice(0, 10)} ${time}`;
}
