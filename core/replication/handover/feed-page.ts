// The source's side of a handover (the data migration of a resharding): builds the pages that are copied to the new
// replica groups. A page has entries with their metadata, deletions, purges, request ids, and a flag that nothing is
// left. If the copy falls behind the log, the page also asks to throttle writes.

import { isKvEntryKey } from '../../sharding/entry-key.ts';
import { isInDedupeWindow } from '../apply/compaction.ts';
import { type FeedCursor, feedPage } from '../reads/feed.ts';
import type { FeedReply } from '../state/client-requests.ts';
import type { CarriedEntry, CarriedRequest, CommandResult, HandoverPage } from '../state/commands.ts';
import { etagOf } from '../state/etag.ts';
import { fenceCeiling, generationOf } from '../state/fence.ts';
import { sealOf } from '../state/gate.ts';
import { readTime } from '../state/group-time.ts';
import { readRecords } from '../state/records.ts';
import { requestBytes } from '../state/sizes.ts';
import type { Step } from '../state/step.ts';
import type { DedupeRow, ExpiryCursor, Row } from '../state/store.ts';
import { hasIntents } from '../transactions/intents.ts';
import { OUTCOME } from '../transactions/outcomes.ts';

/**
 * How many changes a page may carry besides the scan, in multiples of `feedRows`. It must be more than clients write
 * meanwhile.
 */
const CHANGES_PER_ROW = 8;
/** After this many pages that got no nearer to the log's end, each further one slows the writers down a little more. */
const STRAIN_FREE = 8;
const STRAIN_MAX = 58;
const THROTTLE_MS_PER_STRAIN = 10;

type RequestPosition = Pick<DedupeRow, 'op' | 'reqId'>;

interface Cursor {
  readonly feed: FeedCursor;
  /** The last request id that was scanned. */
  readonly request: RequestPosition;
  /** Entries that expired up to here were reported as deleted. */
  readonly expired: ExpiryCursor;
  readonly copiedBytes: number;
  readonly strain: number;
}

/** `paceMs` throttles writes: it is how far apart the group's log entries should be, so that the feed keeps up. */
export type FedPage = FeedReply & { readonly paceMs: number };

/** Builds a page from the applied state. Returns null if this replica cannot continue yet. O(page + rows in memory). */
export function handoverPage(step: Step, cursorText: string | null): FedPage | null {
  const { state, store, nowMs } = step;
  const { identity, head, limits } = state;
  const from: Cursor | null = cursorText === null ? null : JSON.parse(cursorText);
  const { feedRows: scanRows, feedBytes: bytes } = limits;
  const budget = { rows: CHANGES_PER_ROW * scanRows, scanRows, bytes, namesChunks: true };
  const fed = feedPage(state, store, from?.feed ?? null, budget, nowMs);
  if (fed === null) return null;
  const t = readTime(state, nowMs);
  const startsAt = fed.items.findLastIndex(({ type }) => type === 'start');
  const before = startsAt < 0 ? from : null;
  const [entries, gone, purged]: [CarriedEntry[], string[], string[]] = [[], [], []];
  let copiedBytes = before?.copiedBytes ?? 0;
  for (const item of fed.items.slice(startsAt + 1)) {
    if (item.type === 'pair') entries.push(carried(step, item.row, t));
    if (item.type === 'pair' && !item.isChange) copiedBytes += item.row.bytes;
    if (item.type === 'gone') gone.push(item.key);
    if (item.type === 'purge') purged.push(item.scope);
  }
  const requests = requestsAfter(step, before?.request ?? { op: 0, reqId: '' }, t);
  const expired = expiredSince(step, before?.expired ?? null, t);
  const isCurrent = fed.isCurrent && requests.isAtEnd && expired.isAtEnd;
  const strain = strainAfter(from, fed.cursor);
  const cursor: Cursor = {
    feed: fed.cursor,
    request: requests.upTo,
    expired: expired.upTo,
    copiedBytes,
    strain,
  };
  const { attempt, lifted } = sealOf(step);
  return {
    type: 'feed',
    page: {
      isFirst: before === null,
      purged,
      pairs: entries,
      gone: [...gone, ...expired.keys],
      requests: requests.carried,
      ...(isCurrent && state.maintenance.isFrozen && { committed: committedIn(step) }),
      cursor: JSON.stringify(cursor),
      final: isCurrent && !state.maintenance.isFrozen && !hasIntents(step) ? attempt : 0,
      lifted,
      generation: generationOf(identity.groupId),
      fence: fenceCeiling(identity.groupId, head.appliedT + (head.etagLeadMs ?? 0)),
    },
    isCurrent,
    isBesideWrites: from !== null && from.feed.shows < head.applied && lagOf(fed.cursor) === 0,
    copiedBytes: fed.cursor.scanned === null ? head.kvBytes : Math.min(copiedBytes, head.kvBytes),
    totalBytes: head.kvBytes,
    paceMs: Math.max(0, strain - STRAIN_FREE) * THROTTLE_MS_PER_STRAIN,
  };
}

