// A lock across all edges, so that one request fetches a slice or a head and the others wait for it. It is a shard's
// lease on a key under which nothing is stored, and it only saves the origin work: nothing is wrong if two hold it.

import { httpEntryKey } from '../../../core/sharding/entry-key.ts';
import { sleep, within } from '../../../runtime/waiting.ts';
import { startRenewingLease } from '../cache/coalescing/lease.ts';
import { lookupOptionsOf, sendLookup } from '../cache/shard/send-lookup.ts';
import type { RequestContext } from '../request/request-context.ts';

/** The pause if the shard cannot hold a waiting call. */
const POLL_MS = 100;

export type Lock =
  /** `release` may be called repeatedly. */
  | { readonly type: 'held'; release(): void }
  /** `wait` resolves when the holder is done (true), or after `limitMs`. */
  | { readonly type: 'taken'; wait(limitMs: number): Promise<boolean> };

/** If the shard is unavailable, the caller holds the lock. `onCall` is called for each call to the shard. */
export async function tryLock(ctx: RequestContext, name: string, onCall = () => {}): Promise<Lock> {
  const { edge, snapshot, executionCtx } = ctx;
  const { cache } = edge.shards;
  // No URL begins like this.
  const key = httpEntryKey(`lock ${name}`);
  const noRequest = { fields: [], keyParts: [], fallback: null };
  const options = lookupOptionsOf(ctx, { ...noRequest, level: 'any', key, wantLease: true });
  onCall();
  const lookup = await sendLookup(ctx, options);
  const { lease = null, takenBy } = lookup.type === 'decision' ? lookup : {};
  if (takenBy) {
    const wait = async (limitMs: number): Promise<boolean> => {
      for (const until = edge.now() + limitMs; edge.now() < until; ) {
        onCall();
        const ending = cache.awaitFill(snapshot.shardMap, { ...options, wantLease: false }, takenBy);
        const reply = await within(ending, until - edge.now());
        if (reply === null || reply.type === 'ended') return reply !== null;
        if (reply.type === 'not-held') await sleep(POLL_MS);
      }
      return false;
    };
    return { type: 'taken', wait };
  }
  if (lease === null) return { type: 'held', release() {} };
  const stopRenewing = startRenewingLease(ctx, key, lease, onCall);
  let isReleased = false;
  const release = (): void => {
    if (isReleased) return;
    isReleased = true;
    onCall();
    executionCtx.waitUntil(cache.release(snapshot.shardMap, key, lease));
    stopRenewing();
  };
  return { type: 'held', release };
}
