// One member of a shard's group: the replication core in a Durable Object. This class keeps the order of things
// (birth before identity, boot before anything else, one event at a time) and turns calls into events.
// core/replication decides about the protocol, core/cache about stored responses.
import { free } from '../core/cache/segments.ts';
import { OnlyCopy } from '../core/purging/only-copy.ts';
import { relayTarget } from '../core/replication/backup/relay.ts';
import type { ClientRequest } from '../core/replication/state/client-requests.ts';
import type { FillToken } from '../core/replication/state/commands.ts';
import { PROTOCOLS_UNDERSTOOD } from '../core/replication/state/messages.ts';
import type {
  BatchAnswer,
  BatchRequest,
  CountedMessage,
  EdgeHeader,
  GatheredAnswer,
  GatheredRequest,
  KvFoldAnswer,
  KvFoldRequest,
  KvPageAnswer,
  KvPageRequest,
  KvReadAnswer,
  KvReadRequest,
  LookupAnswer,
  LookupRequest,
  LookupsAnswer,
  LookupsRequest,
  MemberAddress,
  MemberRefusal,
  MemberStatus,
  MemberWork,
  PackedMessage,
  ShardReplicaRpc,
  StageAnswer,
  SubmitAnswer,
  SubmitRequest,
} from './interfaces/shard-replica.ts';
import { runBatch } from './shard-replica/batch.ts';
import { Birth } from './shard-replica/birth.ts';
import { BirthRecord } from './shard-replica/birth-record.ts';
import { checked, checkStaged } from './shard-replica/chunk-hash.ts';
import { countPurged } from './shard-replica/count-purged.ts';
import { runGathered } from './shard-replica/gathered.ts';
import { foldKv } from './shard-replica/kv-aggregate.ts';
import { readKv } from './shard-replica/kv-open.ts';
import { pageKv } from './shard-replica/kv-page.ts';
import { cancelBody, lookUp, lookUpEach } from './shard-replica/lookup.ts';
import { statusOf, unbornStatus } from './shard-replica/member-status.ts';
import { MemoryShare } from './shard-replica/memory-share.ts';
import { NewestVersions } from './shard-replica/newest-versions.ts';
import { unpack } from './shard-replica/packed-message.ts';
import { PeerCalls } from './shard-replica/peer-calls.ts';
import { refusalOf } from './shard-replica/refusal.ts';
import {
  type CallMember,
  isForPrimary,
  isOfThisMember,
  relay,
  relayRefused,
  withoutRelay,
} from './shard-replica/relay.ts';
import { type ReplicaSurroundings, RunningReplica } from './shard-replica/run-effects.ts';
import { submitAll } from './shard-replica/submit.ts';
import { type Watched, WatchedMember } from './shard-replica/watched-member.ts';
import { Watchers } from './shard-replica/watchers.ts';
import { countedSql, WorkCount } from './shard-replica/work-count.ts';
import { directoryOf, recordEvents } from './shared/other-objects.ts';
import { within } from './shared/within.ts';
import { createTables } from './storage/schema.ts';
import { SqliteStore } from './storage/sqlite-store.ts';

interface ShardReplicaEnv {
  readonly DIRECTORY: DurableObjectNamespace;
  readonly SHARD_REPLICA: DurableObjectNamespace;
  readonly TELEMETRY: DurableObjectNamespace;
}

/** How long a call waits for the object's birth. */
const BIRTH_WAIT_MS = 1_000;
/** Pause after an alarm that failed. */
const ALARM_RETRY_MS = 30_000;

type Readiness =
  | { readonly type: 'ready'; readonly replica: RunningReplica }
  | Extract<MemberRefusal, { type: 'not-ready' | 'unknown-protocol' }>;

/** An answer with the fields that every answer has. */
type Told<A> = A & { header: EdgeHeader; work: MemberWork; groupId: string; view: number };

type AnswerTo<Name extends keyof ShardReplicaRpc> = Awaited<ReturnType<ShardReplicaRpc[Name]>>;

export class ShardReplica extends WatchedMember<ShardReplicaEnv> implements ShardReplicaRpc {
  readonly #store: SqliteStore;
  readonly #birthRecord: BirthRecord;
  readonly #birth: Birth;
  readonly #heard = new NewestVersions(() => directoryOf(this.env).newest());
  readonly #work = new WorkCount();
  readonly #memory: MemoryShare;
  #replica: RunningReplica | null = null;
  #peers: PeerCalls | null = null;
  readonly #onlyCopy: OnlyCopy;
  protected readonly watched: Watched;