function committedIn(step: Step): NonNullable<HandoverPage['committed']> {
  return [...readRecords(step, OUTCOME)].flatMap(([attempt, { parts, mapEpoch }]) =>
    parts?.length ? [{ attempt, mapEpoch, parts }] : [],
  );
}

function carried({ state }: Step, row: Row, t: number): CarriedEntry {
  const { key, tags, expireAt, isHeld, writtenAt } = row;
  const { meta, body } = row.value;
  return {
    key,
    // Read the bytes now, because a stored body may be readable only until the next await.
    value: { meta, body: body.type === 'inline' ? { type: 'inline', bytes: body.bytes } : body },
    tags,
    leftMs: expireAt === null ? null : expireAt - t,
    ...(isHeld && { isHeld }),
    writtenAt,
    etag: etagOf(row, state),
    generation: row.carried?.generation ?? generationOf(state.identity.groupId),
  };
}

const lagOf = ({ shows, at }: FeedCursor): number => shows - at.op;

function strainAfter(from: Cursor | null, now: FeedCursor): number {
  if (from === null) return 0;
  if (lagOf(now) === 0) return Math.max(0, from.strain - 1);
  return lagOf(now) < lagOf(from.feed) ? from.strain : Math.min(from.strain + 1, STRAIN_MAX);
}

const inOrder = (a: RequestPosition, b: RequestPosition): number =>
  a.op - b.op || Number(a.reqId > b.reqId) - Number(a.reqId < b.reqId);

/** Groups of version 0.1.0 also remember requests about responses. */
const isKvResult = ({ type }: CommandResult): boolean =>
  type !== 'filled' && type !== 'fill-refused' && type !== 'purged';

function requestsAfter(
  { state, store }: Step,
  after: RequestPosition,
  t: number,
): { carried: CarriedRequest[]; upTo: RequestPosition; isAtEnd: boolean } {
  const limit = CHANGES_PER_ROW * state.limits.feedRows;
  const stored = store.dedupeFrom(after.op, limit);
  const isAllStored = stored.filter(({ op }) => op > after.op).length < limit;
  const rows = isAllStored ? [...stored, ...state.overlay.dedupe.values()] : stored;
  const carried: CarriedRequest[] = [];
  let upTo = after;
  let bytes = 0;
  for (const row of rows.filter((one) => inOrder(one, after) > 0).sort(inOrder)) {
    if (bytes >= state.limits.feedBytes) return { carried, upTo, isAtEnd: false };
    const { op, t: _, ...request } = row;
    upTo = { op, reqId: row.reqId };
    if (!isKvResult(row.result) || !isInDedupeWindow(row, state.head.applied, t)) continue;
    carried.push(request);
    bytes += requestBytes(request);
  }
  return { carried, upTo, isAtEnd: isAllStored };
}

/**
 * A TTL is extended by the time that its page travels. So an entry that readers found expired here would reappear in
 * the new group, unless its expiry is reported. The log mentions it only when it is removed.
 */
function expiredSince(
  { state: { overlay, limits }, store }: Step,
  after: ExpiryCursor | null,
  t: number,
): { keys: string[]; upTo: ExpiryCursor; isAtEnd: boolean } {
  const now = { expireAt: t + 1, key: '' };
  if (after === null) return { keys: [], upTo: now, isAtEnd: true };
  const limit = CHANGES_PER_ROW * limits.feedRows;
  const stored = store.expiredAfter(after, t, limit);
  const keys = stored.map(({ key }) => key).filter((key) => !overlay.rows.has(key));
  for (const [key, variants] of overlay.rows) {
    const expireAt = variants.get('')?.expireAt ?? Infinity;
    if (isKvEntryKey(key) && expireAt >= after.expireAt && expireAt <= t) keys.push(key);
  }
  const isAtEnd = stored.length < limit;
  return { keys, upTo: isAtEnd ? now : (stored.at(-1) ?? now), isAtEnd };
}
