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
import type { WalkedRow } from '../state/store.ts';
import { isLiveOrLocked } from '../transactions/intents.ts';
import { movedRefusal } from './moved.ts';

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
function spanOf(
  { state, store }: Step,
  query: WalkQuery,
  t: number,
): { rows: WalkedRow[]; upTo: string | null } {
  const { namespace, prefix, after, limit, bytesMax } = query;
  const found = store.entriesByKey(query);
  const stored = found.slice(0, countRowsThatFit(found, bytesMax));
  const isAtEnd = found.length < limit && stored.length === found.length;
  const upTo = isAtEnd ? null : (stored.at(-1)?.key ?? null);
  const overlayRows = new Map<string, WalkedRow | null>();
  for (const [key, variants] of state.overlay.rows) {
    if (!isEntryUnder(key, namespace, prefix)) continue;
    if (after !== null && compareTexts(key, after) <= 0) continue;
    if (upTo !== null && compareTexts(key, upTo) > 0) continue;
    const row = variants.get('') ?? null;
    overlayRows.set(key, row === null ? null : { ...row, bodyBytes: bodyBytes(row.value.body) });
  }
  const rows = stored.filter(({ key }) => !overlayRows.has(key));
  for (const row of overlayRows.values()) if (row !== null) rows.push(row);
  return { rows: rows.filter((row) => isLiveOrLocked({ state, store }, row, t)), upTo };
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
