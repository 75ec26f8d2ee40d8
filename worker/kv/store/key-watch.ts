// Streams key-value changes to one client as server-sent events. The watch opens a WebSocket to every replica of the
// shards, since any of them may be the one that is alive, reopens broken ones, and queries each again once the client
// has consumed its last reply. If its replica groups are replaced, as by resharding, the client gets one reset event
// (read everything again), and the watch continues with the new groups. At the platform's limit of calls per request
// the watch ends, and the client resumes from its bookmark, the log positions in the last event id.
import { type Bookmark, encodeBookmark } from '../../../core/replication/client/bookmark.ts';
import { withEpoch } from '../../../core/replication/client/bookmark-epoch.ts';
import { WatchProgress } from '../../../core/replication/watches/watch-progress.ts';
import type { ShardGroup, ShardMap } from '../../../durable-objects/interfaces/directory.ts';
import type { WatchedEntry, WatchQuery, WatchReply } from '../../../durable-objects/interfaces/watch.ts';
import { onDrain } from '../../../runtime/drain.ts';
import { sleep, within } from '../../../runtime/waiting.ts';
import { holdersOf } from '../../shards/kv-client.ts';

/** Proxies cut connections that are silent for longer, some after 30 s. */
const KEEP_ALIVE_MS = 15_000;
/** Plain workerd notices that a client has closed its connection only by writing to it. */
const PROBE_MS = 2_000;
/** Pause before a broken connection is opened again; it doubles up to the longest. */
const RECONNECT_MS_MIN = 100;
const RECONNECT_MS_MAX = 5_000;
/** Cloudflare allows a request 1,000 calls of objects on the free plan. */
const CONNECTS_MAX = 900;
/** How long the client waits before it connects again. */
const RETRY_MS = 1_000;
const REAUTHORIZE_MS = 2_000;

export interface KeyWatchDeps {
  /** Rejects if the replica refuses, or does not reply. */
  openSocket(group: ShardGroup, replica: number): Promise<WebSocket>;
  readonly firstMap: ShardMap;
  readonly scope: string;
  readonly prefix: string;
  readonly since: Bookmark;
  /** True if `since` came from the client. */
  readonly isResumed?: boolean;
  /** Returns the latest log positions of the groups, which include every write that was confirmed before. */
  latestPositions(map: ShardMap, groups: readonly ShardGroup[]): Promise<Bookmark>;
  /** The newest map that this isolate knows. */
  map(): Promise<ShardMap>;
  /** The runtime does not report every disconnect, and a closed watch must not count against the shard's limit. */
  readonly probesClient?: boolean;
  /** For clients whose access can be revoked. Checked before events are sent, and periodically. Never rejects. */
  readonly isAuthorized?: (() => Promise<boolean>) | undefined;
}

interface ReceivedReply {
  readonly group: ShardGroup;
  readonly socket: WebSocket;
  readonly reply: WatchReply;
}

/**
 * Returns where the logs of a key scope's groups end, and the map that has these groups. Throws if one does not
 * respond.
 */
export async function endOfLogs(
  deps: Pick<KeyWatchDeps, 'scope' | 'latestPositions' | 'map'>,
  map: ShardMap,
): Promise<{ readonly map: ShardMap; readonly since: Bookmark }> {
  const groups = holdersOf(map, deps.scope);
  try {
    return { map, since: await deps.latestPositions(map, groups) };
  } catch (error) {
    const newest = await deps.map();
    if (!isReplacedIn(newest, map, groups)) throw error;
    return endOfLogs(deps, newest);
  }
}

function isReplacedIn(newest: ShardMap, map: ShardMap, groups: readonly ShardGroup[]): boolean {
  const ids = new Set(newest.groups.map(({ groupId }) => groupId));
  return newest.epoch > map.epoch && groups.some(({ groupId }) => !ids.has(groupId));
}

export class KeyWatch {
  readonly #deps: KeyWatchDeps;
  #map: ShardMap;
  #groups: readonly ShardGroup[];
  #progress: WatchProgress;
  readonly #sockets = new Map<WebSocket, ShardGroup>();
  /** Groups whose latest log position is being read. */
  readonly #checkingForRollback = new Set<ShardGroup>();
  /** Progress that turned out to be beyond the end of a log, or in groups that are gone. */
  #invalidProgress: WatchProgress | null = null;
  /** A socket is queried again only after its reply was passed on, or after a reset. */
  readonly #received: ReceivedReply[] = [];
  #wake = () => {};
  readonly #unsubscribe = onDrain(() => this.end());
  #connects = 0;
  #isOver = false;

