// Sends one batch of operations, which call-batcher.ts has collected from concurrent requests, to a shard replica by
// the fitting RPC, and maps the reply to one outcome per operation.
import { PROTOCOL_VERSION, protocolOfCommands } from '../../core/replication/state/messages.ts';
import type {
  EdgeHeader,
  KvOpened,
  LookupOutcome,
  LookupQuery,
  LookupReply,
  LookupsReply,
  ReplicaAddress,
  ShardReplicaRpc,
  SharedCallOp,
  SharedCallOutcome,
  SharedCallReply,
} from '../../durable-objects/interfaces/shard-replica.ts';
import { discard } from '../../runtime/discard.ts';

/** An operation that concurrent requests of an isolate can send in one batch. */
export type BatchableOp = SharedCallOp | { readonly type: 'lookup'; readonly query: LookupQuery };

/** The body of a lookup or read that travelled alone may be a stream. */
export type BatchableOutcome = SharedCallOutcome | LookupOutcome | KvOpened;

export interface BatchedReply {
  /** The replica's reply, with its header. */
  readonly reply: SharedCallReply | LookupsReply | LookupReply;
  /** One for each operation, in order. */
  readonly outcomes: readonly BatchableOutcome[];
}

/** `ops` are either all lookups or none is. */
export async function callWithBatch(
  replica: ShardReplicaRpc,
  to: ReplicaAddress,
  header: EdgeHeader,
  ops: readonly BatchableOp[],
): Promise<BatchedReply> {
  const queries = ops.flatMap((op) => (op.type === 'lookup' ? [op.query] : []));
  const [only] = queries;
  if (only === undefined) {
    return callWithOps(
      replica,
      to,
      header,
      ops.filter((op) => op.type !== 'lookup'),
    );
  }
  if (queries.length === 1) {
    // A large body comes as a stream, which belongs to the request that makes the call.
    const reply = await replica.lookup({ to, header, ...only });
    return { reply, outcomes: [reply] };
  }
  const reply = await replica.lookups({ to, header, queries });
  return { reply, outcomes: reply.type === 'looked-up' ? reply.outcomes : ops.map(() => reply) };
}

/**
 * During an upgrade a replica may reject a call because of one of its commands. The other operations are then sent
 * again.
 */
async function callWithOps(
  replica: ShardReplicaRpc,
  to: ReplicaAddress,
  header: EdgeHeader,
  ops: readonly SharedCallOp[],
): Promise<BatchedReply> {
  const protocols = ops.map((op) =>
    op.type === 'command' ? protocolOfCommands([op.command]) : PROTOCOL_VERSION,
  );
  const protocol = Math.max(...protocols);
  const reply = await replica.gathered({ to, header: { ...header, protocol }, ops });
  if (reply.type === 'gathered') return { reply, outcomes: reply.outcomes };
  const older = reply.type === 'unknown-protocol' ? ops.filter((_, i) => protocols[i] !== protocol) : [];
  if (older.length === 0) return { reply, outcomes: ops.map(() => reply) };
  const again = await callWithOps(replica, to, header, older);
  return { ...again, outcomes: ops.map((op) => again.outcomes[older.indexOf(op)] ?? reply) };
}

/**
 * Operations with different latencies do not share a call. Lookups share a round only if they have the same batch key:
 * a large body is a stream, which only the request that makes the call can read.
 */
export function kindOf(op: BatchableOp, batchKey: string): string {
  if (op.type === 'command') return op.type;
  return op.type === 'read' ? op.need.level : `lookup ${op.query.level} ${batchKey}`;
}

/** Cancels the body of a reply that nobody will read. */
export function discardBody(reply: BatchableOutcome): void {
  if (reply.type === 'decision' || reply.type === 'found') discard(reply.body);
}
