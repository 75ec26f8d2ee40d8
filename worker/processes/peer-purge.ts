// Evicts purged responses from the memory cache of this isolate and, where a self-hosted edge runs several processes on
// the same port, from that of its peers. A client's next request may reach another process, so the purge waits for
// them, for up to a second, before the client gets its response.
import { outageGraceMs } from '../../core/cache/memory/outage-grace.ts';
import type { Config } from '../../core/config/schema/schema.ts';
import type { UrlUse } from '../../core/replication/state/client-requests.ts';
import { BOUND_MS } from '../../core/replication/state/limits.ts';
import type { Viewstamp } from '../../core/replication/state/viewstamp.ts';
import { type Background, within } from '../../runtime/waiting.ts';
import type { Edge } from '../isolate/edge.ts';
import { callPeers, isFromPeer } from './peer-calls.ts';

export interface PeerPurge {
  /** Keys of cached responses. */
  readonly keys: readonly string[];
  /** The invalidation hashes of purged tags, prefixes or everything (`marksOfScopes`). */
  readonly marks?: readonly number[];
  /** The purge's log position in each group: later lookups read nothing older. */
  readonly seen: readonly (readonly [groupId: string, viewstamp: Viewstamp])[];
  /** The epoch of the last change of slot ownership in the shard map that the purge used. */
  readonly ownersSince?: number | undefined;
  /** The purge has failed or is pending, so `seen` may lack some groups. */
  readonly isUnconfirmed?: boolean;
  /** No purge, but the notice that the sender fetches without a lease. */
  readonly isUnleasedFetch?: boolean;
}

const PEER_TIMEOUT_MS = 1_000;

/** Evicts cached copies from the memory of this isolate, and of the peer processes. True if all have confirmed. Never rejects. */
export async function evictInAllProcesses(edge: Edge, purged: PeerPurge): Promise<boolean> {
  evictLocally(edge, purged);
  // Best effort: a process that does not respond has probably exited, and restarts with empty memory.
  const notified = callPeers(edge, 'purge', purged).map((call) =>
    call.then(
      ({ status }) => status === 204,
      () => false,
    ),
  );
  if (notified.length === 0) return true;
  return (await within(Promise.all(notified), PEER_TIMEOUT_MS))?.every(Boolean) ?? false;
}

/** The same for the URL of a write, but the peers are called only if they may have a copy. */
export async function evictWrittenUrl(
  edge: Edge,
  key: string,
  position: Omit<PeerPurge, 'keys'>,
  use: UrlUse | undefined,
  { routes }: Pick<Config, 'routes'>,
): Promise<void> {
  const { announcedPurges } = edge;
  const [purged, sentAt] = [{ ...position, keys: [key] }, edge.now()];
  const hasGrace = routes.some(({ cache }) => outageGraceMs(cache) > 0);
  const purge = { key, ownersSince: position.ownersSince ?? 0, use, hasGrace };
  if (!announcedPurges.isNeeded(purge, sentAt)) evictLocally(edge, purged);
  else if (await evictInAllProcesses(edge, purged)) announcedPurges.record(purge, sentAt);
}

/** Call it before a fetch that other requests may reuse, although its shard has not granted a lease. */
export function announceUnleasedFetch(edge: Edge, background: Background): void {
  if (!edge.announcedPurges.isNoticeDue(edge.now())) return;
  const notice: PeerPurge = { keys: [], seen: [], isUnleasedFetch: true };
  for (const call of callPeers(edge, 'purge', notice)) background.waitUntil(call.catch(() => {}));
}

/** Applies a purge that a peer process has sent. Returns null for any other request. */
export async function handlePeerPurge(request: Request, edge: Edge): Promise<Response | null> {
  if (!(await isFromPeer(request, edge, 'purge'))) return null;
  const purged = (await request.json()) as PeerPurge;
  if (purged.isUnleasedFetch) edge.announcedPurges.recordNotice(edge.now(), BOUND_MS);
  for (const [groupId, viewstamp] of purged.seen) edge.shards.cache.recordPurge(groupId, viewstamp);
  evictLocally(edge, purged);
  return new Response(null, { status: 204 });
}

function evictLocally(edge: Edge, { keys, marks = [], ownersSince, isUnconfirmed }: PeerPurge): void {
  if (isUnconfirmed) edge.copyFreshness.recordUnconfirmedPurge(edge.now());
  edge.shards.cache.recordPurgeEpoch(ownersSince);
  const config = edge.snapshots.peek()?.config;
  // Nothing is cached before the first configuration.
  if (config === undefined) return;
  const memory = edge.memory(config.l1.bytesMax);
  if (marks.length > 0) memory.invalidateByMarks(marks, edge.now());
  for (const key of keys) memory.invalidate(key, edge.now());
}
