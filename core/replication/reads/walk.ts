// A cursor-based scan of a namespace's entries with their values, in the order of their keys on disk, which is the
// fastest (pages.ts lists them by name instead). Each request covers a range of keys, and the next one begins after it,
// so no entry comes twice and none is left out.

import { isEntryUnder } from '../../sharding/entry-key.ts';
import { compareTexts } from '../../sharding/text-order.ts';
import type { WalkQuery } from '../state/client-requests.ts';
import { readTime } from '../state/group-time.ts';
import { appliedPosition } from '../state/log-position.ts';
import { bodyBytes } from '../state/sizes.ts';
import { reply, type Step } from '../state/step.ts';
import type { Tally, WalkedRow } from '../state/store.ts';
import { hasIntents, isLiveOrLocked } from '../transactions/intents.ts';
import { movedRefusal } from './moved.ts';

interface Span {
  readonly rows: WalkedRow[];
  readonly tally?: Tally;
  readonly upTo: string | null;
}

/** Any replica replies from what it has applied. The read before the first step made sure that this is fresh enough. */
export function handleWalk(step: Step, id: number, query: WalkQuery): void {
  const { state, nowMs } = step;
  if (state.isInstalling) {
    reply(step, id, { type: 'not-ready', reason: 'installing' });
    return;
  }
  const t = readTime(state, nowMs);
  const bookmark = appliedPosition(state);
  reply(step, id, movedRefusal(step) ?? { type: 'pairs', ...spanOf(step, query, t), t, bookmark });
}

/** O(limit + rows in memory). */
function spanOf(step: Step, query: WalkQuery, t: number): Span {
  const { namespace, prefix, after } = query;
  const inMemory = new Map(
    step.state.overlay.rows
      .entries()
      .filter(
        ([key]) => isEntryUnder(key, namespace, prefix) && (after === null || compareTexts(key, after) > 0),
      ),
  );
  const stored = storedSpanOf(step, query, t, inMemory);
  const { rows, upTo } = stored;
  for (const [key, variants] of inMemory) {
    const row = variants.get('');
    if (row && (upTo === null || compareTexts(key, upTo) <= 0))
      rows.push({ ...row, bodyBytes: bodyBytes(row.value.body) });
  }
  return { ...stored, rows: rows.filter((row) => isLiveOrLocked(step, row, t)) };
}

/** The store counts much faster than it returns rows. But it knows neither of purges nor of intents. */
function storedSpanOf(step: Step, query: WalkQuery, t: number, inMemory: ReadonlyMap<string, unknown>): Span {
  const { state, store } = step;
  const { limit, bytesMax, tallyLimit } = query;
  const { tag, namespace } = store.invalidationCounts();
  if (
    tallyLimit !== undefined &&
    tag + namespace + state.overlay.invalidations.size === 0 &&
    !hasIntents(step)
  ) {
    const { upTo, ...tally } = store.tallyByKey({ ...query, limit: tallyLimit }, t, [...inMemory.keys()]);
    return { rows: [], tally, upTo };
  }
  const found = store.entriesByKey(query);
  const stored = found.slice(0, countRowsThatFit(found, bytesMax));
  const isAtEnd = found.length < limit && stored.length === found.length;
  return {
    rows: stored.filter(({ key }) => !inMemory.has(key)),
    upTo: isAtEnd ? null : (stored.at(-1)?.key ?? null),
  };
}

/** How many of the rows have at most that many bytes together: at least one. */
function countRowsThatFit(rows: readonly WalkedRow[], bytesMax: number | null): number {
  if (bytesMax === null) return rows.length;
  let bytes = 0;
  const beyond = rows.findIndex((row, i) => {
    bytes += row.bodyBytes;
    return bytes > bytesMax && i > 0;
  });
  return beyond < 0 ? rows.length : beyond;
}
