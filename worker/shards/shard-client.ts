// The edge's access to the shards: finds the group of a key, and calls it. A write is repeated with the same id.
// If the group answers `moved`, the call is routed again by a newer map (router.ts). A value that is absent differs from one
// that could not be read.

import { LINES_TRY_MS, type ShardLines } from '../../core/backup/shard-lines.ts';
import type { ReusePolicy } from '../../core/cache/policy.ts';
import type { SelectingFields } from '../../core/http/caching/vary.ts';
import type { Fields } from '../../core/http/fields.ts';
import { isOlder, wishUnder } from '../../core/replication/client/bookmark-epoch.ts';
import { createPurgesSeen } from '../../core/replication/client/purges-seen.ts';
import {
  atLeast,
  needOf,
  promiseOf,
  type ReadNeed,
  type ReadWish,
} from '../../core/replication/client/read-level.ts';
import type { FeedCursor } from '../../core/replication/reads/feed.ts';
import { HOLD_MS } from '../../core/replication/reads/held-lookups.ts';
import type { CopyTerms, PageWish } from '../../core/replication/state/client-requests.ts';
import type { CommandResult, FillToken } from '../../core/replication/state/commands.ts';
import { PROTOCOL_VERSION } from '../../core/replication/state/messages.ts';
import { primaryOf } from '../../core/replication/state/quorum.ts';
import type { Viewstamp } from '../../core/replication/state/viewstamp.ts';
import { type Holder, shardOfKey } from '../../core/sharding/key-owners.ts';
import { slotOfKey } from '../../core/sharding/slot-map.ts';
import type { ShardGroup, ShardMap } from '../../durable-objects/interfaces/directory.ts';
import type {
  EdgeHeader,
  FillAwaited,
  KvOpened,
  KvReadAnswer,
  Lease,
  LookedUp,
  LookupAnswer,
  LookupQuery,
  MemberStatus,
  NamedChunks,
  Reservation,
} from '../../durable-objects/interfaces/shard-replica.ts';
import { discard } from '../../runtime/discard.ts';
import { RecentTexts } from '../../runtime/recent-texts.ts';
import type { CallFailed } from '../../runtime/retry-loop.ts';
import { sleep } from '../../runtime/waiting.ts';
import type { GatherParts } from './gather.ts';
import type { CommonOp, CommonOutcome } from './gathered-call.ts';
import { groupOfKey } from './group-of-key.ts';
import { type Leg, Router, type RouterParts } from './router.ts';
import { type FoldedPairs, type KvTotals, kvTotals, type ReducerFailed } from './shard-aggregate.ts';
import {
  type Answered,
  type AskOptions,
  type Attempt,
  type CallOutcome,
  type ReplicaNamespace,
  ShardCaller,
  type ShardCallParts,
  type ShardFailure,
} from './shard-call.ts';
import type { GateParts } from './shard-gates.ts';
import {
  type KvBatch,
  type KvCallParts,
  type KvOp,
  type KvPage,
  kvBatch,
  kvPage,
  newestPlaces,
} from './shard-kv-calls.ts';
import { type KvNames, kvNames, type NamesWanted } from './shard-kv-names.ts';
import type { TransactionParts } from './shard-transactions.ts';
import {
  orChunksMissing,
  type Staged,
  sendStaged,
  stageable,
  type UnstagedCommand,
  writeDeadlineMs,
} from './staging.ts';
import { watchSocket } from './watch-socket.ts';

export type Lookup = LookedUp & { readonly groupId: string };
/** `not-held` also stands for any failure. */
export type HeldLookup = Lookup | Exclude<FillAwaited, LookedUp>;
export type KvRead = KvOpened & { readonly groupId: string };

export interface LookupWish {
  readonly key: string;
  readonly method: string;
  readonly fields: Fields;
  readonly keyParts: SelectingFields;
  /** The fallback pool that the request would be sent to now, if any. */
  readonly fallback?: string | null | undefined;
  /** The cache key drops or reorders parameters of the URL. Default false. */
  readonly isAlias?: boolean | undefined;
  readonly policy: ReusePolicy;
  readonly wish: ReadWish;
  readonly wantLease: boolean;
  readonly isEarly?: boolean;
  /** Identifies a request that repeats a lookup: the lease may be its own already. */
  readonly asker?: string;
  readonly storesFromSecond?: boolean;
  readonly tag?: string;
  /** The newest change of the key's group that this isolate knows. */
  readonly seenT?: number | undefined;
  readonly chunksAbove?: number | undefined;
}

