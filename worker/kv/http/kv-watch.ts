// `GET kv/NAMESPACE?watch=1` as an event stream: which pairs of a namespace change, from now on or from a bookmark.

import { type Bookmark, decodeBookmark } from '../../../core/replication/client/bookmark.ts';
import { LINEARIZABLE } from '../../../core/replication/client/read-level.ts';
import { sessionCheck } from '../../api/browser-session.ts';
import { shardMapOf } from '../../api/call-object.ts';
import type { Call } from '../../api/operation.ts';
import { invalid, Problem } from '../../api/problem.ts';
import type { Session } from '../../api/session.ts';
import { isOnCloudflare } from '../../runtime/on-cloudflare.ts';
import { holdersOf } from '../../shards/shard-kv-calls.ts';
import { failureProblem } from '../store/kv-answers.ts';
import { PairWatch } from '../store/pair-watch.ts';

const HEADERS = {
  'content-type': 'text/event-stream; charset=utf-8',
  // A proxy that compresses or buffers would hold events back.
  'cache-control': 'no-store, no-transform',
  'x-accel-buffering': 'no',
};

/** Parameters that only listings have. */
const OF_LISTINGS = ['limit', 'cursor', 'consistency'];

/** Throws a problem if a shard cannot be reached. */
export async function watchPairs(
  call: Call<unknown, unknown>,
  session: Session,
  room: string,
  prefix: string,
): Promise<Response> {
  const { edge, request } = call;
  const query = new URL(request.url).searchParams;
  const wrong = OF_LISTINGS.filter((name) => query.has(name));
  if (wrong.length > 0) {
    throw invalid(wrong.map((path) => ({ path, message: 'cannot be combined with watch' })));
  }
  const known = lastEventId(request);
  if (request.method === 'HEAD') return new Response(null, { headers: HEADERS });
  const map = await shardMapOf(call);
  session.knows(map);
  const groups = holdersOf(map, room);
  const newestPlace = async (): Promise<Bookmark> => {
    const page = await edge.shards.kvPage(
      map,
      { namespace: room, prefix, after: null, limit: 1 },
      LINEARIZABLE,
    );
    if (page.type !== 'page') throw failureProblem(page);
    return page.bookmarks;
  };
  const since = known ?? (await newestPlace());
  for (const { groupId } of groups) {
    const stamp = since[groupId];
    if (stamp !== undefined) session.saw(groupId, stamp);
  }
  const watch = new PairWatch({
    shards: edge.shards,
    groups,
    room,
    prefix,
    since,
    newestPlace,
    map: () => shardMapOf(call),
    probesClient: !isOnCloudflare(request),
    isAuthorized: sessionCheck(request, edge),
  });
  request.signal.addEventListener('abort', () => watch.end());
  try {
    await watch.connect();
  } catch (error) {
    watch.end();
    const why = error instanceof AggregateError ? error.errors[0] : error;
    throw failureProblem({ type: 'unavailable', detail: why instanceof Error ? why.message : String(why) });
  }
  const { readable, writable } = new IdentityTransformStream();
  watch.tell(writable.getWriter());
  return new Response(readable, { headers: HEADERS });
}

/** null: the client begins now. */
function lastEventId({ headers }: Request): Bookmark | null {
  const text = headers.get('last-event-id');
  if (text === null || text === '') return null;
  const reading = decodeBookmark(text);
  if (reading.type === 'bookmark') return reading.bookmark;
  const message = 'must be the id of an event of a watch';
  throw new Problem('bad-header', `Last-Event-ID: ${message}`, {
    errors: [{ path: 'Last-Event-ID', message }],
  });
}
