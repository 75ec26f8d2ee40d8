// Checks the guarantees of each consistency level. I7: a session reads its own writes, and its reads are monotonic. I8:
// a bounded read is not older than its staleness bound. I9, I10 for visitors: what an acknowledged purge has removed
// does not come back.

import type { LogEntry } from '../../../core/replication/state/log-entry.ts';
import { countWhile } from '../../linearize/count-while.ts';
import type { ObservedHistory, ObservedJoin } from '../clients/history.ts';
import { type Origin, versionOf } from '../clients/origin.ts';
import { START_AT } from '../engine/instance.ts';
import { must } from '../engine/violation.ts';

/** Allows for clocks that run at different rates, and for replies in transit (I8). */
const CLOCK_RATE_MARGIN = 1.021;
const TRAVEL_MS = 250;

export function checkSessions({ reads }: ObservedHistory): void {
  for (const { level, session, key, bookmark, sessionOp } of reads) {
    if (level === 'any' || level === 'bounded') continue;
    must(
      bookmark.op >= sessionOp,
      'I7',
      () => `session ${session} had seen op ${sessionOp}, then read ${key} at op ${bookmark.op}`,
    );
  }
}

export function checkPromises({ reads }: ObservedHistory, origin: Origin): void {
  for (const { level, key, rows, invokedAt, invokedMs, edge, session } of reads) {
    if (level === 'any') continue;
    const isLinearizable = level === 'linearizable';
    const promised = origin.promisedBefore(key, invokedAt, { isLinearizable, edge });
    for (const { value, staleFrom } of rows) {
      const version = versionOf(value.meta);
      const least = staleFrom === null ? promised.fresh : promised.any;
      must(
        version >= least,
        isLinearizable ? 'I10' : 'I9',
        () =>
          `version ${version} of ${key} was seen (${level}, by client ${session} at edge ${edge}, sent at ` +
          `${(invokedMs - START_AT).toFixed(1)}) after a purge promised ${least}`,
      );
    }
  }
}

/**
 * I10: a request that joins a fetch is promised as much as a linearizable read, whatever its level. After it arrived,
 * a majority confirmed that nothing has overtaken the fetch.
 */
export function checkJoins(joins: readonly ObservedJoin[], origin: Origin): void {
  for (const { key, text, invokedAt, invokedMs, edge, session } of joins) {
    const { fresh } = origin.promisedBefore(key, invokedAt, { isLinearizable: true, edge });
    const version = versionOf(text);
    must(
      version >= fresh,
      'I10',
      () =>
        `client ${session} at edge ${edge}, come at ${(invokedMs - START_AT).toFixed(1)}, joined a fetch of ${key} that ` +
        `returned version ${version}, after a purge promised ${fresh}`,
    );
  }
}

/**
 * I8: a bounded or session read shows everything committed longer ago than the limit that held at the op it shows. Each
 * reply reports that limit. `boundMs`: the limit before any op.
 */
export function checkBounds(
  { reads }: ObservedHistory,
  committed: readonly { readonly at: number; readonly entry: LogEntry }[],
  boundMs: number,
): void {
  const committedAt = committed.map(({ at }) => at);
  const limits = limitsByOp(committed, boundMs);
  for (const { level, key, bookmark, invokedMs, isCopy, isRenewed, boundMs: reportedMs } of reads) {
    const limitMs = limits[bookmark.op] ?? boundMs;
    must(
      reportedMs === null || reportedMs === limitMs,
      'I8',
      () =>
        `a read of ${key} at op ${bookmark.op} came with a limit of ${reportedMs} ms, that of the op is ${limitMs} ms`,
    );
    // A copy that a later reply revalidated is as fresh as that reply, not only as the position where it was read.
    // `RevalidatedCopies` checks those.
    if ((level !== 'bounded' && level !== 'session') || isRenewed) continue;
    const staleForMs = staleForMsOf(limitMs);
    const committedBefore = countWhile(committedAt, (at) => at < invokedMs - staleForMs);
    must(bookmark.op >= committedBefore, 'I8', () => {
      const age = invokedMs - (committedAt[bookmark.op] ?? invokedMs);
      return `a ${level} read of ${key}${isCopy ? ' from a copy' : ''} at op ${bookmark.op} was ${age.toFixed(0)} ms behind, ${staleForMs.toFixed(0)} ms are allowed`;
    });
  }
}

/**
 * I9: the limit in the reply to a write outlasts the copies of earlier replies, also after the bound was lowered. A read
 * of such a copy just after a strict purge is too rare for `checkPromises` to meet.
 */
export function checkWriteLimits({ reads, writes }: ObservedHistory): void {
  // Other replies may be old on arrival, which shortens the life of their copies.
  const current = reads.filter(({ level }) => level === 'linearizable');
  for (const { reqId, bookmark, limitEndsMs } of writes) {
    if (bookmark === null || limitEndsMs === undefined) continue;
    for (const { key, bookmark: readAt, invokedMs, boundMs } of current) {
      must(
        boundMs === null || readAt.op >= bookmark.op || invokedMs + boundMs <= limitEndsMs,
        'I9',
        () => `a copy of ${key} from op ${readAt.op} outlasts the limit in the reply to ${reqId}`,
      );
    }
  }
}

/** How old the result may truly be. */
export function staleForMsOf(limitMs: number): number {
  return limitMs * CLOCK_RATE_MARGIN + TRAVEL_MS;
}

/** The limit after each op, from the newest configuration. Index 0: that of new groups. */
export function limitsByOp(committed: readonly { readonly entry: LogEntry }[], boundMs: number): number[] {
  let newest = { boundMs, since: 0 };
  const limits = [boundMs];
  for (const { entry } of committed) {
    for (const { command } of entry.items) {
      if (command.type === 'bound' && command.since > newest.since) newest = command;
    }
    limits.push(newest.boundMs);
  }
  return limits;
}