export interface WriteOutcome {
  readonly type: 'result';
  readonly result: CommandResult;
  readonly groupId: string;
  readonly bookmark: Viewstamp;
  /** It is the first result of a request id that was known. */
  readonly isRepeat?: boolean | undefined;
  /** For a stored fill: terms on which a copy may be kept, as after a lookup. */
  readonly copy?: CopyTerms | undefined;
}

export interface ShardStatus extends Holder {
  readonly shard: number;
  readonly groupId: string;
  readonly members: readonly {
    readonly name: string;
    readonly region: string;
    /** null if it did not answer. */
    readonly status: MemberStatus | null;
  }[];
}

export interface NewestNews {
  readonly mapEpoch: number;
  /** Epoch ms by this isolate's clock. */
  readonly at: number;
}

export interface ShardClientParts extends GatherParts, GateParts, RouterParts {
  readonly namespace: ReplicaNamespace;
  newRequestId(): string;
  /** An answer mentioned these numbers. `newest`: nothing newer existed at that time. */
  heardOf(version: number, healthEpoch: number, newest?: NewestNews): void;
  /** What this isolate knows, for the objects to pass on. */
  header(): Omit<EdgeHeader, 'protocol'>;
  /** Counts what calls cost. */
  readonly costs?: Pick<ShardCallParts, 'operation' | 'worked'>;
}

/** After that the origin is asked, unless the gate finds the shard only slow. Long enough to try a second member. */
const LOOKUP_DEADLINE_MS = 1_000;
const LOOKUP_TRY_MS = 400;
/** Time for a failover: key-value data has no other source, and the shard of a large body has just answered. */
const READ_DEADLINE_MS = 5_000;
/** Each held lookup is a call of its own, while polls of many keys share calls. */
const HELD_LOOKUPS_MAX = 64;
const STATUS_DEADLINE_MS = 2_000;
const RELEASE_DEADLINE_MS = 1_000;
const RENEWALS_WAIT_MS = 100;
const RENEWALS_MAX = 255;
const FORGET_DEADLINE_MS = 10_000;
/** Backups apply a fill within this time (core/replication/state/limits). */
const FILL_SPREADS_MS = 2_000;
const FILLS_REMEMBERED = 256;

export class ShardClient {
  readonly #now: () => number;
  readonly #newRequestId: () => string;
  readonly #caller: ShardCaller;
  readonly #router: Router;
  readonly #kvParts: KvCallParts;
  /** For shard-transactions, which is loaded when it is first needed. */
  readonly transactionParts: TransactionParts;
  readonly #purges = createPurgesSeen();
  /** The newest `ownersSince` of a map under which this isolate had something purged. */
  #purgedUnder = 0;
  /** When this isolate last stored a response, by key. */
  readonly #filledAt = new RecentTexts<number>(FILLS_REMEMBERED);
  #isLocated = false;
  /** By group: the renewals that leave with the first one. */
  readonly #renewals = new Map<string, { readonly more: Lease[]; readonly openedAt: number }>();
  /** When each held lookup was sent. A cancelled request runs no `finally`, so they also end by age. */
  readonly #held = new Set<{ readonly askedAt: number }>();