  constructor(deps: KeyWatchDeps) {
    this.#deps = deps;
    this.#map = deps.firstMap;
    this.#groups = holdersOf(deps.firstMap, deps.scope);
    this.#progress = this.#progressFrom(deps.since);
  }

  /** Resolves once a replica of each group is connected. Rejects if all replicas of one group refuse. */
  async connect(): Promise<void> {
    await Promise.all(this.#groups.map((group) => this.#followAll(group)));
    if (this.#deps.isResumed) for (const group of this.#groups) void this.#checkForRollback(group);
  }

  /** Writes events until the watch or the client ends. */
  async streamTo(writer: WritableStreamDefaultWriter<Uint8Array>): Promise<void> {
    const encoder = new TextEncoder();
    const write = (text: string) => writer.write(encoder.encode(text));
    const { isAuthorized, probesClient } = this.#deps;
    if (isAuthorized) void this.#endWhenRevoked(isAuthorized);
    const silenceMs = probesClient ? PROBE_MS : KEEP_ALIVE_MS;
    let silentMs = 0;
    try {
      await write(`retry: ${RETRY_MS}\n${this.#idLine()}\n`);
      while (!this.#isOver) {
        if (this.#invalidProgress === this.#progress) {
          await write(await this.#reset());
          continue;
        }
        const received = this.#received.shift();
        if (received === undefined) {
          const woken = new Promise<true>((resolve) => {
            this.#wake = () => resolve(true);
          });
          if ((await within(woken, silenceMs)) !== null) continue;
          await write(':\n\n');
          silentMs += silenceMs;
          if (silentMs < KEEP_ALIVE_MS) continue;
          silentMs = 0;
          // A group that was replaced is as silent as an idle one, if it could not close the sockets.
          if (!probesClient && ++this.#connects >= CONNECTS_MAX) break;
          void this.#resetIfReplaced().catch(() => {});
          continue;
        }
        const { group, socket, reply } = received;
        if (!this.#groups.includes(group)) continue;
        const changes = this.#progress.take(group.groupId, reply);
        if (changes !== null && isAuthorized && !(await isAuthorized())) break;
        if (changes !== null) await write(reply.isReset ? await this.#reset() : this.#events(changes));
        if (changes === null || !reply.isReset) this.#sendQuery(group, socket);
      }
      await writer.close();
    } catch {
      // The client has left.
    } finally {
      this.end();
    }
  }

  end(): void {
    this.#isOver = true;
    this.#unsubscribe();
    this.#wake();
    for (const socket of this.#sockets.keys()) socket.close();
    this.#sockets.clear();
  }

  async #endWhenRevoked(isAuthorized: () => Promise<boolean>): Promise<void> {
    do await sleep(REAUTHORIZE_MS);
    while (!this.#isOver && (await isAuthorized()));
    this.end();
  }

  /** Returns true, and schedules a reset, if a watched group is not in the newest shard map. */
  async #resetIfReplaced(): Promise<boolean> {
    if (!isReplacedIn(await this.#deps.map(), this.#map, this.#groups)) return false;
    this.#invalidProgress = this.#progress;
    this.#wake();
    return true;
  }

  #followAll(group: ShardGroup): Promise<void> {
    return Promise.any(group.members.map((_, replica) => this.#follow(group, replica)));
  }

  /** Connects, and then again whenever the connection breaks. Rejects only if the first attempt fails. */
  async #follow(group: ShardGroup, replica: number): Promise<void> {
    try {
      await this.#connectTo(group, replica);
    } catch (error) {
      this.#reconnect(group, replica, RECONNECT_MS_MIN);
      throw error;
    }
  }

  async #connectTo(group: ShardGroup, replica: number): Promise<void> {
    this.#connects += 1;
    const socket = await this.#deps.openSocket(group, replica);
    if (!this.#follows(group)) {
      socket.close();
      return;
    }
    this.#sockets.set(socket, group);
    socket.addEventListener('message', ({ data }) => {
      this.#received.push({ group, socket, reply: JSON.parse(String(data)) });
      this.#wake();
    });
    const onDisconnect = () => {
      if (this.#sockets.delete(socket)) this.#reconnect(group, replica, RECONNECT_MS_MIN);
    };
    socket.addEventListener('close', onDisconnect);
    socket.addEventListener('error', onDisconnect);
    this.#sendQuery(group, socket);
  }

  async #reconnect(group: ShardGroup, replica: number, pauseMs: number): Promise<void> {
    await sleep(pauseMs);
    if (!this.#follows(group)) return;
    try {
      const { groups } = await this.#deps.map();
      if (!groups.some(({ groupId }) => groupId === group.groupId) && (await this.#resetIfReplaced())) return;
      if (this.#connects >= CONNECTS_MAX) return this.end();
      await this.#connectTo(group, replica);
      void this.#checkForRollback(group);
    } catch {
      // A retired group refuses watchers. A read finds that out, and fetches the new map.
      if (pauseMs === RECONNECT_MS_MIN) void this.#checkForRollback(group);
      await this.#reconnect(group, replica, Math.min(2 * pauseMs, RECONNECT_MS_MAX));
    }
  }

  /**
   * A replica cannot distinguish a position beyond its log from one that it has yet to reach, and stays silent. If the
   * whole group has not reached the position, its storage was rolled back.
   */
  async #checkForRollback(group: ShardGroup): Promise<void> {
    if (this.#checkingForRollback.has(group)) return;
    this.#checkingForRollback.add(group);
    while (this.#follows(group)) {
      const progress = this.#progress;
      const { atLeast } = progress.nextQuery(group.groupId);
      this.#connects += 1;
      const newest = await this.#deps.latestPositions(this.#map, [group]).catch(() => null);
      if (newest !== null) {
        if ((newest[group.groupId]?.op ?? 0) < atLeast && progress === this.#progress)
          this.#invalidProgress = progress;
        this.#wake();
        break;
      }
      if (await this.#resetIfReplaced().catch(() => false)) break;
      if (this.#connects < CONNECTS_MAX) await sleep(RECONNECT_MS_MAX);
      else this.end();
    }
    this.#checkingForRollback.delete(group);
  }

  #follows(group: ShardGroup): boolean {
    return !this.#isOver && this.#groups.includes(group);
  }

  #sendQuery({ groupId }: ShardGroup, socket: WebSocket): void {
    if (!this.#sockets.has(socket)) return;
    const { scope, prefix } = this.#deps;
    const query: WatchQuery = { room: scope, prefix, ...this.#progress.nextQuery(groupId) };
    try {
      socket.send(JSON.stringify(query));
    } catch {
      // The socket is closing, and its close event will reconnect.
    }
  }

  /** Only the last event has an id, because the bookmark is valid only once the client has all of them. */
  #events(changes: WatchReply['pairs']): string {
    const events = changes.map(({ pair }) => event('etag' in pair ? 'put' : 'gone', pair));
    return `${events.join('\n')}${this.#idLine()}\n`;
  }

  /**
   * Restarts all groups from the ends of their logs and returns a reset event, on which the client reads everything
   * again. One group's log is rarely truncated alone.
   */
  async #reset(): Promise<string> {
    for (;;) {
      try {
        const newest = await this.#deps.map();
        const { map, since } = await endOfLogs(
          this.#deps,
          newest.epoch > this.#map.epoch ? newest : this.#map,
        );
        this.#switchMap(map);
        this.#progress = this.#progressFrom(since);
        // Pending queries may name positions that their replicas will never reach.
        for (const [socket, group] of this.#sockets) this.#sendQuery(group, socket);
        return `${event('reset', {}) + this.#idLine()}\n`;
      } catch {
        if (this.#isOver) return '';
        await sleep(RECONNECT_MS_MAX);
      }
    }
  }

  /** Keeps the connections of the groups that stay. */
  #switchMap(map: ShardMap): void {
    const before = this.#groups;
    this.#map = map;
    this.#groups = holdersOf(map, this.#deps.scope).map(
      (group) => before.find(({ groupId }) => groupId === group.groupId) ?? group,
    );
    for (const [socket, group] of this.#sockets) {
      if (!this.#groups.includes(group) && this.#sockets.delete(socket)) socket.close();
    }
    // Replicas that refuse are retried.
    for (const group of this.#groups) if (!before.includes(group)) this.#followAll(group).catch(() => {});
  }

  #progressFrom(known: Bookmark): WatchProgress {
    return new WatchProgress(
      this.#groups.map(({ groupId }) => groupId),
      known,
    );
  }

  #idLine(): string {
    const bookmark = this.#progress.bookmark();
    return bookmark === null ? '' : `id: ${encodeBookmark(withEpoch(bookmark, this.#map.ownersSince))}\n`;
  }
}

/** JSON has no line ends, so one line holds it. */
function event(type: 'put' | 'gone' | 'reset', data: WatchedEntry | object): string {
  return `event: ${type}\ndata: ${JSON.stringify(data)}\n`;
}