  constructor(ctx: DurableObjectState, env: ShardReplicaEnv) {
    super(ctx, env);
    const sql = countedSql(ctx.storage.sql, this.#work);
    createTables(sql);
    this.#store = new SqliteStore(sql);
    this.#onlyCopy = new OnlyCopy(this.#store);
    this.#birthRecord = new BirthRecord(ctx.storage.sql);
    this.#birth = new Birth(this.#birthRecord, this.#store, {
      now: () => Date.now(),
      directory: () => directoryOf(env),
      isNamed: (name) => env.SHARD_REPLICA.idFromName(name).equals(ctx.id),
      transaction: (body) => ctx.storage.transactionSync(body),
    });
    this.#memory = new MemoryShare(this.#store);
    this.watched = {
      watchers: new Watchers(ctx, this.#store),
      store: this.#store,
      replica: async (to) => {
        const ready = this.#booted() ?? (to === undefined ? null : await this.#bear(to));
        return ready?.type === 'ready' ? ready.replica : null;
      },
    };
  }

  async deliver(to: MemberAddress, sent: PackedMessage): Promise<CountedMessage | null> {
    const message = unpack(sent);
    const ready = this.#booted() ?? (await this.#bear(to));
    if (ready.type !== 'ready')
      throw new Error(`Cannot take a message: this member is not ready (${ready.type})`);
    const { body } = message;
    const answer = ready.replica.receive(body.type === 'chunk' ? await checked(message) : message);
    if (body.type === 'chunk') free(body.bytes);
    return answer && this.#work.tellWith(answer);
  }

