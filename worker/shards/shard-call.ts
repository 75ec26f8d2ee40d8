// Calls a shard's group for one request: the primary or the nearest member first, then the member that an answer names,
// with the same content until the deadline. Each try makes a stub of its own, since a stub is dead after an exception
// and belongs to the request that made it. Gathered operations share the stub of the request that leads.
import { hostRegionOf } from '../../core/config/schema/regions.ts';
import { regionDistanceKm } from '../../core/load-balancing/selection/region-distance.ts';
import { NO_RUNTIME_RETRIES } from '../../core/overload/backoff.ts';
import { type Patience, SILENCE_MAX_MS } from '../../core/overload/call-gate.ts';
import { primaryOf } from '../../core/replication/state/quorum.ts';
import {
  afterFailure,
  asksRelay,
  beginCall,
  betterHint,
  type FailedTry,
  type GroupCall,
  isFailure,
  isMoved,
  type PrimaryHint,
  thrown,
  unanswered,
} from '../../core/sharding/group-call.ts';
import { NearestMember } from '../../core/sharding/nearest-member.ts';
import { Relays } from '../../core/sharding/relays.ts';
import { firstTarget } from '../../core/sharding/rerouting.ts';
import type { ShardGroup } from '../../durable-objects/interfaces/directory.ts';
import type {
  EdgeHeader,
  MemberAddress,
  MemberRefusal,
  MemberWork,
  ShardReplicaRpc,
} from '../../durable-objects/interfaces/shard-replica.ts';
import { RecentTexts } from '../../runtime/recent-texts.ts';
import { sleep, within } from '../../runtime/waiting.ts';
import { Gatherer, type GatherParts } from './gather.ts';
import { type CommonOp, type CommonOutcome, callGathered, kindOf } from './gathered-call.ts';
import { LateAnswers } from './late-answers.ts';
import { type Admission, type CallFailed, type GateParts, type Lane, ShardGates } from './shard-gates.ts';
import { waitPatiently } from './wait-patiently.ts';

export type ShardFailure = {
  readonly detail: string;
  /** The keys of an atomic write no longer lie in one shard. */
  readonly isSplit?: boolean | undefined;
} /** Nothing was done, or the shard was not asked. `isShed`: it is overloaded. */ & (
  | { readonly type: 'unavailable'; readonly isShed?: boolean | undefined }
  /** A write may or may not have happened. */
  | { readonly type: 'outcome-unknown' }
);

/** What calls need of the replicas' Durable Object namespace. */
export interface ReplicaNamespace {
  idFromName(name: string): object;
  get(id: object, options: object): unknown;
}

export interface ShardCallParts extends GatherParts, GateParts {
  readonly namespace: ReplicaNamespace;
  header(): EdgeHeader;
  /** Gets the header of each answer. */
  heard(header: EdgeHeader, askedAt: number): void;
  /** Called once for each operation, however many calls it takes. */
  operation?(): void;
  /** Called for each call to an object, and for the work that an answer reports. */
  worked?(work: MemberWork): void;
}

/** One try at one member. */
export type Attempt<A> = (member: ShardReplicaRpc, to: MemberAddress, header: EdgeHeader) => Promise<A>;

export type CallOutcome<A> =
  /** `maybeDone`: an earlier try may have been carried out. */
  | { readonly type: 'answered'; readonly answer: Exclude<A, MemberRefusal>; readonly maybeDone: boolean }
  | CallFailed;

interface AnyAnswer {
  readonly type: string;
  readonly header?: EdgeHeader;
  readonly work?: MemberWork;
  readonly view?: number;
  readonly body?: unknown;
}

export interface CallOptions<A> {
  readonly lane?: Lane;
  /** Finds out, without effects, whether a shard that was silent serves this lane again. */
  readonly probe?: Attempt<AnyAnswer>;
  /** Time limit for one member, unless the shard is slow. */
  readonly tryMs?: number;
  /** True if a backup may answer as well: then the nearest member is asked first. */
  readonly anyMember?: boolean;
  /** True if backups may lack what the caller has just written: then the primary is asked first all the same. */
  readonly prefersPrimary?: boolean;
  /** Of the leg (router.ts). */
  readonly turn?: number;
  /** False if the call's duration says nothing about how near the member is. */
  readonly isTypical?: boolean;
  /** True if the call is part of an operation that has been counted. */
  readonly isAside?: boolean;
  /** True if the answer to a try that timed out still counts until the deadline. */
  readonly takesLateAnswers?: boolean;
  /** Gets each answer that is not used. */
  readonly discard?: (unused: A) => void;
}

/** Header fields that are meant for one member. */
type ToldInHeader = Required<Pick<EdgeHeader, 'suspects' | 'relay'>>;

