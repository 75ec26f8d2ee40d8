// With `staleness.keepWarm`, an isolate goes on checking its configuration and renewing its copies after a request, so
// that the next hit need not wait. A request's background work ends 30 s after its response, so the newest one takes over.

import { sleep } from '../../../../runtime/waiting.ts';
import { groupOfKey } from '../../../shards/group-of-key.ts';
import type { RequestContext } from '../../request/request-context.ts';
import { renewCopies } from './renew-copies.ts';

/** This leaves the last calls time to end. */
const WARM_MS = 29_000;
const HANDOVER_MS = 1_000;
const PAUSE_MIN_MS = 100;

export function keepWarm(ctx: RequestContext, key: string): void {
  const { edge, snapshot, startedAt, executionCtx } = ctx;
  const { warm } = edge;
  warm.groups.set(groupOfKey(snapshot.shardMap, key).groupId, { key, usedAt: startedAt });
  if (startedAt - warm.since < HANDOVER_MS) return;
  warm.since = startedAt;
  executionCtx.waitUntil(stayInContact(ctx));
}

async function stayInContact(ctx: RequestContext): Promise<void> {
  const { edge, request, startedAt, executionCtx } = ctx;
  const { warm, snapshots, refreshAhead, now } = edge;
  while (
    warm.since === startedAt &&
    now() - startedAt < WARM_MS &&
    snapshots.peek()?.config.staleness.keepWarm
  ) {
    let dueAt = Math.min(snapshots.checkAhead(request, executionCtx), now() + HANDOVER_MS);
    for (const [groupId, { key, usedAt }] of warm.groups) {
      if (now() - usedAt >= WARM_MS) warm.groups.delete(groupId);
      else if (refreshAhead.takeIfDue(groupId, now())) executionCtx.waitUntil(renewCopies(ctx, groupId, key));
      else dueAt = Math.min(dueAt, refreshAhead.dueAt(groupId));
    }
    await sleep(Math.max(dueAt - now(), PAUSE_MIN_MS));
  }
}