  async submit(request: SubmitRequest): Promise<SubmitAnswer> {
    const { requests } = request;
    const ready = await this.#ready(request.to, request.header);
    if (ready.type !== 'ready') return this.#answer(ready);
    const matched = request.counts ? await countPurged(ready.replica.state, this.#store, requests) : null;
    const done = await submitAll(ready.replica, requests);
    const own =
      done.type === 'results' ? { ...done, matched, t: this.#onlyCopy.timeOf(done.bookmark) } : done;
    return this.#orRelayed(ready.replica, own, request.header, (primary, to, header) =>
      primary.submit({ ...request, to, header }),
    );
  }

  lookup(request: LookupRequest): Promise<LookupAnswer> {
    return this.#served(
      'lookup',
      request,
      (replica) => lookUp(replica, this.#store, request, Date.now()),
      cancelBody,
    );
  }

  async lookups({ to, header, queries }: LookupsRequest): Promise<LookupsAnswer> {
    const ready = await this.#ready(to, header);
    if (ready.type !== 'ready') return this.#answer(ready);
    const own = await lookUpEach(ready.replica, this.#store, queries, Date.now());
    const outcomes = await relayRefused(
      this.#callMember,
      ready.replica.state,
      own,
      header,
      async (primary, handed, which) => {
        const refused = queries.filter((_, i) => which.has(i));
        const answer = await primary.lookups({ ...handed, queries: refused });
        return answer.type === 'looked-up' ? answer.outcomes : refused.map(() => answer);
      },
    );
    return this.#answer({ type: 'looked-up', outcomes });
  }

  kvRead(request: KvReadRequest): Promise<KvReadAnswer> {
    return this.#served('kvRead', request, (own) => readKv(own, this.#readChunk, request), cancelBody);
  }

  async gathered(request: GatheredRequest): Promise<GatheredAnswer> {
    const ready = await this.#ready(request.to, request.header);
    if (ready.type !== 'ready') return this.#answer(ready);
    const { header, ops } = request;
    const own = await runGathered(ready.replica, this.#readChunk, ops);
    const outcomes = await relayRefused(
      this.#callMember,
      ready.replica.state,
      own,
      header,
      async (primary, handed, which) => {
        const refused = ops.filter((_, i) => which.has(i));
        const answer = await primary.gathered({ ...handed, ops: refused });
        return answer.type === 'gathered' ? answer.outcomes : refused.map(() => answer);
      },
    );
    return this.#answer({ type: 'gathered', outcomes });
  }

  kvBatch(request: BatchRequest): Promise<BatchAnswer> {
    return this.#served('kvBatch', request, (replica) => runBatch(replica, this.#readChunk, request));
  }

  kvPage(request: KvPageRequest): Promise<KvPageAnswer> {
    return this.#served('kvPage', request, (replica) => pageKv(replica, request));
  }

  kvFold(request: KvFoldRequest): Promise<KvFoldAnswer> {
    return this.#served('kvFold', request, (replica) => foldKv(replica, this.#readChunk, request));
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
    const primary = header.relay && isForPrimary(own) ? relayTarget(ready.replica.state, Date.now()) : null;
    if (primary === null) return own;
    const relayed = withoutRelay(header);
    return relay(this.#callMember, primary, (member, address) => member.stage(address, relayed, hash, bytes));
  }

  async renew(to: MemberAddress, key: string, token: FillToken, isRelayed = false): Promise<void> {
    await this.#tellOfLease(to, { type: 'renew', key, token }, isRelayed);
  }

  async release(to: MemberAddress, key: string, token: FillToken, isRelayed = false): Promise<void> {
    await this.#tellOfLease(to, { type: 'release', key, token }, isRelayed);
  }

  /** If this member is not the primary, the request is passed on to it. */
  async #tellOfLease(
    to: MemberAddress,
    request: Extract<ClientRequest, { type: 'renew' | 'release' }>,
    isRelayed: boolean,
  ): Promise<void> {
    const ready = this.#booted() ?? (await this.#bear(to));
    if (ready.type !== 'ready') return;
    const ask = await ready.replica.ask(request);
    const isElsewhere = ask.type === 'answered' && isForPrimary(ask.answer);
    const primary = isElsewhere && !isRelayed ? relayTarget(ready.replica.state, Date.now()) : null;
    if (primary === null) return;
    const { type, key, token } = request;
    await relay(this.#callMember, primary, async (member, address) => ({
      done: await member[type](address, key, token, true),
    }));
  }

  async status(to: MemberAddress): Promise<MemberStatus> {
    const ready = this.#booted() ?? (await this.#bear(to));
    return ready.type === 'ready' ? statusOf(to.member, ready.replica.state) : unbornStatus(to.member);
  }

  async forget({ name }: MemberAddress): Promise<void> {
    if (!this.env.SHARD_REPLICA.idFromName(name).equals(this.ctx.id)) {
      throw new Error(`Cannot forget as "${name}": that is another object's name`);
    }
    await this.ctx.storage.deleteAll();
    // An abort loses what is not durable yet.
    await this.ctx.storage.sync();
    // Runs after the answer has left. Until then every write by the object in memory fails.
    setTimeout(() => this.ctx.abort('This storage was declared lost, and is empty'), 0);
  }

  override async alarm(): Promise<void> {
    try {
      const ready = this.#booted();
      if (ready?.type === 'ready') ready.replica.alarm();
    } catch (error) {
      console.error(`Cannot do what the alarm was set for: ${String(error)}`);
      await this.ctx.storage.setAlarm(Date.now() + ALARM_RETRY_MS);
    }
  }

  readonly #callMember: CallMember = (member, call) => {
    if (this.#peers === null) return Promise.reject(new Error('Cannot call a member before the birth'));
    return this.#peers.call(member, call);
  };

  /** Answers a call as a whole: this member does, or the primary if it must. */
  async #served<
    Name extends 'lookup' | 'kvRead' | 'kvBatch' | 'kvPage' | 'kvFold',
    Own extends { readonly type: string },
  >(
    name: Name,
    request: Parameters<ShardReplicaRpc[Name]>[0],
    serve: (replica: RunningReplica) => Promise<Own>,
    discard?: (late: AnswerTo<Name>) => void,
  ): Promise<AnswerTo<Name> | Told<Own> | Told<MemberRefusal>> {
    const ready = await this.#ready(request.to, request.header);
    if (ready.type !== 'ready') return this.#answer(ready);
    const own = await serve(ready.replica);
    const pass = (primary: ShardReplicaRpc, to: MemberAddress, header: EdgeHeader) => {
      const calls = primary as unknown as Record<Name, (handed: object) => Promise<AnswerTo<Name>>>;
      return calls[name]({ ...request, to, header });
    };
    return this.#orRelayed(ready.replica, own, request.header, pass, discard);
  }

  /** This member's answer, or the primary's if the request needs that and the caller cannot reach it. */
  async #orRelayed<Own extends { readonly type: string }, A extends object>(
    replica: RunningReplica,
    own: Own,
    header: EdgeHeader,
    call: (primary: ShardReplicaRpc, to: MemberAddress, header: EdgeHeader) => Promise<A>,
    discard?: (late: A) => void,
  ): Promise<A | Told<Own> | Told<MemberRefusal>> {
    const primary = header.relay && isForPrimary(own) ? relayTarget(replica.state, Date.now()) : null;
    if (primary === null) return this.#answer(own);
    const handed = withoutRelay(header);
    const answer = await relay(this.#callMember, primary, (member, to) => call(member, to, handed), discard);
    return isOfThisMember(answer) ? this.#answer(answer) : answer;
  }

  readonly #readChunk = (hash: string): Uint8Array | undefined => this.#store.chunk(hash);

  async #ready(to: MemberAddress, header: EdgeHeader): Promise<Readiness> {
    if (!PROTOCOLS_UNDERSTOOD.has(header.protocol)) return { type: 'unknown-protocol' };
    this.#heard.hear(header, Date.now());
    const calls = this.#peers?.tooDeep.take(Date.now()) ?? 0;
    if (calls > 0) this.#tell('calls-too-deep', to.name, { shard: to.shard, member: to.member, calls });
    const ready = this.#booted() ?? (await this.#bear(to));
    if (ready.type === 'ready' && this.#onlyCopy.lacks(to.newestPurge)) {
      this.#tell('member-rolled-back', to.name, { shard: to.shard, member: to.member });
      await this.forget(to);
      return { type: 'not-ready', reason: 'majority-lost' };
    }
    if (ready.type === 'ready' && typeof header.suspects === 'number') {
      ready.replica.suspect(header.suspects);
    }
    if (ready.type === 'ready' && header.staleness !== undefined) ready.replica.hearBound(header.staleness);
    return ready;
  }

