// Invalidates what is stored of a URL when a request changes it through the edge (RFC 9111 §4.4). The purge is
// logged, so a fetch that began before the change cannot store the old response. The client's response waits for the
// purge, up to a limit: then the client reads nothing older afterwards.
import { urlsToInvalidate } from '../../../core/cache/invalidation.ts';
import { groupTagsToInvalidate } from '../../../core/cache/response-tags.ts';
import { parseTarget } from '../../../core/http/target.ts';
import { forgetCopies, type PurgedHere } from '../../processes/other-edges.ts';
import { within } from '../../runtime/waiting.ts';
import type { UnstagedCommand } from '../../shards/staging.ts';
import type { Answered } from '../attempts/make-attempt.ts';
import type { Visit } from '../request/visit.ts';
import type { CacheAnswer } from './cache-answer.ts';
import { type PostFill, planPostFill } from './fill.ts';
import { keysOfUrl } from './keys-of-url.ts';

const PURGE_WAIT_MS = 3_000;

export type Invalidation =
  | 'nothing-to-do'
  | 'done'
  /** The response to the change is stored as what the URL shows now. */
  | 'done-and-stored'
  | 'not-confirmed';

/** Returns at once if there is nothing to invalidate. */
export function invalidate(
  visit: Visit,
  cached: CacheAnswer,
  origin: Answered,
): Invalidation | Promise<Invalidation> {
  const { request, target, route } = visit;
  const { response } = origin;
  const exchange = { method: request.method, target, status: response.status, fields: response.fields };
  const urls = urlsToInvalidate(exchange);
  if (urls.length === 0 || !isCachedSomewhere(visit)) return 'nothing-to-do';
  const tags = route.cache.cacheGroups ? groupTagsToInvalidate(exchange) : [];
  return purge(visit, urls, tags, planPostFill(visit, cached, origin));
}

async function purge(
  visit: Visit,
  urls: readonly string[],
  tags: readonly string[],
  fill: PostFill | null,
): Promise<Invalidation> {
  const { request, target, edge, snapshot } = visit;
  const keys = new Set(urls.flatMap((url) => keysOf(visit, url)));
  let isStored = false;
  const purges = [...keys].map(async (key) => {
    const command: UnstagedCommand =
      key === fill?.key ? fill : { type: 'purge', selector: { type: 'url', key } };
    const outcome = await edge.shards.write(snapshot.shardMap, key, edge.newRequestId(), command);
    if (outcome.type === 'result' && outcome.result.type === 'filled') isStored = true;
    await forgetCopies(edge, { keys: [key], seen: lastPurgeOf(visit, key) });
    return outcome.type === 'result';
  });
  if (tags.length > 0) purges.push(purgeTags(visit, tags));
  const confirmed = await within(Promise.all(purges), PURGE_WAIT_MS);
  if (confirmed?.every((isDone) => isDone)) return isStored ? 'done-and-stored' : 'done';
  // Without a shard, isolates reuse their own fetches, and the client reads here next.
  await forgetCopies(edge, { keys: tags.length > 0 ? null : [...keys], seen: [] });
  edge.telemetry.event(
    {
      at: edge.now(),
      type: 'invalidation-not-confirmed',
      subject: target.canonicalUrl,
      detail: { method: request.method },
    },
    visit.context,
  );
  return 'not-confirmed';
}

/** Tagged responses may be in every shard, so the coordinator purges them. */
async function purgeTags({ edge }: Visit, tags: readonly string[]): Promise<boolean> {
  const purgeId = edge.newRequestId();
  let seen: PurgedHere['seen'] = [];
  const nothingElse = { keys: [], prefixes: [], all: false, namespaces: [], soft: false };
  try {
    const { type, bookmarks } = await edge
      .purgeCoordinator()
      .purge({ purgeId, by: 'origin', tags, ...nothingElse });
    seen = Object.entries(bookmarks);
    for (const [groupId, viewstamp] of seen) edge.shards.sawPurge(groupId, viewstamp);
    return type === 'done';
  } catch {
    return false;
  } finally {
    await forgetCopies(edge, { keys: null, seen });
  }
}

function lastPurgeOf({ edge, snapshot }: Visit, key: string): PurgedHere['seen'] {
  const { groupId } = edge.shards.groupOf(snapshot.shardMap, key);
  const last = edge.shards.lastPurgeIn(groupId);
  return last === null ? [] : [[groupId, last]];
}

function keysOf({ snapshot }: Visit, url: string): readonly string[] {
  const target = parseTarget(url);
  return target.type === 'target' ? keysOfUrl(snapshot.config, target) : [];
}

/** Without this check, shards would get a write for each change of something that no route stores. */
function isCachedSomewhere(visit: Visit): boolean {
  return visit.route.cache.enabled || (visit.routeFor('GET')?.cache.enabled ?? false);
}
