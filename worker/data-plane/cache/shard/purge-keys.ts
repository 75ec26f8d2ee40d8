// Purges cache keys and tags as a side effect of a visitor's request, such as a POST; the purge API is elsewhere. The
// purge enters the shard's log, so a fetch that began before it cannot store the old response. The caller waits for it,
// up to a limit, so that the client reads nothing older afterwards. What is not confirmed by then goes to the purge
// coordinator, the Durable Object that retries purges, and this isolate bypasses the shard for those URLs until it is
// done.
import {
  type InvalidationBatch,
  SENDER_LOST_MS,
} from '../../../../core/control-plane/purging/pending-invalidations.ts';
import { marksOfScopes } from '../../../../core/control-plane/purging/plan-purge.ts';
import { sleep, within } from '../../../../runtime/waiting.ts';
import type { Edge } from '../../../isolate/edge.ts';
import { evictInAllProcesses, evictWrittenUrl, type PeerPurge } from '../../../processes/peer-purge.ts';
import type { WriteOutcome } from '../../../shards/send-command.ts';
import type { ShardFailure } from '../../../shards/shard-call.ts';
import type { RequestContext } from '../../request/request-context.ts';

const PURGE_WAIT_MS = 3_000;
const REPEAT_PAUSE_MS = 1_000;
/** How long one request follows purges that the coordinator has stored. Cloudflare allows 30 s after a response. */
const FOLLOW_MS = 20_000;

export type Invalidation = 'nothing-to-do' | 'done' | 'not-confirmed';

/** Never rejects. */
export async function purgeKeys(
  ctx: RequestContext,
  keys: ReadonlySet<string>,
  tags: readonly string[] = [],
): Promise<Invalidation> {
  const { request, target, edge, snapshot } = ctx;
  const unconfirmed = new Set(keys);
  const purges = [...keys].map(async (key) => {
    const command = { type: 'purge', selector: { type: 'url', key } } as const;
    const outcome = await edge.shards.cache.write(snapshot.shardMap, key, edge.newRequestId(), command);
    if (outcome.type === 'result') unconfirmed.delete(key);
    const use = outcome.type === 'result' ? outcome.use : undefined;
    await evictWrittenUrl(edge, key, positionOf(ctx, outcome), use, snapshot.config);
    return outcome.type === 'result';
  });
  // Tagged responses may be in every shard, so the coordinator purges them.
  if (tags.length > 0)
    purges.push(purgeBatch(edge, { purgeId: edge.newRequestId(), keys: [], tags }).then(Boolean));
  const confirmed = await within(Promise.all(purges), PURGE_WAIT_MS);
  if (confirmed?.every((isDone) => isDone)) return 'done';
  edge.invalidations.add(unconfirmed, tags);
  retryInvalidations(ctx);
  // While a shard is unreachable, isolates serve their own fetches from memory. Evict those, since the client will read
  // here next.
  await evictInAllProcesses(edge, {
    keys: [...keys],
    marks: marksOfScopes({ tags }),
    seen: [],
    isUnconfirmed: true,
  });
  edge.telemetry.event(
    {
      at: edge.now(),
      type: 'invalidation-not-confirmed',
      subject: target.canonicalUrl,
      detail: { method: request.method },
    },
    ctx.executionCtx,
  );
  return 'not-confirmed';
}

/** Sends unconfirmed purges to the coordinator in the background, unless another request does. */
export function retryInvalidations({ edge, executionCtx }: RequestContext): void {
  if (edge.invalidations.needsSender(edge.now())) executionCtx.waitUntil(sendPending(edge));
}

async function sendPending(edge: Edge): Promise<void> {
  const { invalidations } = edge;
  const endsAt = edge.now() + FOLLOW_MS;
  while (invalidations.isVolatile || edge.now() < endsAt) {
    const batch = invalidations.next(edge.newRequestId(), edge.now());
    if (batch === null) break;
    const isDone = await within(purgeBatch(edge, batch), SENDER_LOST_MS - 2 * REPEAT_PAUSE_MS);
    if (isDone !== null) invalidations.recordReply(batch, isDone);
    if (!isDone) await sleep(REPEAT_PAUSE_MS);
  }
  invalidations.releaseSender();
}

/** Returns whether every shard has confirmed, or null if the coordinator may not have received the purge. */
async function purgeBatch(edge: Edge, batch: InvalidationBatch): Promise<boolean | null> {
  const { purgeId, keys, tags: responseTags } = batch;
  const nothingElse = { tags: [], prefixes: [], all: false, namespaces: [], soft: false };
  try {
    const { type, bookmarks, ownersSince } = await edge
      .purgeCoordinator()
      .purge({ purgeId, keys, responseTags, by: 'origin', ...nothingElse });
    const seen = Object.entries(bookmarks);
    for (const [groupId, viewstamp] of seen) edge.shards.cache.recordPurge(groupId, viewstamp);
    if (type === 'done')
      await evictInAllProcesses(edge, { keys, marks: marksOfScopes(batch), seen, ownersSince });
    return type === 'done';
  } catch {
    return null;
  }
}

function positionOf(
  { edge, snapshot }: RequestContext,
  outcome: WriteOutcome | ShardFailure,
): Omit<PeerPurge, 'keys'> {
  const { ownersSince } = edge.shards.router.newest(snapshot.shardMap);
  return { seen: outcome.type === 'result' ? [[outcome.groupId, outcome.bookmark]] : [], ownersSince };
}
