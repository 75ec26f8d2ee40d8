// Events as lines to read: what lasts is one line, however often it is reported.
import type { ApiEvent } from '../../core/api/telemetry.ts';

export interface Line {
  readonly id: number;
  /** When it happened last, epoch ms. */
  readonly at: number;
  readonly text: string;
  readonly isTrouble: boolean;
  readonly times: number;
  /** When it happened first. */
  readonly since: number;
}

/** The same again after a longer pause is a line of its own. */
const PAUSE_MS = 60_000;

/** `events`: newest first. Those without words are left out. O(events). */
export function linesOf(events: readonly ApiEvent[], max: number): Line[] {
  const lines: Line[] = [];
  const places = new Map<string, number>();
  for (const { id, at, words, isTrouble } of events) {
    if (words === null) continue;
    const text = words.charAt(0).toUpperCase() + words.slice(1);
    const place = places.get(text) ?? -1;
    const known = lines[place];
    if (known !== undefined && known.since - at <= PAUSE_MS) {
      lines[place] = { ...known, times: known.times + 1, since: at };
    } else {
      places.set(text, lines.length);
      lines.push({ id, at, text, isTrouble, times: 1, since: at });
    }
  }
  return lines.slice(0, max);
}
