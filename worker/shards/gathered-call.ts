// The one call that carries gathered operations to a member.
import type {
  EdgeHeader,
  GatheredAnswer,
  GatheredOp,
  GatheredOutcome,
  KvOpened,
  LookupAnswer,
  LookupOutcome,
  LookupQuery,
  LookupsAnswer,
  MemberAddress,
  ShardReplicaRpc,
} from '../../durable-objects/interfaces/shard-replica.ts';

/** What concurrent requests of an isolate can ask together. */
export type CommonOp = GatheredOp | { readonly type: 'lookup'; readonly query: LookupQuery };

/** The body of a lookup or read that travelled alone may be a stream. */
export type CommonOutcome = GatheredOutcome | LookupOutcome | KvOpened;

export interface CommonAnswer {
  /** What the member answered, with its header. */
  readonly answer: GatheredAnswer | LookupsAnswer | LookupAnswer;
  /** One for each operation, in order. */
  readonly outcomes: readonly CommonOutcome[];
}

/** `ops` are either all lookups or none is. */
export async function callGathered(
  member: ShardReplicaRpc,
  to: MemberAddress,
  header: EdgeHeader,
  ops: readonly CommonOp[],
): Promise<CommonAnswer> {
  const queries = ops.flatMap((op) => (op.type === 'lookup' ? [op.query] : []));
  const [only] = queries;
  if (only === undefined) {
    const gathered = ops.filter((op) => op.type !== 'lookup');
    const answer = await member.gathered({ to, header, ops: gathered });
    return { answer, outcomes: answer.type === 'gathered' ? answer.outcomes : ops.map(() => answer) };
  }
  if (queries.length === 1) {
    // A large body comes as a stream, which belongs to the request that makes the call.
    const answer = await member.lookup({ to, header, ...only });
    return { answer, outcomes: [answer] };
  }
  const answer = await member.lookups({ to, header, queries });
  return { answer, outcomes: answer.type === 'looked-up' ? answer.outcomes : ops.map(() => answer) };
}

/**
 * Operations whose answers take different times do not share a call. Lookups leave with others for the same place only:
 * a large body is a stream, which only the request that makes the call can read.
 */
export function kindOf(op: CommonOp, place: string): string {
  if (op.type === 'command') return op.type;
  return op.type === 'read' ? op.need.level : `lookup ${op.query.level} ${place}`;
}