  constructor({ now, newRequestId, heardOf, header, costs = {}, ...parts }: ShardClientParts) {
    this.#now = now;
    this.#newRequestId = newRequestId;
    this.#caller = new ShardCaller({
      ...costs,
      ...parts,
      now,
      header: () => ({ protocol: PROTOCOL_VERSION, ...header() }),
      heard({ configVersion, healthEpoch, mapEpoch, newestAgoMs }, askedAt) {
        // Counted from when the question left, so no clock but this isolate's is needed.
        const newest = newestAgoMs === undefined ? undefined : { mapEpoch, at: askedAt - newestAgoMs };
        heardOf(configVersion, healthEpoch, newest);
      },
    });
    this.#router = new Router({ ...parts, now });
    this.#kvParts = { caller: this.#caller, router: this.#router };
    this.transactionParts = { ...parts, ...this.#kvParts, now, newRequestId };
  }

  /** The isolate's map, unless the given one is newer. */
  newestMap(map: ShardMap): ShardMap {
    return this.#router.newest(map);
  }

  /** The newest map, once it has this epoch or `waitMs` have passed. */
  mapOfEpoch(map: ShardMap, epoch: number, waitMs: number): Promise<ShardMap> {
    return this.#router.atLeast(map, epoch, waitMs);
  }

  get isLocated(): boolean {
    return this.#isLocated;
  }

  /** Says in which region this isolate runs, so that reads begin at the nearest member. Null: unknown. */
  locate(region: string | null): void {
    this.#isLocated = true;
    this.#caller.retries.region = region;
  }

  /** Remembers a purge that this isolate requested: its later lookups read nothing older. */
  sawPurge(groupId: string, viewstamp: Viewstamp): void {
    this.#purges.saw(groupId, viewstamp);
  }

  /** Remembers that a purge went by this `ownersSince`: the groups of an older map may know nothing of it. */
  sawPurgeUnder(ownersSince = 0): void {
    this.#purgedUnder = Math.max(this.#purgedUnder, ownersSince);
    this.#router.hearOf(ownersSince);
  }

  /** True if copies from the groups of this map may lack a purge that this isolate requested. */
  isBehindPurge(map: ShardMap): boolean {
    return isOlder(map, this.#purgedUnder);
  }

  /** The newest purge that this isolate requested; null if there is none. */
  lastPurgeIn(groupId: string): Viewstamp | null {
    return this.#purges.lastIn(groupId);
  }

  slotOf(key: string): number {
    return slotOfKey(key);
  }

  shardOf(map: ShardMap, key: string): number {
    return shardOfKey(map, key);
  }

  groupOf(map: ShardMap, key: string): ShardGroup {
    return groupOfKey(map, key);
  }

  async lookup(map: ShardMap, { wish, ...asked }: LookupWish): Promise<Lookup | ShardFailure> {
    const asker = asked.wantLease ? (asked.asker ?? this.#newRequestId()) : undefined;
    const run = async (leg: Leg): Promise<Lookup | CallFailed> => {
      const group = groupOfKey(leg.map, asked.key);
      const query = { ...asked, asker, seenT: seenIn(group, map, asked) };
      const need = this.#lookupNeed(leg.map, group, wish);
      const found = await this.#look(leg, group, query, need);
      if (found.type !== 'decision' || !found.isLeaseUnknown || need.level === 'linearizable') return found;
      // A backup could not reach its primary in time. The primary itself may still give a lease.
      const fromPrimary = await this.#look(leg, group, query, { level: 'linearizable' });
      if (fromPrimary.type !== 'decision' && !fromPrimary.isMoved) return found;
      discardBody(found);
      return fromPrimary;
    };
    const found = await this.#router.routed(map, LOOKUP_DEADLINE_MS, run, true);
    return found.type === 'failed'
      ? { type: 'unavailable', detail: found.detail, isShed: found.isShed }
      : found;
  }

  #lookupNeed(map: ShardMap, { groupId }: ShardGroup, wish: ReadWish): ReadNeed {
    return atLeast(needOf(wishUnder(wish, map, this.#purgedUnder), groupId), this.#purges.lastIn(groupId));
  }

  async #look(
    { turn }: Leg,
    group: ShardGroup,
    asked: LookupQuery,
    need: ReadNeed,
  ): Promise<Lookup | CallFailed> {
    const anyMember = need.level !== 'linearizable';
    const query = { ...asked, ...promiseOf(need) };
    const prefersPrimary = this.#now() - (this.#filledAt.get(asked.key) ?? -Infinity) < FILL_SPREADS_MS;
    const outcome = await this.#askOrCall(
      group,
      LOOKUP_DEADLINE_MS,
      { type: 'lookup', query },
      (member, to, header): Promise<LookupAnswer> => member.lookup({ to, header, ...query }),
      {
        lane: `lookup ${need.level}`,
        probe: (member, to, header) =>
          member.lookup({ to, header, ...query, method: 'HEAD', wantLease: false }),
        discard: discardBody,
        // A second call would only queue behind the first.
        tryMs: group.members.length === 1 ? LOOKUP_DEADLINE_MS : LOOKUP_TRY_MS,
        takesLateAnswers: true,
        anyMember,
        prefersPrimary,
        turn,
      },
      { lane: `large ${need.level}`, discard: discardBody, anyMember, prefersPrimary },
    );
    if (outcome.type === 'failed') return outcome;
    const { answer } = outcome;
    if (answer.type === 'decision') return answer;
    throw new Error(`Unexpected answer "${answer.type}" to a lookup`);
  }

  /**
   * Asks any member for chunks. An older release sends that range of the present response, so check their hashes. If the
   * key has moved, they may be in the group before or after.
   */
  async chunks(
    map: ShardMap,
    asked: Pick<LookupWish, 'key' | 'fields' | 'keyParts' | 'fallback' | 'policy'>,
    named: NamedChunks,
  ): Promise<LookedUp | null> {
    const fields: Fields = [...asked.fields, ['range', `bytes=${named.span.first}-${named.span.last}`]];
    const query = { ...asked, fields, named, method: 'GET', level: 'any', wantLease: false } as const;
    const maps = [map, this.newestMap(map), this.#router.former() ?? map];
    const groups = new Map(maps.map((one) => groupOfKey(one, asked.key)).map((one) => [one.groupId, one]));
    for (const group of groups.values()) {
      const outcome = await this.#caller.call(
        group,
        READ_DEADLINE_MS,
        (member, to, header) => member.lookup({ to, header, ...query }),
        { lane: 'large any', discard: discardBody, anyMember: true },
      );
      if (outcome.type === 'answered' && outcome.answer.body instanceof ReadableStream) return outcome.answer;
    }
    return null;
  }

  /** Has the primary that gave `token` answer the lookup once that fetch has ended. Never rejects. */
  async awaitFill(map: ShardMap, { wish, ...asked }: LookupWish, token: FillToken): Promise<HeldLookup> {
    const deadlineMs = HOLD_MS + LOOKUP_DEADLINE_MS;
    const own = { askedAt: this.#now() };
    for (const other of this.#held) if (own.askedAt - other.askedAt > deadlineMs) this.#held.delete(other);
    if (this.#held.size >= HELD_LOOKUPS_MAX) return { type: 'not-held' };
    this.#held.add(own);
    const newest = this.newestMap(map);
    const group = groupOfKey(newest, asked.key);
    const need = this.#lookupNeed(newest, group, wish);
    const query = { ...asked, seenT: seenIn(group, map, asked), ...promiseOf(need), token };
    const answer = await this.#caller.callHeld(
      group,
      primaryOf(token.view, group.members.length),
      deadlineMs,
      (member, to, header) => member.awaitFill({ to, header, ...query }),
    );
    this.#held.delete(own);
    const isHeld = answer?.type === 'decision' || answer?.type === 'ended' || answer?.type === 'fetching';
    return isHeld ? answer : { type: 'not-held' };
  }

  /**
   * Bodies over 256 KiB are sent in chunks before the command. `isStored`: the shard has the chunks already, unless it
   * says otherwise.
   */
  async write(
    map: ShardMap,
    key: string,
    reqId: string,
    command: UnstagedCommand,
    isStored = false,
  ): Promise<WriteOutcome | ShardFailure> {
    const staged = await stageable(command);
    const id = reqId === '' ? this.#newRequestId() : reqId;
    let isSplit = false;
    const outcome = await this.#router.routed<WriteOutcome>(map, writeDeadlineMs(staged.chunks), (leg) => {
      isSplit = leg.map !== map && isSplitIn(leg.map, key, staged);
      return isSplit ? Promise.resolve(SPLIT) : this.#send(leg, key, id, staged, isStored);
    });
    if (outcome.type !== 'failed') return outcome;
    const { maybeDone, detail } = outcome;
    return { type: maybeDone ? 'outcome-unknown' : 'unavailable', detail, ...(isSplit ? { isSplit } : {}) };
  }

  /** A write to the groups of a map that is not published, so without rerouting. */
  async writeInto(map: ShardMap, key: string, command: UnstagedCommand): Promise<WriteOutcome | CallFailed> {
    const staged = await stageable(command);
    const deadlineMs = writeDeadlineMs(staged.chunks);
    const until = this.#now() + deadlineMs;
    const leg = { map, deadlineMs, turn: 0, leftMs: () => until - this.#now() };
    return this.#send(leg, key, this.#newRequestId(), staged, false);
  }

  async #send(
    { map, leftMs }: Leg,
    key: string,
    reqId: string,
    { logged: command, chunks }: Staged,
    isStored: boolean,
  ): Promise<WriteOutcome | CallFailed> {
    const group = groupOfKey(map, key);
    const op = { type: 'command', reqId, command } as const;
    const lane = command.type === 'fill' ? 'fill' : 'other';
    if (lane === 'fill' && this.#caller.retries.region !== null) this.#filledAt.set(key, this.#now());
    const outcome = await sendStaged<Answered<CommonOutcome>>(
      { caller: this.#caller, group, chunks, leftMs, isStored },
      () => this.#caller.ask(group, leftMs(), op, { lane, read: orChunksMissing }),
    );
    if (outcome.type === 'failed') return outcome;
    const { answer } = outcome;
    if (answer.type !== 'result') throw new Error(`Unexpected answer "${answer.type}" to a write`);
    if (command.type === 'purge' || (command.type === 'fill' && command.purges)) {
      this.#purges.saw(answer.groupId, answer.bookmark);
    }
    return answer;
  }

  async kvRead(
    given: ShardMap,
    key: string,
    wish: ReadWish,
    withBody: boolean,
  ): Promise<KvRead | ShardFailure> {
    const outcome = await this.#router.routed(given, READ_DEADLINE_MS, ({ map, deadlineMs, turn }) => {
      const group = groupOfKey(map, key);
      const need = needOf(wishUnder(wish, map), group.groupId);
      return this.#askOrCall(
        group,
        deadlineMs,
        { type: 'read', key, need, withBody },
        (member, to, header): Promise<KvReadAnswer> =>
          member.kvRead({ to, header, key, need, withBody, acceptsStream: true }),
        { discard: discardBody, anyMember: need.level !== 'linearizable', turn },
      );
    });
    if (outcome.type === 'failed') return unavailable(outcome.detail);
    const { answer } = outcome;
    if (answer.type === 'found' || answer.type === 'absent') return answer;
    throw new Error(`Unexpected answer "${answer.type}" to a read`);
  }

  /** Makes one call for each shard concerned. Each operation succeeds or fails by itself. */
  kvBatch(map: ShardMap, ops: readonly KvOp[], wish: ReadWish): Promise<KvBatch> {
    return kvBatch(this.#kvParts, map, ops, wish);
  }

  /** Names in order, from every shard that may hold pairs. Complete up to `upTo`; null = to the end. */
  kvPage(map: ShardMap, page: PageWish, wish: ReadWish): Promise<KvPage | ShardFailure> {
    return kvPage(this.#kvParts, map, page, wish);
  }

  newestPlaces(map: ShardMap, groups: readonly ShardGroup[]): ReturnType<typeof newestPlaces> {
    return newestPlaces(this.#kvParts, map, groups);
  }

  /** Namespaces or groups in order, from every shard that may hold pairs. */
  kvNames(map: ShardMap, wanted: NamesWanted): Promise<KvNames | ShardFailure> {
    return kvNames(this.#kvParts, map, wanted);
  }

  /** Totals over every shard that may hold pairs. */
  kvTotals(
    map: ShardMap,
    pairs: FoldedPairs,
    wish: ReadWish,
  ): Promise<KvTotals | ShardFailure | ReducerFailed> {
    return kvTotals(this.#kvParts, map, pairs, wish);
  }

  /** The next lines of an export. */
  async kvExport(
    group: ShardGroup,
    level: 'linearizable' | 'any',
    from: FeedCursor | null,
    pauseMs?: number,
  ): Promise<ShardLines | ShardFailure> {
    const outcome = await this.#caller.call(
      group,
      LINES_TRY_MS + READ_DEADLINE_MS,
      (member, to, header) => member.kvExport({ to, header, need: { level }, from, pauseMs }),
      { anyMember: level === 'any', isTypical: false, tryMs: LINES_TRY_MS },
    );
    return outcome.type === 'failed' ? unavailable(outcome.detail) : outcome.answer;
  }

  /**
   * Says that the fetch for which the token was given goes on, since other requests wait for it. Renewals share calls:
   * one for each of a thousand fetches would leave the shard no time for their fills. Never rejects.
   */
  async renew(map: ShardMap, key: string, token: FillToken): Promise<void> {
    const group = groupOfKey(this.newestMap(map), key);
    const open = this.#renewals.get(group.groupId);
    // A batch that is older has lost the request that was to send it.
    if (open && open.more.length < RENEWALS_MAX && this.#now() - open.openedAt < RELEASE_DEADLINE_MS) {
      open.more.push({ key, token });
      return;
    }
    const batch = { more: [], openedAt: this.#now() };
    this.#renewals.set(group.groupId, batch);
    await sleep(RENEWALS_WAIT_MS);
    if (this.#renewals.get(group.groupId) === batch) this.#renewals.delete(group.groupId);
    await this.#caller.call(group, RELEASE_DEADLINE_MS, async (member, to) => {
      await member.renew(to, key, token, false, batch.more);
      return { type: 'renewed' };
    });
  }

  /** Gives a lease back. If this fails, the lease expires. */
  async release(map: ShardMap, key: string, token: FillToken, failedPool?: string): Promise<void> {
    await this.#caller.call(
      groupOfKey(this.newestMap(map), key),
      RELEASE_DEADLINE_MS,
      async (member, to) => {
        await member.release(to, key, token, false, [], failedPool);
        return { type: 'released' };
      },
      { isAside: true },
    );
  }

  /** Tells the member that was last known as the primary. Never rejects. */
  async reserve(map: ShardMap, reservation: Reservation): Promise<void> {
    const group = groupOfKey(map, reservation.key);
    await this.#caller
      .callMember(group, this.#caller.retries.knownPrimary(group), RELEASE_DEADLINE_MS, (member) =>
        member.reserve(reservation),
      )
      .catch(() => {});
  }

  /** Connects a watcher of key-value pairs to one member. Rejects if that refuses, or does not answer. */
  watch(group: ShardGroup, member: number): Promise<WebSocket> {
    return watchSocket(this.#caller, group, member);
  }

  status(map: ShardMap): Promise<ShardStatus[]> {
    return Promise.all(map.groups.map((group) => statusOf(this.#caller, group)));
  }

  /** Empties the storage of one member. Rejects if the member does not answer. */
  forget(group: ShardGroup, member: number): Promise<void> {
    return this.#caller.callMember(group, member, FORGET_DEADLINE_MS, (stub, to) => stub.forget(to));
  }

  /** Asks in a shared call. An answer that is too large for it is requested again by a call of its own. */
  async #askOrCall<A extends Answered<CommonOutcome>>(
    group: ShardGroup,
    deadlineMs: number,
    op: CommonOp,
    alone: Attempt<A>,
    options: Omit<AskOptions<Answered<CommonOutcome>>, 'read'>,
    aloneOptions = options,
  ): Promise<CallOutcome<Answered<CommonOutcome> | A>> {
    const outcome = await this.#caller.ask(group, deadlineMs, op, options);
    if (outcome.type !== 'answered' || outcome.answer.type !== 'too-much') return outcome;
    return this.#caller.call(group, READ_DEADLINE_MS, alone, { ...aloneOptions, isAside: true });
  }
}

async function statusOf(caller: ShardCaller, group: ShardGroup): Promise<ShardStatus> {
  const { members: _, ...described } = group;
  const members = await Promise.all(
    group.members.map(async ({ name, region }, index) => {
      const asked = caller.callMember(group, index, STATUS_DEADLINE_MS, (member, to) => member.status(to));
      return { name, region, status: await asked.catch(() => null) };
    }),
  );
  return { ...described, members };
}

/** `seenT` is a time of the key's group in the caller's map, and means nothing to another group. */
function seenIn(group: ShardGroup, map: ShardMap, { key, seenT }: Pick<LookupWish, 'key' | 'seenT'>) {
  if (!seenT || map.groups[group.shard] === group) return seenT;
  return groupOfKey(map, key).groupId === group.groupId ? seenT : 0;
}

function isSplitIn(map: ShardMap, key: string, { logged }: Staged): boolean {
  if (logged.type !== 'atomic') return false;
  const shard = shardOfKey(map, key);
  return logged.writes.some((write) => shardOfKey(map, write.key) !== shard);
}

const SPLIT = { type: 'failed', maybeDone: false, detail: 'the keys have moved to several shards' } as const;

function unavailable(detail: string): ShardFailure {
  return { type: 'unavailable', detail };
}

function discardBody(answer: CommonOutcome): void {
  if (answer.type === 'decision' || answer.type === 'found') discard(answer.body);
}
