// Deduplicates idempotent writes by request id, so that each write counts once, alone or in any batch. An
// Idempotency-Key gives one id for each key of the store. If a batch writes a key several times, the first write has
// that id, and each further one an id made from its content. So it does not matter which other writes are sent along.

import { isInDedupeWindow } from '../apply/compaction.ts';
import type { BatchPosition } from '../state/client-requests.ts';
import { groupTime } from '../state/group-time.ts';
import { readDedupe } from '../state/overlay.ts';
import type { PendingItem, PrimaryState } from '../state/primary-state.ts';
import { isNormal } from '../state/replica-predicates.ts';
import type { Step } from '../state/step.ts';
import type { DedupeRow } from '../state/store.ts';

/** What this primary knows of a request id: applied, pending, or neither. */
export interface KnownWrite {
  readonly reqId: string;
  readonly done: DedupeRow | undefined;
  readonly pending: PendingItem | undefined;
}

/**
 * Finds the write, or the id to log it under if it is new. If the id belongs to another write, the Idempotency-Key
 * was misused. O(1) lookups.
 */
export function knownWrite(
  step: Step,
  primary: PrimaryState,
  reqId: string,
  digest: string,
  position: BatchPosition | undefined,
): KnownWrite {
  const given = lookUp(step, primary, reqId);
  const { aloneId, firstDigest, equalBefore } = position ?? {
    aloneId: reqId,
    firstDigest: digest,
    equalBefore: 0,
  };
  const givenDigest = digestOf(given);
  if (
    position === undefined ? givenDigest === undefined || givenDigest === digest : givenDigest !== undefined
  ) {
    return given;
  }
  const byContent = lookUp(step, primary, `${aloneId} ${digest} ${equalBefore}`);
  if (digestOf(byContent) !== undefined) return byContent;
  const alone = position === undefined ? given : lookUp(step, primary, aloneId);
  const aloneDigest = digestOf(alone);
  if (equalBefore === 0 && (aloneDigest ?? firstDigest) === digest) return alone;
  // The batch's first write is known, so this one belongs to the same batch.
  return aloneDigest === undefined || aloneDigest === firstDigest ? byContent : alone;
}

/** An applied result is committed, so the primary may return it. */
function lookUp({ state, store, nowMs }: Step, primary: PrimaryState, reqId: string): KnownWrite {
  const row = reqId === '' || !isNormal(state) ? undefined : readDedupe(state.overlay, store, reqId);
  const nextT = Math.max(state.log.lastT + 1, groupTime(state, nowMs));
  const done = row !== undefined && isInDedupeWindow(row, state.log.last.op + 1, nextT) ? row : undefined;
  return { reqId, done, pending: primary.pendingByReqId.get(reqId) };
}

function digestOf({ done, pending }: KnownWrite): string | undefined {
  return done?.digest ?? pending?.item.digest;
}
