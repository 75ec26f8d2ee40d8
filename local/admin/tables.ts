// Responses of the control plane as tables and lines for a terminal. Names and reasons come from others: they stay text.
import Table from 'cli-table3';
import { plain } from '../../core/text/plain-text.ts';

type Cell = string | number | null | undefined;

const BORDERS = ['top', 'bottom', 'left', 'right', 'mid', 'middle'];
const CORNERS = ['top', 'bottom'].flatMap((side) => ['mid', 'left', 'right'].map((end) => `${side}-${end}`));
const NO_LINES = Object.fromEntries(
  [...BORDERS, ...CORNERS, 'left-mid', 'mid-mid', 'right-mid'].map((name) => [name, '']),
);

/** What is not known is a dash. */
export function table(head: readonly string[], rows: readonly (readonly Cell[])[]): string {
  const made = new Table({
    head: [...head],
    chars: NO_LINES,
    style: { head: [], border: [], 'padding-left': 0, 'padding-right': 2 },
  });
  made.push(
    ...rows.map((row) =>
      row.map((cell) => (cell === null || cell === undefined ? '–' : plain(String(cell)))),
    ),
  );
  return `${made.toString().replaceAll(/ +$/gm, '')}\n`;
}

export const percent = (share: number): string => `${Math.round(1_000 * share) / 10} %`;

/** Of this machine: "01:53:07", with the date where it is another day's. */
export function clockTime(epochMs: number, nowMs: number): string {
  const at = new Date(epochMs);
  const time = at.toTimeString().slice(0, 8);
  return at.toDateString() === new Date(nowMs).toDateString()
    ? time
    : `${at.toISOString().slice(0, 10)} ${time}`;
}