interface Reached {
  readonly stub: ShardReplicaRpc;
  readonly to: MemberAddress;
  readonly told: EdgeHeader;
}

export type Answered<O> = O & { readonly groupId: string; readonly view: number };

export interface AskOptions<A> extends Omit<CallOptions<A>, 'isTypical' | 'isAside'> {
  /** Turns an outcome that would count as a failure into an answer. */
  readonly read?: (outcome: Answered<CommonOutcome>) => A;
}

/** Makes one try. `onLate` gets what comes after `patience` has ended. */
type TryCall<A> = (
  call: GroupCall,
  patience: Patience,
  onLate: (answer: A | FailedTry) => void,
) => Promise<A | FailedTry>;

interface EndedTry<A> {
  readonly call: GroupCall;
  readonly startedAt: number;
  readonly answer: A | FailedTry;
}

/** A primary that takes longer for one try is suspected. */
export const TRY_MS = 1_500;

const NOTHING_TOLD: ToldInHeader = { suspects: null, relay: false };
const FIRST_PRIMARY: PrimaryHint = { view: 0, primary: 0 };
/** More names and groups than a shard map has. */
const REMEMBERED_MAX = 4_096;
const ONE_CALL: MemberWork = { objectCalls: 1, rowsWritten: 0 };

export class ShardCaller {
  readonly #parts: ShardCallParts;
  readonly #gatherer: Gatherer<Answered<CommonOutcome>>;
  /** The last known primary of each group. */
  readonly #hints = new RecentTexts<PrimaryHint>(REMEMBERED_MAX);
  /** Object ids by name: the runtime hashes the name for each. */
  readonly #ids = new RecentTexts<object>(REMEMBERED_MAX);
  readonly #gates: ShardGates;
  readonly #nearest = new NearestMember();
  readonly #relays = new Relays();
  /** The region of this isolate; null if unknown. */
  region: string | null = null;

  constructor(parts: ShardCallParts) {
    this.#parts = parts;
    this.#gatherer = new Gatherer(parts);
    this.#gates = new ShardGates(parts);
  }

