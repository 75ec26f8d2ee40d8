// Serves key listings at a replica: one page of a namespace, in the order of key names. It merges stored rows with
// those that are only in memory, and leaves out expired or purged ones. A page ends after scanning a limited number of
// rows, even if it is empty, and reports how far it got.

import { isEntryUnder, nameOf } from '../../sharding/entry-key.ts';
import { compareTexts } from '../../sharding/text-order.ts';
import type { PageEntry, PageQuery } from '../state/client-requests.ts';
import { etagOf } from '../state/etag.ts';
import { readTime, STORED_FROM_MS } from '../state/group-time.ts';
import { appliedPosition } from '../state/log-position.ts';
import { bodyBytes } from '../state/sizes.ts';
import { reply, type Step } from '../state/step.ts';
import type { KvRowHead } from '../state/store.ts';
import { isLiveOrLocked } from '../transactions/intents.ts';
import { movedRefusal } from './moved.ts';

/** Most stored rows to scan for one page, useless ones included. */
const SCANNED_MAX = 4_096;
/** Each read of the store costs some queries for every length of names, so reads grow while they meet useless rows. */
const GROWTH = 8;
const STEP_ROWS_MAX = 1_024;

/** Any replica replies from what it has applied. The read before it made sure that this is fresh enough. */
export function handlePage(step: Step, id: number, query: PageQuery): void {
  const { state, nowMs } = step;
  if (state.isInstalling) {
    reply(step, id, { type: 'not-ready', reason: 'installing' });
    return;
  }
  const t = readTime(state, nowMs);
  const bookmark = appliedPosition(state);
  reply(step, id, movedRefusal(step) ?? { type: 'page', ...pageOf(step, query, t), bookmark });
}

/** O(limit + rows scanned + rows in memory). */
function pageOf(
  { state, store }: Step,
  { namespace, prefix, after, limit }: PageQuery,
  t: number,
): { entries: PageEntry[]; upTo: string | null } {
  const overlayRows = overlayRowsIn(state.overlay.rows, namespace, prefix, after);
  const isLive = (row: KvRowHead): boolean => isLiveOrLocked({ state, store }, row, t);
  const live: KvRowHead[] = [];
  let from = after;
  for (
    let scanned = 0, batchSize = limit;
    ;
    batchSize = Math.max(limit, Math.min(GROWTH * batchSize, STEP_ROWS_MAX))
  ) {
    const stored = store.entriesAfter(namespace, prefix, from, batchSize);
    live.push(...stored.filter((row) => !overlayRows.has(row.key) && isLive(row)));
    scanned += stored.length;
    const isEnd = stored.length < batchSize && live.length <= limit;
    const last = live.length > limit ? live[limit - 1] : stored.at(-1);
    from = isEnd || last === undefined ? null : nameOf(last.key);
    if (from === null || live.length >= limit || scanned >= SCANNED_MAX) break;
  }
  live.splice(limit);
  const upTo = from;
  for (const row of overlayRows.values()) {
    const isWithin = row !== null && (upTo === null || compareTexts(nameOf(row.key), upTo) <= 0);
    if (isWithin && isLive(row)) live.push(row);
  }
  const aheadMs = Math.round(state.clock.aheadMs);
  const entries = live.map((row) => ({
    name: nameOf(row.key),
    etag: etagOf(row, state),
    bodyBytes: row.bodyBytes,
    meta: row.meta,
    expireAt: row.expireAt,
    ...(row.expireAt !== null && Math.abs(aheadMs) >= STORED_FROM_MS && { aheadMs }),
  }));
  return { entries: entries.sort((a, b) => compareTexts(a.name, b.name)), upTo };
}

/** Rows in memory by key; null = removed. */
function overlayRowsIn(
  rows: Step['state']['overlay']['rows'],
  namespace: string,
  prefix: string,
  after: string | null,
): Map<string, KvRowHead | null> {
  const overlayRows = new Map<string, KvRowHead | null>();
  for (const [key, variants] of rows) {
    if (!isEntryUnder(key, namespace, prefix)) continue;
    if (after !== null && compareTexts(nameOf(key), after) <= 0) continue;
    const row = variants.get('') ?? null;
    overlayRows.set(
      key,
      row === null ? null : { ...row, meta: row.value.meta, bodyBytes: bodyBytes(row.value.body) },
    );
  }
  return overlayRows;
}
