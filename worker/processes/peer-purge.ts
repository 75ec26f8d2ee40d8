// Evicts purged responses from the memory cache of this isolate and, where a self-hosted edge runs several processes on
// the same port, from that of its peers. A client's next request may reach another process, so the purge waits for
// them, for up to a second, before the client gets its response.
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
  /** No purge, but the notice that the sender bypasses a shard. */
  readonly isBypassing?: boolean;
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

/** The same for the URL of a write. The peers are not called if they know of the purge at that log position. */
export async function evictWrittenUrl(
  edge: Edge,
  key: string,
  purge: Omit<PeerPurge, 'keys'>,
): Promise<void> {
  const { announcedPurges } = edge;
  const [purged, position, sentAt] = [{ ...purge, keys: [key] }, JSON.stringify(purge), edge.now()];
  if (announcedPurges.has(key, position)) evictLocally(edge, purged);
  else if ((await evictInAllProcesses(edge, purged)) && purge.seen.length > 0)
    announcedPurges.record(key, position, sentAt);
}

/** Call it when a request bypasses its shard, and may leave a copy. */
export function announceBypass(edge: Edge, background: Background): void {
  if (!edge.announcedPurges.isBypassNoticeDue(edge.now())) return;
  const notice: PeerPurge = { keys: [], seen: [], isBypassing: true };
  for (const call of callPeers(edge, 'purge', notice)) background.waitUntil(call.catch(() => {}));
}

/** Applies a purge that a peer process has sent. Returns null for any other request. */
export async function handlePeerPurge(request: Request, edge: Edge): Promise<Response | null> {
  if (!(await isFromPeer(request, edge, 'purge'))) return null;
  const purged = (await request.json()) as PeerPurge;
  if (purged.isBypassing) edge.announcedPurges.recordPeerBypass(edge.now());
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
