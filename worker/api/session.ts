// Session consistency (read-your-writes) for API requests; not sign-in, which is in browser-session.ts. A bookmark
// holds the log position that a client has seen in each replica group. This reads the client's bookmark, adds the
// positions that the request saw, and returns it even with an error, along with a header that marks idempotent replays.

import {
  type Bookmark,
  decodeBookmark,
  encodeBookmark,
  mergeBookmarks,
} from '../../core/replication/client/bookmark.ts';
import {
  bookmarkForShardMap,
  type MapOfGroups,
  withEpoch,
} from '../../core/replication/client/bookmark-epoch.ts';
import type { Viewstamp } from '../../core/replication/state/viewstamp.ts';
import { badHeader, Problem } from './problem.ts';

const FIELD = 'roundel-bookmark';

export interface Session {
  /** The client's bookmark. It may name groups that no longer exist. */
  readonly sent: Bookmark;
  /** Gives the response's bookmark the map's epoch, and drops the groups that are gone. */
  applyShardMap(map: MapOfGroups): void;
  /** Records `ownersSince` of the shard map that served the request: the epoch of its last change of slot ownership. */
  recordMapEpoch(ownersSince: number | undefined): void;
  /** Records that the request has read the group at this log position. */
  recordPosition(groupId: string, viewstamp: Viewstamp): void;
  /**
   * Drops the client's positions for these groups, after a read that is at least as new as its bookmark. Any later
   * positions in the bookmark date from before the storage was rolled back.
   */
  dropPositions(groupIds: readonly string[]): void;
  /** Marks the response as the replayed first outcome of an Idempotency-Key. */
  markReplayed(): void;
}

export async function inSession(
  request: Request,
  handle: (session: Session) => Promise<Response>,
): Promise<Response> {
  const sent = sentBookmark(request);
  let bookmark: Bookmark = sent;
  let isReplay = false;
  const fields = (): Record<string, string> => ({
    [FIELD]: encodeBookmark(bookmark),
    ...(isReplay && { 'idempotency-replayed': 'true' }),
  });
  try {
    const response = await handle({
      sent,
      applyShardMap(map) {
        bookmark = bookmarkForShardMap(bookmark, map);
      },
      recordMapEpoch(ownersSince) {
        bookmark = withEpoch(bookmark, ownersSince);
      },
      recordPosition(groupId, viewstamp) {
        bookmark = mergeBookmarks(bookmark, Object.fromEntries([[groupId, viewstamp]]));
      },
      dropPositions(groupIds) {
        bookmark = Object.fromEntries(
          Object.entries(bookmark).filter(([groupId]) => !groupIds.includes(groupId)),
        );
      },
      markReplayed() {
        isReplay = request.headers.has('idempotency-key');
      },
    });
    for (const [name, value] of Object.entries(fields())) response.headers.set(name, value);
    return response;
  } catch (error) {
    if (!(error instanceof Problem)) throw error;
    const headers = { ...error.extras.headers, ...fields() };
    throw new Problem(error.code, error.message, { ...error.extras, headers });
  }
}

function sentBookmark(request: Request): Bookmark {
  const text = request.headers.get(FIELD);
  if (text === null) return {};
  const reading = decodeBookmark(text);
  if (reading.type === 'bookmark') return reading.bookmark;
  const message =
    reading.reason === 'unknown-version'
      ? 'must be a bookmark of this version: omit one of another version'
      : 'must be a bookmark from a response';
  throw badHeader('Roundel-Bookmark', message);
}
