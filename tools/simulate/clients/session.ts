// One simulated client. It makes one request at a time, and records each request and its result. It retries a write
// without a reply under the same request id, until it gives up and leaves the outcome unknown.

import type { Position, SharedResponse } from '../../../core/cache/coalescing/local-fetch.ts';
import { marksOfScopes } from '../../../core/control-plane/purging/plan-purge.ts';
import type { PurgeSelection } from '../../../core/control-plane/purging/purge-selection.ts';
import { isMapOutdated, readOptionsForShardMap } from '../../../core/replication/client/bookmark-epoch.ts';
import {
  allowsCopies,
  atLeast,
  requirementOf,
  toReadFields,
} from '../../../core/replication/client/read-level.ts';
import { marksOfPurge } from '../../../core/replication/state/change-marks.ts';
import type {
  ClientReply,
  ClientRequest,
  LeaseMode,
  LeaseTerms,
  ReadLevel,
} from '../../../core/replication/state/client-requests.ts';
import type { Command } from '../../../core/replication/state/commands.ts';
import { isNewer, type Viewstamp } from '../../../core/replication/state/viewstamp.ts';
import { isKvEntryKey } from '../../../core/sharding/entry-key.ts';
import { beginRerouting, type RerouteState } from '../../../core/sharding/rerouting.ts';
import { START_AT } from '../engine/instance.ts';
import { compactJson } from '../engine/trace-step.ts';
import type { Coordinator } from './coordinator.ts';
import type { Edge } from './edge.ts';
import type { CallOptions } from './group-link.ts';
import { textOf } from './held-fetch.ts';
import type { History, ObservedJoin, ObservedPurge, ObservedRead, ObservedWrite } from './history.ts';

/** As for the product's edges: after a longer lookup, the edge goes to the origin. */
const LOOKUP = { deadlineMs: 1_000, tryMs: 400 };
const COMMAND: CallOptions = { deadlineMs: 5_000, tryMs: 1_500, anyReplica: false };
/** For requests that are useful only for a moment. */
const SHORT_CALL: CallOptions = { deadlineMs: 1_000, tryMs: 1_000, anyReplica: false };
/** The maximum number of calls for one write or purge. */
const WRITE_CALLS = 2;
const PURGE_CALLS = 3;

export interface ReadOptions {
  readonly level: ReadLevel;
  readonly lease: LeaseMode;
  readonly terms?: LeaseTerms;
  /** The edge keeps a copy of what it reads. */
  readonly copies: boolean;
}

/** When a request arrived: its tick, and true time. */
export type Arrival = Pick<ObservedJoin, 'invokedAt' | 'invokedMs'>;

type Rows = Extract<ClientReply, { type: 'rows' }>;
type ReadInvocation = Omit<
  ObservedRead,
  'rows' | 'bookmark' | 'boundMs' | 't' | 'repliedAt' | 'isCopy' | 'isRenewed' | 'variant'
>;

export class Session {
  readonly id: number;
  readonly edge: Edge;
  /** What it has seen and written, by shard. */
  private readonly bookmarks = new Map<number, Viewstamp>();
  private readonly coordinator: Coordinator;
  private readonly history: History;
  private writes = 0;
  private reads = 0;

  constructor(id: number, edge: Edge, coordinator: Coordinator, history: History) {
    this.id = id;
    this.edge = edge;
    this.coordinator = coordinator;
    this.history = history;
  }

  /** Reads from the edge's own copy. Returns false if no copy may be used. */
  readFromCopy(key: string, level: ReadLevel): boolean {
    if (!allowsCopies(level)) return false;
    const { now } = this.edge;
    const shard = this.edge.shardOf(key);
    const sharedBy = isMapOutdated(this.edge.map, this.edge.purgedUnder) ? null : this.groupOf(shard);
    const copy = this.edge.copies.find(key, now, sharedBy, this.purged(shard));
    if (copy === undefined) return false;
    const { rows, variant, bookmark, t, usableUntil } = copy;
    this.recordRead({
      ...this.beginRead(key, level, this.edge.world.clusterOf(copy.groupId).shard),
      rows,
      bookmark,
      boundMs: null,
      t,
      repliedAt: this.history.next(),
      isCopy: true,
      isRenewed: now >= usableUntil,
      isShared: usableUntil === -Infinity,
      variant,
    });
    return true;
  }

