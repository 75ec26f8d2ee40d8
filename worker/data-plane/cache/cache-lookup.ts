// Looks a request up in the cache, and tells what follows: answer, ask the origin, or go around the cache.

import { bypassReason } from '../../../core/cache/bypass.ts';
import { isPattern } from '../../../core/glob.ts';
import type { Fields } from '../../../core/http/fields.ts';
import { isOfArrival } from '../../../core/http/forwarding/forward-fields.ts';
import type { Target } from '../../../core/http/url/target.ts';
import { allowsCopies } from '../../../core/replication/client/read-level.ts';
import { within } from '../../../runtime/waiting.ts';
import { keyOfPosts } from '../../isolate/uncacheable-keys.ts';
import type { Visit } from '../request/visit.ts';
import { askShard } from './ask-shard.ts';
import type { CacheAnswer, KeyedLookup } from './cache-answer.ts';
import { heldBytesMax } from './large-copies.ts';
import { recall } from './memory-copies.ts';
import { openChunks } from './open-chunks.ts';
import { reusePolicyOf } from './reuse-policy.ts';

const OFF: CacheAnswer = { type: 'off' };

/** Returns at once if the route does not cache, or the isolate's memory has the answer. */
export function lookUp(visit: Visit): CacheAnswer | Promise<CacheAnswer> {
  const { tally, route } = visit;
  if (!route.cache.enabled) return OFF;
  const refused = refusalOf(visit);
  if (refused !== null) return askCache(visit, refused);
  const keyed = keyedLookupOf(visit);
  const recalled = allowsCopies(route.cache.consistency) ? recall(visit, keyed, visit.startedAt, true) : null;
  if (recalled === null || recalled.chunks !== undefined)
    return askCache(visit, withBody(visit, keyed, recalled ?? askShard(visit, keyed)));
  tally.cache = 'hit';
  return recalled;
}

export function refusalOf(visit: Visit): CacheAnswer | null {
  const { method, target, ownFields, isUpgrade } = visit;
  return cannotAsk(method, target, ownFields, { hasBody: hasBody(visit), isUpgrade });
}

export function keyedLookupOf(visit: Visit): KeyedLookup {
  const { edge, snapshot, ownFields, route } = visit;
  const { headers } = route.cache.key;
  // Few keys contain headers, and hardly any of those depends on the client, so the cheaper fields are enough.
  const keyedBy = headers.length > 0 && headers.some(dependsOnClient) ? visit.fields : ownFields;
  const usesChunks = edge.platformCache.isThere && allowsCopies(route.cache.consistency);
  return {
    key: visit.keyedUrl.key,
    keyParts: visit.keyPartsBy(keyedBy),
    isAlias: visit.keyedUrl.isAlias,
    policy: reusePolicyOf(visit),
    chunksAbove: usesChunks ? heldBytesMax(snapshot.config.l1) : undefined,
  };
}

/** If a body's chunks cannot be had, nothing has been sent yet: the shard is asked for a response with its body. */
async function withBody(
  visit: Visit,
  keyed: KeyedLookup,
  asked: CacheAnswer | Promise<CacheAnswer>,
): Promise<CacheAnswer> {
  const answer = await asked;
  if (answer.type !== 'hit' || answer.chunks === undefined) return answer;
  const opened = await openChunks(visit, keyed, answer, answer.chunks);
  return opened ?? askShard(visit, { ...keyed, chunksAbove: undefined });
}

function dependsOnClient(name: string): boolean {
  return isPattern(name) || isOfArrival(name.toLowerCase());
}

async function askCache(visit: Visit, asked: CacheAnswer | Promise<CacheAnswer>): Promise<CacheAnswer> {
  const { tally, method, isUpgrade } = visit;
  const answer = await asked;
  if (answer.type === 'bypass' && method === 'POST' && !isUpgrade) return withToken(visit, answer);
  tally.cache = answer.type === 'bypass' || answer.type === 'forward' ? answer.forward : answer.type;
  return answer;
}

/** A POST waits no longer for its token. Without one, its response is not stored. */
const TOKEN_WAIT_MS = 250;

/**
 * Gets a fill token before the POST changes anything: whatever happens to the URL meanwhile makes the token invalid.
 * No token is requested for a while after a response that could not be stored.
 */
async function withToken(
  visit: Visit,
  answer: Extract<CacheAnswer, { type: 'bypass' }>,
): Promise<CacheAnswer> {
  const { edge, snapshot, fields, route } = visit;
  visit.tally.cache = answer.forward;
  const { key } = visit.keyedUrl;
  const isReadHere = visit.routeFor('GET')?.id === route.id;
  if (answer.forward !== 'method' || !isReadHere || edge.uncacheable.has(keyOfPosts(key))) return answer;
  const asked = edge.shards.cache.lookup(snapshot.shardMap, {
    key,
    method: 'POST',
    fields: [],
    keyParts: visit.keyPartsBy(fields),
    policy: reusePolicyOf(visit),
    wish: { level: 'any', bookmark: {} },
    wantLease: true,
  });
  const lookup = await within(asked, TOKEN_WAIT_MS);
  const token = lookup?.type === 'decision' ? lookup.lease : null;
  return token === null ? answer : { ...answer, change: { key, token } };
}

/** The answer for requests that the cache does not handle; null for all others. */
export function cannotAsk(
  method: string,
  { mayBeMisread }: Pick<Target, 'mayBeMisread'>,
  fields: Fields,
  { hasBody, isUpgrade }: { readonly hasBody: boolean; readonly isUpgrade: boolean },
): CacheAnswer | null {
  if (mayBeMisread) return { type: 'bypass', forward: 'bypass', reason: 'ambiguous-path' };
  const reason = isUpgrade ? 'upgrade' : bypassReason({ method, fields, hasBody });
  if (reason === null) return null;
  return reason === 'method'
    ? { type: 'bypass', forward: 'method', reason: null }
    : { type: 'bypass', forward: 'bypass', reason };
}

/** An announced length of 0 means that there is no body. */
function hasBody({ request }: Visit): boolean {
  return request.body !== null && request.headers.get('content-length') !== '0';
}
