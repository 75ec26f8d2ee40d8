// One member of a shard's group: the replication core in a Durable Object. This class keeps the order of things
// (birth before identity, boot before anything else, one event at a time) and turns calls into events.
// core/replication decides about the protocol, core/cache about stored responses.

import { unfinishedRestore } from '../core/backup/restore-marker.ts';
import { free } from '../core/cache/flights/segments.ts';
import type { Offer, Testimony } from '../core/directory/witnesses.ts';
import { OnlyCopy } from '../core/purging/only-copy.ts';
import { isCrowded } from '../core/replication/primary/crowding.ts';
import { heldTotals } from '../core/replication/reads/survivor.ts';
import type { FillToken, PurgeSelector } from '../core/replication/state/commands.ts';
import { isRetired } from '../core/replication/state/gate.ts';
import { NEWEST_PROTOCOL, PROTOCOLS_UNDERSTOOD } from '../core/replication/state/messages.ts';
import { beginStep } from '../core/replication/state/step.ts';
import type { Identity } from '../core/replication/state/store.ts';
import { logEndIn, replicaStatus } from '../core/replication/status.ts';
import { RATE_COUNTER_NAMES } from '../core/site-rules/rate-counters.ts';
import { within } from '../runtime/waiting.ts';
import type {
  AwaitFillAnswer,
  AwaitFillRequest,
  BatchAnswer,
  BatchRequest,
  CountedMessage,
  EdgeHeader,
  GatheredAnswer,
  GatheredRequest,
  HandOverAnswer,
  HandOverRequest,
  KvExportAnswer,
  KvExportRequest,
  KvFoldAnswer,
  KvFoldRequest,
  KvNamesAnswer,
  KvNamesRequest,
  KvPageAnswer,
  KvPageRequest,
  KvPairsAnswer,
  KvPairsRequest,
  KvReadAnswer,
  KvReadRequest,
  Lease,
  LookupAnswer,
  LookupRequest,
  LookupsAnswer,
  LookupsRequest,
  MemberAddress,
  MemberStatus,
  PackedMessage,
  PurgedMemberRpc,
  Reservation,
  ShardReplicaRpc,
  SpendAnswer,
  SpendRequest,
  StageAnswer,
  SubmitAnswer,
  SubmitRequest,
} from './interfaces/shard-replica.ts';
import type { WitnessRpc } from './interfaces/witness.ts';
import { runBatch } from './shard-replica/batch.ts';
import { Birth, BirthRecord } from './shard-replica/birth.ts';
import { checked, checkStaged } from './shard-replica/chunk-hash.ts';
import { countPurged, countSelected } from './shard-replica/count-purged.ts';
import { CrowdingReport } from './shard-replica/crowding-report.ts';
import { FillWaiters } from './shard-replica/fill-waiters.ts';
import { runGathered } from './shard-replica/gathered.ts';
import { answerDriver } from './shard-replica/hand-over.ts';
import { foldKv } from './shard-replica/kv-aggregate.ts';
import { exportKv } from './shard-replica/kv-export.ts';
import { listNames } from './shard-replica/kv-names.ts';
import { readKv } from './shard-replica/kv-open.ts';
import { pageKv } from './shard-replica/kv-page.ts';
import { readKvPairs } from './shard-replica/kv-pairs.ts';
import { cancelBody, freeOnceSent, lookUp, lookUpEach } from './shard-replica/lookup.ts';
import { recordMemberEvent } from './shard-replica/member-event.ts';
import { MemoryShare } from './shard-replica/memory-share.ts';
import { lookUpNamed } from './shard-replica/named-chunks.ts';
import { NewestVersions } from './shard-replica/newest-versions.ts';
import { unpack } from './shard-replica/packed-message.ts';
import { PeerCalls } from './shard-replica/peer-calls.ts';
import { RateCounter } from './shard-replica/rate-counter.ts';
import { refusalOf } from './shard-replica/refusal.ts';
import {
  askPrimary,
  isForPrimary,
  type Readiness,
  type Ready,
  Relay,
  type Told,
  withoutRelay,
} from './shard-replica/relay.ts';
import { Reservations } from './shard-replica/reservations.ts';
import { type ReplicaSurroundings, RunningReplica } from './shard-replica/run-effects.ts';
import { Settler } from './shard-replica/settler.ts';
import { submitAll } from './shard-replica/submit.ts';
import { Watchers } from './shard-replica/watchers.ts';
import { testify } from './shard-replica/witness.ts';
import { countedSql, WorkCount } from './shard-replica/work-count.ts';
import { directoryOf, recordEvents } from './shared/other-objects.ts';
import { ResumableObject } from './shared/resumable-object.ts';
import { MigratingStorage } from './storage/row-migration.ts';
import { createTables } from './storage/schema.ts';
import { SqliteStore } from './storage/sqlite-store.ts';