  #booted(): Readiness | null {
    if (this.#replica === null) {
      const members = this.#birthRecord.members();
      const head = members === null ? null : this.#store.head();
      if (members === null || head === null) return null;
      const peers = new PeerCalls(this.env.SHARD_REPLICA, head.identity.shard, members, this.#work);
      this.#peers = peers;
      this.#replica = new RunningReplica(this.#store, {
        now: () => Date.now(),
        nonce: crypto.randomUUID(),
        isWatched: this.watched.watchers.isWatched,
        stepped: (state) => this.watched.watchers.look(state),
        storage: this.ctx.storage,
        deliver: async (message) => checked(await peers.deliver(message)),
        tell: this.#tell,
        lose: () => this.#lose(),
        fail: (error) => this.ctx.abort(`A replica must start again: ${String(error)}`),
      });
      this.#memory.holds(this.#replica);
    }
    return { type: 'ready', replica: this.#replica };
  }

  async #bear(to: MemberAddress): Promise<Readiness> {
    const outcome = await within(this.#birth.attempt(to), BIRTH_WAIT_MS);
    const isFirst = this.#replica === null;
    const booted = outcome?.type === 'born' ? this.#booted() : null;
    if (isFirst && outcome?.type === 'born' && outcome.incarnation > 1) {
      const { shard, member, name } = to;
      this.#tell('member-lost', name, { shard, member, incarnation: outcome.incarnation });
    }
    return booted ?? { type: 'not-ready', reason: 'unborn' };
  }

  readonly #tell: ReplicaSurroundings['tell'] = (type, subject, detail) =>
    this.ctx.waitUntil(recordEvents(this.env, [{ at: Date.now(), type, subject, detail: { ...detail } }]));

  /**
   * The stored data stays: a member that waits for readmission may start with it. An abort loses what is not durable
   * yet, and the replica says nothing more meanwhile.
   */
  #lose(): void {
    this.ctx.storage.transactionSync(() => this.#birthRecord.renew());
    const abort = (): void =>
      this.ctx.abort('This storage is not the one that its member votes with: it must be readmitted');
    this.ctx.storage.sync().then(abort, abort);
  }

  #answer<A extends object>(answer: A): Told<A> {
    const state = this.#replica?.state;
    return {
      ...answer,
      header: this.#heard.current(Date.now()),
      work: this.#work.take(),
      groupId: state?.identity.groupId ?? '',
      view: state?.view ?? 0,
    };
  }
}
