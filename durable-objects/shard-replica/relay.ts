// Passes what this member refused on to the primary, if the caller cannot reach that, and returns its answer. One hop
// only: a relayed request does not ask to be relayed again.
import { relayTarget } from '../../core/replication/backup/relay.ts';
import type { ReplicaState } from '../../core/replication/state/replica-state.ts';
import type { FailedTry } from '../../core/sharding/group-call.ts';
import type {
  EdgeHeader,
  MemberAddress,
  MemberRefusal,
  ShardReplicaRpc,
} from '../interfaces/shard-replica.ts';
import { within } from '../shared/within.ts';

/** Calls another member of the group. */
export type CallMember = <A>(
  member: number,
  call: (stub: ShardReplicaRpc, to: MemberAddress) => Promise<A>,
) => Promise<A>;

/** A healthy primary answers sooner, and the caller has other members to ask. */
const RELAY_MS = 700;

const FOR_THE_PRIMARY: ReadonlySet<FailedTry['type']> = new Set(['not-primary', 'not-ready']);

/** Not if a part was done here: the next member could then say that nothing was done at all. */
export function isForPrimary({
  type,
  isPartlyDone,
}: Pick<FailedTry, 'isPartlyDone'> & { readonly type: string }): boolean {
  return isPartlyDone !== true && FOR_THE_PRIMARY.has(type as FailedTry['type']);
}

/**
 * The primary's answer, whatever it is; or that the outcome is unknown. `discard` gets an answer that comes too late.
 */
export async function relay<A extends object>(
  callMember: CallMember,
  primary: number,
  call: (stub: ShardReplicaRpc, to: MemberAddress) => Promise<A>,
  discard: (late: A) => void = () => {},
): Promise<A | MemberRefusal> {
  const running = callMember(primary, call);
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
  return { type: 'timed-out' };
}

/** The primary's answer already has the common fields. */
export function isOfThisMember<A extends object>(answer: A | MemberRefusal): answer is MemberRefusal {
  return !('header' in answer);
}

/** The same for several requests. `call` has the primary answer those numbered in `which`, in order. */
export async function relayRefused<O extends { readonly type: string }>(
  callMember: CallMember,
  state: ReplicaState,
  own: readonly O[],
  header: EdgeHeader,
  call: (
    primary: ShardReplicaRpc,
    handed: { readonly to: MemberAddress; readonly header: EdgeHeader },
    which: ReadonlySet<number>,
  ) => Promise<readonly (O | MemberRefusal)[]>,
): Promise<readonly (O | MemberRefusal)[]> {
  const which = new Set(own.flatMap((outcome, i) => (isForPrimary(outcome) ? [i] : [])));
  const primary = header.relay && which.size > 0 ? relayTarget(state, Date.now()) : null;
  if (primary === null) return own;
  const handed = withoutRelay(header);
  const answer = await relay(callMember, primary, (member, to) =>
    call(member, { to, header: handed }, which),
  );
  const relayed = 'type' in answer ? [] : [...answer];
  const lost: MemberRefusal = 'type' in answer ? answer : { type: 'timed-out' };
  return own.map((outcome, i) => (which.has(i) ? (relayed.shift() ?? lost) : outcome));
}

/** For the call that passes a request on. */
export function withoutRelay({ relay: _, suspects: __, ...header }: EdgeHeader): EdgeHeader {
  return header;
}