interface ShardReplicaEnv {
  readonly DIRECTORY: DurableObjectNamespace;
  readonly SHARD_REPLICA: DurableObjectNamespace;
  readonly TELEMETRY: DurableObjectNamespace;
}

/** How long a call waits for the object's birth. */
const BIRTH_WAIT_MS = 1_000;
/** How long a failed member waits for its event to be recorded. */
const REPORT_WAIT_MS = 1_000;
/** Pause after an alarm that failed. */
const ALARM_RETRY_MS = 30_000;

export class ShardReplica
  extends ResumableObject<ShardReplicaEnv>
  implements ShardReplicaRpc, PurgedMemberRpc, WitnessRpc
{
  // `#open` sets the fields without a value. `#booted` calls it, and comes before every use of them.
  #store!: SqliteStore;
  #storage!: MigratingStorage;
  #birthRecord!: BirthRecord;
  #birth!: Birth;
  readonly #heard = new NewestVersions(() => directoryOf(this.env).newest());
  readonly #work = new WorkCount();
  readonly #fillWaiters = new FillWaiters();
  readonly #crowding = new CrowdingReport(async (groupId) => directoryOf(this.env).reportCrowded(groupId));
  readonly #reservations = new Reservations();
  #memory!: MemoryShare;
  #onlyCopy!: OnlyCopy;
  #watchers!: Watchers;
  #rates: RateCounter | null = null;
  /** It counts rate limits, and has no tables of a member and no share of the members' memory. */
  readonly #isCounter: boolean;
  #isOpen = false;
  readonly #relay = new Relay({
    ready: (to, header) => this.#ready(to, header),
    answer: (answer) => this.#answer(answer),
  });
  readonly #settler = new Settler({
    namespace: this.env.SHARD_REPLICA,
    shardMap: () => directoryOf(this.env).shardMap(),
    record: (event) => recordEvents(this.env, [event]),
  });
  #isForgotten = false;
  #running: (Ready & { readonly peers: PeerCalls }) | null = null;

  constructor(ctx: DurableObjectState, unconfined: ShardReplicaEnv) {
    super(ctx, unconfined, 'ShardReplica');
    const { env } = this;
    this.#isCounter = RATE_COUNTER_NAMES.some((name) => env.SHARD_REPLICA.idFromName(name).equals(ctx.id));
    try {
      this.#counter();
      if (!this.#isCounter) this.#open();
    } catch {
      // `forget` must work on a storage that cannot be opened. Every other call tries again, and throws the error.
    }
  }

  #open(): void {
    if (this.#isOpen) return;
    const { ctx, env } = this;
    const sql = countedSql(ctx.storage.sql, this.#work);
    createTables(sql);
    this.#store = new SqliteStore(sql);
    this.#storage = new MigratingStorage(ctx.storage, sql);
    this.#onlyCopy = new OnlyCopy(this.#store);
    this.#birthRecord = new BirthRecord(ctx.storage.sql);
    this.#birth = new Birth(this.#birthRecord, this.#store, {
      now: () => Date.now(),
      directory: () => directoryOf(env),
      isNamed: (name) => env.SHARD_REPLICA.idFromName(name).equals(ctx.id),
      transaction: (body) => ctx.storage.transactionSync(body),
    });
    this.#memory = new MemoryShare(this.#store);
    this.#watchers = new Watchers(ctx, this.#store);
    this.#isOpen = true;
  }

  async deliver(to: MemberAddress, sent: PackedMessage): Promise<CountedMessage | null> {
    const message = unpack(sent);
    const ready = this.#booted() ?? (await this.#bear(to));
    if (ready.type !== 'ready')
      throw new Error(`Cannot accept a message: this replica is not ready (${ready.type})`);
    const { body } = message;
    const answer = ready.replica.receive(body.type === 'chunk' ? await checked(message) : message);
    if (body.type === 'chunk') free(body.bytes);
    return answer && this.#work.tellWith(answer);
  }

  submit(request: SubmitRequest): Promise<SubmitAnswer> {
    return this.#relay.whole('submit', request, async (replica) => {
      const { requests, counts } = request;
      const matched = counts ? await countPurged(replica.state, this.#store, requests) : null;
      const done = await submitAll(replica, requests);
      return done.type === 'results' ? { ...done, matched, t: this.#onlyCopy.timeOf(done.bookmark) } : done;
    });
  }

  async lookup(request: LookupRequest): Promise<LookupAnswer> {
    const { named } = request;
    const serve = (replica: RunningReplica) =>
      named === undefined
        ? lookUp(replica, this.#store, request, Date.now())
        : lookUpNamed(replica, this.#store, request, named, Date.now());
    const answer = await this.#relay.whole('lookup', request, serve, cancelBody);
    freeOnceSent([answer]);
    return answer;
  }

  async lookups(request: LookupsRequest): Promise<LookupsAnswer> {
    const answer = await this.#relay.each(
      'looked-up',
      request,
      request.queries,
      (replica) => lookUpEach(replica, this.#store, request.queries, Date.now()),
      (primary, addressed, queries) => primary.lookups({ ...addressed, queries }),
    );
    if (answer.type === 'looked-up') freeOnceSent(answer.outcomes);
    return answer;
  }

  async awaitFill(request: AwaitFillRequest): Promise<AwaitFillAnswer> {
    const ready = await this.#ready(request.to, request.header);
    if (ready.type !== 'ready') return this.#answer(ready);
    return this.#answer(await this.#fillWaiters.answer(ready.replica, this.#store, request));
  }

  kvRead(request: KvReadRequest): Promise<KvReadAnswer> {
    return this.#relay.whole('kvRead', request, (own) => readKv(own, this.#readChunk, request), cancelBody);
  }

  gathered(request: GatheredRequest): Promise<GatheredAnswer> {
    return this.#relay.each(
      'gathered',
      request,
      request.ops,
      (replica) =>
        this.#reservations.after(request.ops, () => runGathered(replica, this.#readChunk, request.ops)),
      (primary, addressed, ops) => primary.gathered({ ...addressed, ops }),
    );
  }

  kvBatch(request: BatchRequest): Promise<BatchAnswer> {
    return this.#relay.whole('kvBatch', request, (replica) =>
      this.#reservations.after(request.ops, () => runBatch(replica, this.#readChunk, request)),
    );
  }

  async reserve(reservation: Reservation): Promise<void> {
    this.#reservations.set(reservation);
  }

  kvPairs(request: KvPairsRequest): Promise<KvPairsAnswer> {
    return this.#relay.whole('kvPairs', request, (replica) => readKvPairs(replica, this.#store, request));
  }

  kvNames(request: KvNamesRequest): Promise<KvNamesAnswer> {
    return this.#relay.whole('kvNames', request, (replica) => listNames(replica, this.#store, request));
  }

  kvPage(request: KvPageRequest): Promise<KvPageAnswer> {
    return this.#relay.whole('kvPage', request, (replica) => pageKv(replica, request));
  }

  kvFold(request: KvFoldRequest): Promise<KvFoldAnswer> {
    return this.#relay.whole('kvFold', request, (replica) => foldKv(replica, this.#readChunk, request));
  }

  kvExport(request: KvExportRequest): Promise<KvExportAnswer> {
    return this.#relay.whole('kvExport', request, (replica) => exportKv(replica, this.#store, request));
  }

  handOver(request: HandOverRequest): Promise<HandOverAnswer> {
    return this.#relay.whole('handOver', request, (replica) => answerDriver(replica, request.request));
  }

  async stage(to: MemberAddress, header: EdgeHeader, hash: string, bytes: Uint8Array): Promise<StageAnswer> {
    const ready = await this.#ready(to, header);
    if (ready.type !== 'ready') return ready;
    await checkStaged(bytes, hash);
    const ask = await ready.replica.ask({ type: 'stage', hash, bytes });
    if (ask.type === 'answered' && ask.answer.type === 'staged') {
      free(bytes); // It is written, and the calls to the backups have copied it.
      return ask.answer;
    }
    const own = refusalOf(ask);
    if (!header.relay || !isForPrimary(own)) return own;
    const passed = withoutRelay(header);
    return (
      (await askPrimary(ready, (primary, address) => primary.stage(address, passed, hash, bytes))) ?? own
    );
  }

  async renew(
    to: MemberAddress,
    key: string,
    token: FillToken,
    isRelayed = false,
    more: readonly Lease[] = [],
  ): Promise<void> {
    await this.#tellOfLeases('renew', to, [{ key, token }, ...more], isRelayed);
  }

  async release(
    to: MemberAddress,
    key: string,
    token: FillToken,
    isRelayed = false,
    more: readonly Lease[] = [],
    failedPool?: string,
  ): Promise<void> {
    await this.#tellOfLeases('release', to, [{ key, token }, ...more], isRelayed, failedPool);
  }

  /** If this member is not the primary, the request is passed on to it. */
  async #tellOfLeases(
    type: 'renew' | 'release',
    to: MemberAddress,
    leases: readonly [Lease, ...Lease[]],
    isRelayed: boolean,
    failedPool?: string,
  ): Promise<void> {
    const ready = this.#booted() ?? (await this.#bear(to));
    if (ready.type !== 'ready') return;
    const [ask] = await ready.replica.askAll(
      leases.map(({ key, token }) => ({ type, key, token, failedPool })),
    );
    if (isRelayed || ask?.type !== 'answered' || !isForPrimary(ask.answer)) return;
    const [{ key, token }, ...more] = leases;
    await askPrimary(ready, async (primary, address) => ({
      done: await (type === 'renew'
        ? primary.renew(address, key, token, true, more)
        : primary.release(address, key, token, true, more, failedPool)),
    }));
  }

  async status(to: MemberAddress): Promise<MemberStatus> {
    const ready = this.#booted() ?? (await this.#bear(to));
    const { member } = to;
    const protocol = NEWEST_PROTOCOL;
    if (ready.type !== 'ready') {
      const empty = { view: 0, op: 0, commit: 0, applied: 0, entries: 0, bytes: 0 };
      return { member, groupId: null, role: 'backup', state: 'unborn', ...empty, protocol };
    }
    const { groupId, view, role, state, op, commit, applied, isMajorityLost } = replicaStatus(
      ready.replica.state,
    );
    const totals = heldTotals(beginStep(ready.replica.state, this.#store, Date.now()));
    const status = {
      member,
      groupId,
      view,
      role,
      state,
      op,
      commit,
      applied,
      ...totals,
      ...logEndIn(ready.replica.state),
      pairBytes: ready.replica.state.head.kvBytes,
      isCrowded: isCrowded(ready.replica.state),
      isMajorityLost,
      protocol,
    };
    const restore =
      role === 'primary' && state === 'normal' && unfinishedRestore(ready.replica.state, this.#store);
    return restore ? { ...status, restore } : status;
  }

  async covered(to: MemberAddress, selectors: readonly PurgeSelector[]): Promise<number | null> {
    const ready = this.#booted() ?? (await this.#bear(to));
    return ready.type === 'ready' ? countSelected(ready.replica.state, this.#store, selectors) : null;
  }

  spend(request: SpendRequest): Promise<SpendAnswer> {
    return this.#counter().spend(request);
  }

  #counter(): RateCounter {
    const { storage } = this.ctx;
    this.#rates ??= new RateCounter(storage.sql, this.#isCounter ? storage : null);
    return this.#rates;
  }

  async witness(offer: Offer): Promise<Testimony> {
    return testify(this.ctx.storage, offer);
  }

  async forget({ name }: MemberAddress): Promise<void> {
    if (!this.env.SHARD_REPLICA.idFromName(name).equals(this.ctx.id)) {
      throw new Error(`Cannot forget as "${name}": that is another object's name`);
    }
    this.#isForgotten = true;
    await this.ctx.storage.deleteAll();
    // An abort loses what is not durable yet.
    await this.ctx.storage.sync();
    // Runs after the answer has left. Until then every write by the object in memory fails.
    setTimeout(() => this.ctx.abort('This storage was declared lost, and is empty'), 0);
  }

  override async alarm(): Promise<void> {
    try {
      if (this.#isCounter) return await this.#counter().alarm();
      this.#open();
      this.#storage.resume();
      const replica = this.#booted()?.replica;
      replica?.alarm();
      if (replica) await this.#settler.settle(replica, this.#store);
    } catch (error) {
      console.error(`The alarm handler failed: ${String(error)}`);
      await this.ctx.storage.setAlarm(Date.now() + ALARM_RETRY_MS);
    }
  }

  override async fetch(request: Request): Promise<Response> {
    const to = new URL(request.url).searchParams.get('to');
    if (to === null || request.headers.get('upgrade') !== 'websocket') {
      return new Response('Only watchers of key-value data connect here', { status: 426 });
    }
    const ready = this.#booted() ?? (await this.#bear(JSON.parse(to)));
    if (ready.type !== 'ready') return new Response('This replica is not ready', { status: 503 });
    if (isRetired({ state: ready.replica.state, store: this.#store }))
      return new Response('This shard has been replaced', { status: 503 });
    const response = this.#watchers.accept();
    if (response.status === 101) ready.replica.hasWatchers();
    return response;
  }

  override async webSocketMessage(socket: WebSocket, message: string | ArrayBuffer): Promise<void> {
    const ready = this.#booted();
    // The watcher connects again, and finds out what has become of the member.
    if (ready === null) socket.close(1012, 'This replica is not ready');
    else this.#watchers.ask(socket, String(message), ready.replica.state);
  }

  override webSocketClose(socket: WebSocket): void {
    if (this.#isOpen) this.#watchers.forget(socket);
    socket.close();
  }

  readonly #readChunk = (hash: string): Uint8Array | undefined => this.#store.chunk(hash);

  async #ready(to: MemberAddress, header: EdgeHeader): Promise<Readiness> {
    if (!PROTOCOLS_UNDERSTOOD.has(header.protocol)) return { type: 'unknown-protocol' };
    this.#heard.hear(header, Date.now());
    const calls = this.#running?.peers.tooDeep.take(Date.now()) ?? 0;
    if (calls > 0) this.#tell('calls-too-deep', to.name, { shard: to.shard, member: to.member, calls });
    const ready = this.#booted() ?? (await this.#bear(to));
    if (ready.type === 'ready' && this.#onlyCopy.lacks(to.newestPurge)) {
      this.#tell('member-rolled-back', to.name, { shard: to.shard, member: to.member });
      await this.forget(to);
      return { type: 'not-ready', reason: 'majority-lost' };
    }
    if (ready.type === 'ready' && header.cacheBytesMax !== undefined) {
      ready.replica.hearCacheSize(header.cacheBytesMax, header.configVersion);
    }
    if (ready.type === 'ready' && typeof header.suspects === 'number') {
      ready.replica.suspect(header.suspects);
    }
    if (ready.type === 'ready' && header.staleness !== undefined) ready.replica.hearBound(header.staleness);
    return ready;
  }

  /** null before the birth. */
  #booted(): Ready | null {
    if (this.#running !== null) return this.#running;
    this.#open();
    const members = this.#birthRecord.members();
    const head = members === null ? null : this.#store.head();
    if (members === null || head === null) return null;
    const peers = new PeerCalls(this.env.SHARD_REPLICA, head.identity.shard, members, this.#work);
    this.#storage.resume();
    const replica = new RunningReplica(this.#store, {
      now: () => Date.now(),
      nonce: crypto.randomUUID(),
      isWatched: this.#watchers.isWatched,
      stepped: (state) => {
        this.#watchers.look(state);
        this.#fillWaiters.look(state);
        this.#crowding.look(state);
      },
      storage: this.#storage,
      deliver: async (message) => checked(await peers.deliver(message)),
      tell: this.#tell,
      lose: () => this.#lose(),
      fail: (error) => this.#fail(head.identity, String(error)),
    });
    this.#running = { type: 'ready', replica, peers };
    this.#memory.holds(replica);
    return this.#running;
  }

  async #bear(to: MemberAddress): Promise<Readiness> {
    const outcome = await within(this.#birth.attempt(to), BIRTH_WAIT_MS);
    const isFirst = this.#running === null;
    const booted = outcome?.type === 'born' ? this.#booted() : null;
    if (isFirst && outcome?.type === 'born' && outcome.incarnation > 1) {
      const { shard, member, name } = to;
      this.#tell('member-lost', name, { shard, member, incarnation: outcome.incarnation });
    }
    return booted ?? { type: 'not-ready', reason: outcome?.type === 'moved' ? 'moved' : 'unborn' };
  }

  readonly #tell: ReplicaSurroundings['tell'] = (type, subject, detail) =>
    this.ctx.waitUntil(
      recordMemberEvent(this.env, this.#running?.replica.state.identity.groupId, {
        at: Date.now(),
        type,
        subject,
        detail: { ...detail },
      }),
    );

  /**
   * The stored data stays: a member that waits for readmission may start with it. An abort loses what is not durable
   * yet, and the replica says nothing more meanwhile.
   */
  #lose(): void {
    this.ctx.storage.transactionSync(() => this.#birthRecord.renew());
    const abort = (): void => this.ctx.abort("This replica's storage was replaced: it must be readmitted");
    this.ctx.storage.sync().then(abort, abort);
  }

  /** The abort would end the report, so it comes after it. No other event reaches the object meanwhile. */
  #fail({ shard, memberId: member, groupId: group }: Identity, cause: string): void {
    if (this.#isForgotten) return;
    console.error(`Replica ${member} of shard ${shard} failed and is restarting: ${cause}`);
    const subject = `shard-${shard}/member-${member}`;
    const event = {
      at: Date.now(),
      type: 'member-failed',
      subject,
      detail: { shard, member, group, cause },
    } as const;
    void this.ctx.blockConcurrencyWhile(async () => {
      await within(recordEvents(this.env, [event]), REPORT_WAIT_MS);
      this.ctx.abort(`A replica must restart: ${cause}`);
    });
  }

  #answer<A extends object>(answer: A): Told<A> {
    const state = this.#running?.replica.state;
    return {
      ...answer,
      header: this.#heard.current(Date.now()),
      work: this.#work.take(),
      groupId: state?.identity.groupId ?? '',
      view: state?.view ?? 0,
    };
  }
}
