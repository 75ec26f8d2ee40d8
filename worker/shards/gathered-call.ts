// The one call that carries gathered operations to a member.
import { PROTOCOL_VERSION, protocolOfCommands } from '../../core/replication/state/messages.ts';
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
import { discard } from '../../runtime/discard.ts';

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
    return callWithOps(
      member,
      to,
      header,
      ops.filter((op) => op.type !== 'lookup'),
    );
  }
  if (queries.length === 1) {
    // A large body comes as a stream, which belongs to the request that makes the call.
    const answer = await member.lookup({ to, header, ...only });
    return { answer, outcomes: [answer] };
  }
  const answer = await member.lookups({ to, header, queries });
  return { answer, outcomes: answer.type === 'looked-up' ? answer.outcomes : ops.map(() => answer) };
}

/** During an upgrade a member may refuse a call for one of its commands. It gets the others again. */
async function callWithOps(
  member: ShardReplicaRpc,
  to: MemberAddress,
  header: EdgeHeader,
  ops: readonly GatheredOp[],
): Promise<CommonAnswer> {
  const protocols = ops.map((op) =>
    op.type === 'command' ? protocolOfCommands([op.command]) : PROTOCOL_VERSION,
  );
  const protocol = Math.max(...protocols);
  const answer = await member.gathered({ to, header: { ...header, protocol }, ops });
  if (answer.type === 'gathered') return { answer, outcomes: answer.outcomes };
  const older = answer.type === 'unknown-protocol' ? ops.filter((_, i) => protocols[i] !== protocol) : [];
  if (older.length === 0) return { answer, outcomes: ops.map(() => answer) };
  const again = await callWithOps(member, to, header, older);
  return { ...again, outcomes: ops.map((op) => again.outcomes[older.indexOf(op)] ?? answer) };
}

/**
 * Operations with different latencies do not share a call. Lookups share a round only if they have the same batch key:
 * a large body is a stream, which only the request that makes the call can read.
 */
export function kindOf(op: CommonOp, batchKey: string): string {
  if (op.type === 'command') return op.type;
  return op.type === 'read' ? op.need.level : `lookup ${op.query.level} ${batchKey}`;
}

/** Cancels the body of a reply that nobody will read. */
export function discardBody(answer: CommonOutcome): void {
  if (answer.type === 'decision' || answer.type === 'found') discard(answer.body);
}