  /** `done` gets null if no replica replied. */
  read(
    key: string,
    options: ReadOptions,
    done: (reply: Rows | null) => void,
    route = beginRerouting(this.edge.now + LOOKUP.deadlineMs),
  ): void {
    const { level, lease, copies, terms } = options;
    const { edge } = this;
    const { map } = edge;
    // As in the product, the time before the first try counts, whichever try gets the reply. The request is built from
    // what is known at this moment.
    const sentAt = edge.now;
    const invocation = this.beginRead(key, level);
    const need = atLeast(
      requirementOf(
        readOptionsForShardMap({ level, bookmark: this.bookmark }, map, edge.purgedUnder),
        this.groupOf(invocation.shard),
      ),
      this.purged(invocation.shard),
    );
    this.reads += 1;
    const requester = `s${this.id}-r${this.reads}`;
    const seenT = edge.copies.seenIn(this.groupOf(invocation.shard));
    const request = {
      type: 'read',
      key,
      lease,
      asker: requester,
      ...(terms && { terms }),
      seenT,
      ...toReadFields(need),
    } as const;
    const timeouts = isKvEntryKey(key) ? COMMAND : LOOKUP;
    edge.call(request, { ...timeouts, anyReplica: need.level !== 'linearizable' }, (outcome) => {
      const again = (next: RerouteState) => this.read(key, options, done, next);
      if (outcome.type === 'failed' && edge.reroute(route, outcome, map, again)) return;
      const reply = outcome.type === 'replied' && outcome.reply.type === 'rows' ? outcome.reply : null;
      if (outcome.type === 'replied' && reply !== null) {
        const groupId = this.groupOf(invocation.shard);
        edge.copies.recordReply(groupId, key, reply, sentAt, edge.now, copies && allowsCopies(level));
        this.recordReply(invocation, reply, this.history.next());
      }
      done(reply);
    });
  }

  /** Reads several keys of one key group in one call. */
  readTogether(keys: readonly string[], done: () => void): void {
    const { edge, history } = this;
    const invocations = keys.map((key) => this.beginRead(key, 'linearizable'));
    const requests = keys.map((key) => ({ type: 'read', key, lease: 'none' }) as const);
    edge.callAll(invocations[0]?.shard ?? 0, requests, COMMAND, (outcome) => {
      const replies = outcome.type === 'replied' ? outcome.replies : [];
      const repliedAt = history.next();
      const seen = replies.flatMap((reply, index) => {
        if (reply.type !== 'rows') return [];
        this.recordReply(invocations[index] as ReadInvocation, reply, repliedAt);
        return [reply];
      });
      if (outcome.type === 'replied' && !outcome.isRelayed && seen.length === keys.length) {
        const metas = seen.map(({ rows }) => rows[0]?.value.meta ?? null);
        const ops = seen.map(({ bookmark }) => bookmark.op);
        history.together.push({ session: this.id, keys, metas, ops });
      }
      done();
    });
  }

  /** Joins another request's fetch. `since`: when its own request arrived. */
  join(
    { key, level, since }: { readonly key: string; readonly level: ReadLevel; readonly since: Arrival },
    reply: SharedResponse,
    position: Position | null,
  ): void {
    const text = textOf(reply);
    this.history.joins.push({ session: this.id, edge: this.edge.id, key, level, ...since, text });
    this.trace(() => `joins a fetch of ${key} (${level}): ${text}`);
    if (position) this.advanceBookmark(this.edge.world.clusterOf(position.groupId).shard, position.bookmark);
  }

  /** A request arrives. */
  arrive(): Arrival {
    return { invokedAt: this.history.next(), invokedMs: this.edge.world.scheduler.now };
  }

  private beginRead(key: string, level: ReadLevel, shard = this.edge.shardOf(key)): ReadInvocation {
    return {
      type: 'read' as const,
      session: this.id,
      edge: this.edge.id,
      shard,
      key,
      level,
      invokedAt: this.history.next(),
      invokedMs: this.edge.world.scheduler.now,
      sessionOp: this.bookmarks.get(shard)?.op ?? 0,
    };
  }

  private groupOf(shard: number): string {
    return this.edge.world.cluster(shard).groupId;
  }

  private purged(shard: number): Viewstamp | null {
    return this.edge.purges.lastIn(this.groupOf(shard));
  }

  private get bookmark(): Record<string, Viewstamp> {
    return Object.fromEntries([...this.bookmarks].map(([shard, seen]) => [this.groupOf(shard), seen]));
  }

