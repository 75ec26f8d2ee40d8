// Turns events into lines for display. Events that repeat, or concern many backends of a pool, become one line.
import type { ApiEvent } from '../../core/control-plane/api/telemetry.ts';
import { sentence } from '../../core/support/text/sentences.ts';

export interface Line {
  readonly id: number;
  /** When it happened last, epoch ms. */
  readonly at: number;
  readonly text: string;
  readonly isTrouble: boolean;
  readonly times: number;
  /** When it happened first. */
  readonly since: number;
  /** The backends that it happened to; empty for other events. */
  readonly backends: ReadonlySet<string>;
  /** The version, if the event is a configuration change. */
  readonly version: number | null;
}

/** An event that repeats after a longer pause gets a line of its own. */
const PAUSE_MS = 60_000;

/** `events` is newest first. Events without a message are left out. O(events). */
export function linesOf(events: readonly ApiEvent[]): Line[] {
  const lines: Line[] = [];
  const open = new Map<string, { times: number; since: number; backends: Set<string> }>();
  for (const { id, at, type, subject, detail, words, isTrouble } of events) {
    if (words === null) continue;
    const pool = /^[^/]+\//.exec(subject)?.[0];
    const key =
      pool !== undefined && /^(backend|origin)-/.test(type) ? words.replaceAll(subject, pool) : words;
    const known = open.get(key);
    if (known !== undefined && known.since - at <= PAUSE_MS) {
      known.times++;
      known.since = at;
      if (key !== words) known.backends.add(subject);
      continue;
    }
    const version = type === 'config-changed' && typeof detail.version === 'number' ? detail.version : null;
    const backends = new Set(key === words ? [] : [subject]);
    const line = { id, at, text: sentence(words), isTrouble, times: 1, since: at, backends, version };
    open.set(key, line);
    lines.push(line);
  }
  return lines;
}