  /** Calls the group by itself. */
  call<A extends AnyAnswer>(
    group: ShardGroup,
    deadlineMs: number,
    attempt: Attempt<A>,
    options: CallOptions<A> = {},
  ): Promise<CallOutcome<A>> {
    if (!options.isAside) this.#parts.operation?.();
    return this.#admitted(group, deadlineMs, options, (call, patience, onLate) =>
      this.#tryAlone(group, call, patience, attempt, onLate),
    );
  }

  /** Asks in a call that operations of concurrent requests may share. */
  ask<A extends AnyAnswer = Answered<CommonOutcome>>(
    group: ShardGroup,
    deadlineMs: number,
    op: CommonOp,
    { read, ...options }: AskOptions<A> = {},
  ): Promise<CallOutcome<A>> {
    this.#parts.operation?.();
    const answerOf = (outcome: Answered<CommonOutcome> | FailedTry): A | FailedTry =>
      read !== undefined && 'groupId' in outcome ? read(outcome) : (outcome as never);
    return this.#admitted(group, deadlineMs, options, async (call, patience, onLate) =>
      answerOf(await this.#tryTogether(group, call, patience, op, (late) => onLate(answerOf(late)))),
    );
  }

  knownPrimary({ groupId }: ShardGroup): number {
    return (this.#hints.get(groupId) ?? FIRST_PRIMARY).primary;
  }

  /** Tries a given member once. Rejects as the call does, or if it takes longer than `deadlineMs`. */
  async callMember<A>(
    group: ShardGroup,
    member: number,
    deadlineMs: number,
    attempt: Attempt<A>,
  ): Promise<A> {
    const { stub, to, told } = this.#reach(group, member);
    const answer = await within(attempt(stub, to, told), deadlineMs);
    if (answer === null) throw new Error(`replica ${member} did not respond within ${deadlineMs} ms`);
    return answer;
  }

  /**
   * One try of a call that the member holds on purpose. It passes no gate: it would take the place of a quick call, and
   * make the shard look slow. Null if it fails, or if this isolate reaches the primary only through another member.
   */
  async callHeld<A extends AnyAnswer>(
    group: ShardGroup,
    member: number,
    deadlineMs: number,
    attempt: Attempt<A>,
  ): Promise<A | null> {
    if (this.#relays.isInUse(group.groupId)) return null;
    const askedAt = this.#parts.now();
    const answer = await this.callMember(group, member, deadlineMs, attempt).catch(() => null);
    if (answer !== null) this.#take(answer, askedAt);
    return answer;
  }

  #admitted<A extends AnyAnswer>(
    group: ShardGroup,
    deadlineMs: number,
    options: CallOptions<A>,
    tryCall: TryCall<A>,
  ): Promise<CallOutcome<A>> {
    const { lane = 'other', probe, anyMember = false } = options;
    return this.#gates.pass(group, {
      lane,
      deadlineMs,
      run: (admission) => this.#untilAnswered(admission, group, deadlineMs, options, tryCall),
      streamOf: ({ answer: { body } }) => (body instanceof ReadableStream ? body : null),
      probe: probe && ((admission) => this.#probe(admission, group, probe, anyMember)),
    });
  }

  /** A silent member gets one call, which ends with the probe. */
  #probe(
    admission: Admission,
    group: ShardGroup,
    attempt: Attempt<AnyAnswer>,
    anyMember: boolean,
  ): Promise<unknown> {
    const options = { anyMember, tryMs: SILENCE_MAX_MS / group.members.length, takesLateAnswers: true };
    return this.#untilAnswered(admission, group, SILENCE_MAX_MS, options, (call, patience, onLate) =>
      this.#tryAlone(group, call, patience, attempt, onLate),
    );
  }

  async #untilAnswered<A extends AnyAnswer>(
    { gate, ticket }: Admission,
    group: ShardGroup,
    deadlineMs: number,
    options: CallOptions<A>,
    tryCall: TryCall<A>,
  ): Promise<CallOutcome<A>> {
    const { groupId, members, shard } = group;
    const {
      tryMs = TRY_MS,
      anyMember = false,
      isTypical = true,
      takesLateAnswers = false,
      discard,
    } = options;
    const { now, random } = this.#parts;
    // A cache lookup has the origin to turn to.
    const seeksSurvivor = anyMember && (options.lane ?? 'other') === 'other';
    let deadlineAt = now() + deadlineMs;
    const via = this.#relays.via(groupId, now());
    let call = beginCall(this.#hints.get(groupId) ?? FIRST_PRIMARY, via);
    if (anyMember && via === null) {
      if (options.turn) call = firstTarget(call, options.turn, members.length);
      else if (!options.prefersPrimary) call = this.#toNearest(group, call);
    }
    const late = new LateAnswers<EndedTry<A>>(this.#parts, ({ answer }) => {
      if (!isFailure(answer)) discard?.(answer);
    });
    if (!takesLateAnswers) late.close();
    for (;;) {
      const begun = { call, startedAt: now() };
      const leftMs = Math.max(1, deadlineAt - begun.startedAt);
      const limitMs = Math.min(leftMs, tryMs);
      const hear = (answer: A | FailedTry): EndedTry<A> => {
        const nowMs = now();
        if (!isFailure(answer)) gate.answered(isTypical ? nowMs - begun.startedAt : 0, nowMs);
        else if (isMoved(answer)) gate.answered(0, nowMs);
        else if (answer.type === 'threw' && answer.overloaded) gate.overloaded(nowMs);
        return { ...begun, answer: answer.type === 'timed-out' ? unanswered(ticket) : answer };
      };
      const trying = tryCall(call, gate.patience(ticket, limitMs, leftMs <= tryMs), (answer) => {
        if (!isFailure(answer)) late.add(hear(answer));
      }).then(hear);
      const first = await (takesLateAnswers && call.tries > 0 ? late.orElse(trying) : trying);
      const ended = isFailure(first.answer) ? (late.take() ?? first) : first;
      const { answer } = ended;
      if (!isFailure(answer)) {
        late.close();
        this.#learnFrom(group, ended, answer.view ?? 0, options);
        return { type: 'answered', answer: answer as never, maybeDone: call.maybeDone };
      }
      if (call.isShortcut && !isMoved(answer))
        this.#nearest.failed(groupId, call.target, call.hint.primary, now() - begun.startedAt);
      // Waiting for a slow member, or for this isolate's own event loop, leaves the other members their time.
      deadlineAt += Math.max(0, now() - begun.startedAt - limitMs);
      if (answer.type === 'not-primary' || answer.type === 'deposed') this.#remember(groupId, answer);
      if (asksRelay(call) && !isMoved(answer)) this.#relays.forget(groupId);
      let move = afterFailure(call, answer, deadlineAt - now(), members.length, random.next(), seeksSurvivor);
      if (move.type === 'try' && move.afterMs > 0) {
        await sleep(move.afterMs);
        // A try that has no time left would only make the outcome unknown.
        if (now() >= deadlineAt) move = afterFailure(call, answer, 0, members.length);
      }
      if (move.type === 'give-up') {
        late.close();
        const { maybeDone, isShed, detail } = move;
        const failed = { type: 'failed', maybeDone, isShed, detail: `shard ${shard}: ${detail}` } as const;
        return move.isMoved ? { ...failed, isMoved: true } : failed;
      }
      call = move.call;
    }
  }

  #toNearest({ groupId, members }: ShardGroup, call: GroupCall): GroupCall {
    const here = this.region;
    if (here !== null) {
      this.#nearest.locate(groupId, () =>
        members.map(({ region }) => regionDistanceKm(here, hostRegionOf(region))),
      );
    }
    const target = this.#nearest.choose(groupId, call.target, members.length);
    return target === call.target ? call : { ...call, target, isShortcut: here !== null };
  }

  /** Remembers which member answered, how soon, and by which way. */
  #learnFrom<A>(
    { groupId, members }: ShardGroup,
    { call, startedAt }: EndedTry<A>,
    view: number,
    { anyMember = false, isTypical = true }: CallOptions<A>,
  ): void {
    const { now } = this.#parts;
    if (anyMember && isTypical) this.#nearest.answered(groupId, call.target, now() - startedAt);
    // If not any member may answer, the primary did, perhaps by way of another member.
    if (!anyMember) this.#remember(groupId, { view, primary: primaryOf(view, members.length) });
    if (asksRelay(call)) this.#relays.served(groupId, call.target, now());
    else if (call.target === call.hint.primary) this.#relays.forget(groupId);
  }

  async #tryAlone<A extends AnyAnswer>(
    group: ShardGroup,
    call: GroupCall,
    patience: Patience,
    attempt: Attempt<A>,
    onLate: (answer: A) => void,
  ): Promise<A | FailedTry> {
    const askedAt = this.#parts.now();
    try {
      const { stub, to, told } = this.#reach(group, call.target, toldBy(call));
      const running = attempt(stub, to, told);
      const answer = await waitPatiently(running, patience, this.#parts.now);
      if (answer === null) {
        running.then(
          (late) => {
            this.#take(late, askedAt);
            onLate(late);
          },
          () => {},
        );
        return { type: 'timed-out' };
      }
      this.#take(answer, askedAt);
      return answer;
    } catch (error) {
      return thrown(error);
    }
  }

  async #tryTogether(
    group: ShardGroup,
    call: GroupCall,
    patience: Patience,
    op: CommonOp,
    onLate: (outcome: Answered<CommonOutcome>) => void,
  ): Promise<Answered<CommonOutcome> | FailedTry> {
    const toTell = toldBy(call);
    const place = `${group.groupId} ${call.target} ${toTell.suspects ?? ''} ${toTell.relay}`;
    const destination = { kind: kindOf(op, place), place };
    const callTogether = async (ops: readonly CommonOp[]): Promise<Answered<CommonOutcome>[]> => {
      const { stub, to, told } = this.#reach(group, call.target, toTell);
      const askedAt = this.#parts.now();
      const { answer, outcomes } = await callGathered(stub, to, told, ops);
      this.#take(answer, askedAt);
      const { groupId = group.groupId, view = 0 } = answer;
      return outcomes.map((outcome) => ({ ...outcome, groupId, view }));
    };
    try {
      const outcome = await this.#gatherer.ask(destination, op, callTogether, patience, onLate);
      return outcome ?? { type: 'timed-out' };
    } catch (error) {
      return thrown(error);
    }
  }

  /** Makes a stub, and counts one call. */
  #reach(group: ShardGroup, member: number, { suspects, relay } = NOTHING_TOLD): Reached {
    const found = group.members[member];
    if (found === undefined) throw new Error(`shard ${group.shard} has no replica ${member}`);
    const { name, region } = found;
    const { namespace, header, worked } = this.#parts;
    const own = header();
    worked?.(ONE_CALL);
    return {
      stub: namespace.get(this.#idOf(name), {
        locationHint: region,
        ...NO_RUNTIME_RETRIES,
      }) as ShardReplicaRpc,
      to: { shard: group.shard, member, name, newestPurge: group.newestPurge },
      told: suspects === null && !relay ? own : { ...own, suspects, relay },
    };
  }

  #idOf(name: string): object {
    const id = this.#ids.get(name) ?? this.#parts.namespace.idFromName(name);
    this.#ids.set(name, id);
    return id;
  }

  #remember(groupId: string, told: PrimaryHint): void {
    this.#hints.set(groupId, betterHint(this.#hints.get(groupId) ?? FIRST_PRIMARY, told));
  }

  #take({ header, work }: AnyAnswer, askedAt: number): void {
    if (header !== undefined) this.#parts.heard(header, askedAt);
    if (work !== undefined) this.#parts.worked?.(work);
  }
}

function toldBy(call: GroupCall): ToldInHeader {
  return { suspects: call.suspects, relay: call.isShortcut === true || asksRelay(call) };
}