  private recordReply(invocation: ReadInvocation, reply: Rows, repliedAt: number): void {
    const { rows, bookmark, boundMs, t } = reply;
    const how = { isCopy: false, isRenewed: false, variant: null };
    this.recordRead({ ...invocation, rows, bookmark, boundMs, t, repliedAt, ...how });
  }

  private recordRead(read: ObservedRead): void {
    this.history.reads.push(read);
    this.trace(() => describeRead(read));
    this.advanceBookmark(read.shard, read.bookmark);
  }

  private trace(text: () => string): void {
    this.edge.world.print(() => `   c${this.id} at e${this.edge.id}  ${text()}`);
  }

  private advanceBookmark(shard: number, seen: Viewstamp): void {
    const known = this.bookmarks.get(shard);
    if (known === undefined || isNewer(seen, known)) this.bookmarks.set(shard, seen);
  }

  write(command: Command, done: (observed: ObservedWrite) => void): void {
    this.writeAll([command], ([observed]) => done(observed as ObservedWrite));
  }

  /** All in one call, to one group. */
  writeAll(commands: readonly Command[], done: (observed: readonly ObservedWrite[]) => void): void {
    const invokedAt = this.history.next();
    const batch = commands.map((command): ObservedWrite => {
      this.writes += 1;
      const reqId = `s${this.id}-${this.writes}`;
      return {
        type: 'write',
        session: this.id,
        shard: this.edge.world.shardOfRequest({ type: 'command', reqId, command }, this.edge.map),
        reqId,
        command,
        invokedAt,
        repliedAt: null,
        result: null,
        bookmark: null,
        isRefused: true,
      };
    });
    this.history.writes.push(...batch);
    for (const { reqId, command } of batch) this.trace(() => `sends ${reqId}: ${compactJson(command)}`);
    // A client with several writes in one call may leave the outcome of all open.
    this.tryWrite(batch, commands.length > 1 ? 1 : WRITE_CALLS, done);
  }

  /** Requests that are not part of the history: staging chunks, renewing a lease, releasing it. */
  send(request: ClientRequest, done: (reply: ClientReply | null) => void): void {
    const timeouts = request.type === 'stage' ? COMMAND : SHORT_CALL;
    this.edge.call(request, timeouts, (outcome) => done(outcome.type === 'replied' ? outcome.reply : null));
  }

  private tryWrite(
    batch: readonly ObservedWrite[],
    calls: number,
    done: (observed: readonly ObservedWrite[]) => void,
    route = beginRerouting(this.edge.now + COMMAND.deadlineMs),
  ): void {
    const { edge, history } = this;
    const { map } = edge;
    const sentAt = edge.now;
    const shard = batch[0]?.shard ?? 0;
    const requests = batch.map(({ reqId, command }) => ({ type: 'command', reqId, command }) as const);
    edge.callAll(shard, requests, COMMAND, (outcome) => {
      if (outcome.type === 'replied') {
        const repliedAt = history.next();
        for (const [i, observed] of batch.entries()) {
          const reply = outcome.replies[i];
          if (reply?.type !== 'result') throw new Error(`A command got the reply "${reply?.type}"`);
          const { result, bookmark, use } = reply;
          const { command } = observed;
          const isRepeatedPurge =
            reply.isRepeat && command.type === 'purge' && command.selector.type === 'url' && !command.soft;
          Object.assign(observed, {
            isRefused: false,
            repliedAt,
            result,
            bookmark,
            isRepeatedPurge,
            use,
            limitEndsMs: edge.world.scheduler.now + reply.limitMs,
          });
          this.trace(
            () => `gets the reply to ${observed.reqId}: ${compactJson(result)} at op ${bookmark.op}`,
          );
          this.advanceBookmark(shard, bookmark);
          this.forgetPurged(observed.command, bookmark, shard);
          this.keepFilled(observed.command, reply, sentAt, shard);
        }
        done(batch);
        return;
      }
      this.trace(() => `gets no reply to ${batch.map(({ reqId }) => reqId).join(', ')}`);
      if (outcome.maybeDone) for (const observed of batch) observed.isRefused = false;
      const again = (next: RerouteState) =>
        this.tryWrite(
          batch.map((one) => this.rerouted(one)),
          calls,
          done,
          next,
        );
      if (edge.reroute(route, outcome, map, again)) return;
      if (calls > 1) edge.world.scheduler.after(50, () => this.tryWrite(batch, calls - 1, done));
      else done(batch);
    });
  }

