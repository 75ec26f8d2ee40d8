// Passes what this member refused on to the primary, if the caller cannot reach that, and returns its answer. One hop
// only: a relayed request does not ask to be relayed again.
import { relayTarget } from '../../core/replication/backup/relay.ts';
import type { FailedTry } from '../../core/sharding/group-call.ts';
import { within } from '../../runtime/waiting.ts';
import type {
  EdgeHeader,
  MemberAddress,
  MemberRefusal,
  MemberWork,
  ShardReplicaRpc,
} from '../interfaces/shard-replica.ts';
import type { RunningReplica } from './run-effects.ts';

export interface Ready {
  readonly type: 'ready';
  readonly replica: RunningReplica;
  readonly peers: {
    call<A>(member: number, call: (stub: ShardReplicaRpc, to: MemberAddress) => Promise<A>): Promise<A>;
  };
}

export type Readiness = Ready | Extract<MemberRefusal, { type: 'not-ready' | 'unknown-protocol' }>;

/** An answer with the fields that every answer has. */
export type Told<A> = A & { header: EdgeHeader; work: MemberWork; groupId: string; view: number };

interface Member {
  ready(to: MemberAddress, header: EdgeHeader): Promise<Readiness>;
  answer<A extends object>(answer: A): Told<A>;
}

interface Addressed {
  readonly to: MemberAddress;
  readonly header: EdgeHeader;
}

type Typed = { readonly type: string };
type AnswerTo<Name extends keyof ShardReplicaRpc> = Awaited<ReturnType<ShardReplicaRpc[Name]>>;

/** A healthy primary answers sooner, and the caller has other members to ask. */
const RELAY_MS = 700;

const TIMED_OUT: MemberRefusal = { type: 'timed-out' };
const FOR_THE_PRIMARY: ReadonlySet<FailedTry['type']> = new Set(['not-primary', 'not-ready']);

export class Relay {
  readonly #member: Member;

  constructor(member: Member) {
    this.#member = member;
  }

  /** Answers a call as a whole: this member does, or the primary if it must. */
  async whole<
    Name extends
      | 'submit'
      | 'lookup'
      | 'kvRead'
      | 'kvBatch'
      | 'kvPairs'
      | 'kvPage'
      | 'kvNames'
      | 'kvFold'
      | 'kvExport'
      | 'handOver',
    Own extends Typed,
  >(
    name: Name,
    request: Parameters<ShardReplicaRpc[Name]>[0],
    serve: (replica: RunningReplica) => Promise<Own>,
    discard?: (late: AnswerTo<Name>) => void,
  ): Promise<AnswerTo<Name> | Told<Own> | Told<MemberRefusal>> {
    const ready = await this.#member.ready(request.to, request.header);
    if (ready.type !== 'ready') return this.#member.answer(ready);
    const own = await serve(ready.replica);
    if (!request.header.relay || !isForPrimary(own)) return this.#member.answer(own);
    const header = withoutRelay(request.header);
    const pass = (primary: ShardReplicaRpc, to: MemberAddress) => {
      const calls = primary as unknown as Record<Name, (passed: object) => Promise<AnswerTo<Name>>>;
      return calls[name]({ ...request, to, header });
    };
    const answer = await askPrimary(ready, pass, discard);
    if (answer === null) return this.#member.answer(own);
    return isOfThisMember(answer) ? this.#member.answer(answer) : answer;
  }

  /** Answers a call of independent operations. The primary gets only those that need it. */
  async each<Type extends string, Op, Outcome extends Typed>(
    type: Type,
    { to, header }: Addressed,
    ops: readonly Op[],
    serve: (replica: RunningReplica) => Promise<readonly (Outcome | MemberRefusal)[]>,
    pass: (
      primary: ShardReplicaRpc,
      addressed: Addressed,
      ops: Op[],
    ) => Promise<{ readonly outcomes: readonly (Outcome | MemberRefusal)[] } | MemberRefusal>,
  ): Promise<Told<{ type: Type; outcomes: readonly (Outcome | MemberRefusal)[] }> | Told<MemberRefusal>> {
    const ready = await this.#member.ready(to, header);
    if (ready.type !== 'ready') return this.#member.answer(ready);
    const own = await serve(ready.replica);
    const isPassed = header.relay ? own.map(isForPrimary) : [];
    if (!isPassed.includes(true)) return this.#member.answer({ type, outcomes: own });
    const passed = ops.filter((_, i) => isPassed[i]);
    const answer = await askPrimary(ready, (primary, to) =>
      pass(primary, { to, header: withoutRelay(header) }, passed),
    );
    if (answer === null) return this.#member.answer({ type, outcomes: own });
    const relayed = 'outcomes' in answer ? [...answer.outcomes] : passed.map(() => answer);
    const outcomes = own.map((outcome, i) => (isPassed[i] ? (relayed.shift() ?? TIMED_OUT) : outcome));
    return this.#member.answer({ type, outcomes });
  }
}

/** Not if a part was done here: the next member could then say that nothing was done at all. */
export function isForPrimary({ type, isPartlyDone }: Pick<FailedTry, 'isPartlyDone'> & Typed): boolean {
  return isPartlyDone !== true && FOR_THE_PRIMARY.has(type as FailedTry['type']);
}

/**
 * The primary's answer, whatever it is; or that the outcome is unknown. null: this member relays nothing now. `discard`
 * gets an answer that comes too late.
 */
export async function askPrimary<A extends object>(
  { replica, peers }: Ready,
  call: (stub: ShardReplicaRpc, to: MemberAddress) => Promise<A>,
  discard: (late: A) => void = () => {},
): Promise<A | MemberRefusal | null> {
  const primary = relayTarget(replica.state, Date.now());
  if (primary === null) return null;
  const running = peers.call(primary, call);
  try {
    const answer = await within(running, RELAY_MS);
    if (answer !== null) {
      // The one symbol of a call's result is its disposer. If it were copied, the receiver would have to call it.
      for (const symbol of Object.getOwnPropertySymbols(answer)) Reflect.deleteProperty(answer, symbol);
      return answer;
    }
    running.then(discard, () => {});
  } catch (error) {
    const isOverloaded = error instanceof Error && 'overloaded' in error && error.overloaded === true;
    if (isOverloaded) return { type: 'overloaded' };
  }
  return TIMED_OUT;
}

/** The primary's answer already has the common fields. */
function isOfThisMember<A extends object>(answer: A | MemberRefusal): answer is MemberRefusal {
  return !('header' in answer);
}

/** For the call that passes a request on. */
export function withoutRelay({ relay: _, suspects: __, ...header }: EdgeHeader): EdgeHeader {
  return header;
}