  /** Each group has its own history, so in another one it is another write. */
  private rerouted(write: ObservedWrite): ObservedWrite {
    const shard = this.edge.world.shardOfRequest({ ...write, type: 'command' }, this.edge.map);
    if (shard === write.shard) return write;
    const again = { ...write, shard, isRefused: true };
    this.history.writes.push(again);
    return again;
  }

  private keepFilled(
    command: Command,
    reply: Extract<ClientReply, { type: 'result' }>,
    sentAt: number,
    shard: number,
  ): void {
    if (command.type !== 'fill') return;
    const { key, variant, value, tags, token, ttlMs } = command;
    const { bookmark } = reply;
    const written = { viewstamp: bookmark, item: 0, born: token, writtenAt: 0, expireAt: ttlMs };
    const row = { key, variant, value, tags, ...written, bytes: 0, staleFrom: null };
    this.edge.copies.filled(this.groupOf(shard), row, reply, sentAt, this.edge.now);
  }

  /** After a purge through an edge, its client reads through the same edge. */
  private forgetPurged(command: Command, bookmark: Viewstamp, shard: number): void {
    if (command.type !== 'purge') return;
    const { copies, purges, now } = this.edge;
    purges.record(this.groupOf(shard), bookmark);
    if (command.selector.type === 'url') copies.forget(command.selector.key, now);
    else copies.forgetMarked(marksOfPurge(command.selector), now);
  }

  /** Through the coordinator. `done` is called when the purge is reported as done, or its client has given up. */
  purge(selection: PurgeSelection, isStrict: boolean, done: (observed: ObservedPurge) => void): void {
    this.writes += 1;
    const observed: ObservedPurge = {
      session: this.id,
      purgeId: `p${this.id}-${this.writes}`,
      selection,
      invokedAt: this.history.next(),
      repliedAt: null,
      bookmarks: new Map(),
    };
    this.history.purges.push(observed);
    this.trace(
      () => `requests ${isStrict ? 'strict ' : ''}purge ${observed.purgeId}: ${compactJson(selection)}`,
    );
    this.tryPurge(observed, isStrict, PURGE_CALLS, done);
  }

  private tryPurge(
    observed: ObservedPurge,
    isStrict: boolean,
    calls: number,
    done: (observed: ObservedPurge) => void,
  ): void {
    const { edge, history } = this;
    const { purgeId, selection } = observed;
    this.coordinator.purge(edge.id, { purgeId, isStrict, selection }, (reply) => {
      this.trace(
        () => `gets the reply to purge ${purgeId}: ${reply === null ? 'nothing' : compactJson(reply)}`,
      );
      if (reply !== null) {
        const marks = marksOfScopes(selection);
        if (marks.length > 0) edge.copies.forgetMarked(marks, edge.now);
        for (const key of selection.keys) edge.copies.forget(key, edge.now);
        edge.purgedUnder = Math.max(edge.purgedUnder, reply.ownersSince ?? 0);
        for (const [id, viewstamp] of Object.entries(reply.bookmarks)) {
          const { groupId, shard } = edge.world.clusterOf(id);
          edge.purges.record(groupId, viewstamp);
          this.advanceBookmark(shard, viewstamp);
        }
      }
      if (reply?.type === 'done') {
        observed.repliedAt = history.next();
        observed.bookmarks = new Map(
          Object.entries(reply.bookmarks).map(([id, bookmark]) => [edge.world.clusterOf(id).shard, bookmark]),
        );
        done(observed);
      } else if (calls > 1) {
        edge.world.scheduler.after(50, () => this.tryPurge(observed, isStrict, calls - 1, done));
      } else {
        done(observed);
      }
    });
  }
}

/** The trace lines before this one name the replica that replied. */
function describeRead({ key, level, rows, bookmark, isCopy, isRenewed, invokedMs }: ObservedRead): string {
  const seen = rows.map(({ value, staleFrom }) => `${value.meta}${staleFrom === null ? '' : ' (stale)'}`);
  const sentAt = (invokedMs - START_AT).toFixed(1);
  return `reads ${key} (${level}${isCopy ? ', a copy' : ''}${isRenewed ? ' that lasts' : ''}, sent at ${sentAt}): [${seen.join(', ')}] at op ${bookmark.op}`;
}
