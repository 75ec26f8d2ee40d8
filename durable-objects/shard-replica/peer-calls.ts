// Calls to the other members of the group. A stub is kept until a call through it fails: from then on every call
// through it would fail.
import type { Message } from '../../core/replication/state/messages.ts';
import type { ShardMember } from '../interfaces/directory.ts';
import type { MemberAddress, ShardReplicaRpc } from '../interfaces/shard-replica.ts';
import { pack } from './packed-message.ts';
import type { WorkCount } from './work-count.ts';

export class PeerCalls {
  readonly #namespace: DurableObjectNamespace;
  readonly #shard: number;
  readonly #members: readonly ShardMember[];
  readonly #work: WorkCount;
  readonly tooDeep = new DeepCalls();
  readonly #stubs = new Map<number, ShardReplicaRpc>();

  constructor(
    namespace: DurableObjectNamespace,
    shard: number,
    members: readonly ShardMember[],
    work: WorkCount,
  ) {
    this.#namespace = namespace;
    this.#shard = shard;
    this.#members = members;
    this.#work = work;
  }

  async deliver(message: Message): Promise<Message | null> {
    const member = message.to;
    const reply = await this.call(member, (stub, to) => stub.deliver(to, pack(message)));
    if (reply === null) return null;
    this.#work.wrote(reply.rowsWritten);
    return reply;
  }

  async call<A>(member: number, call: (stub: ShardReplicaRpc, to: MemberAddress) => Promise<A>): Promise<A> {
    const { name, region } = this.#member(member);
    const stub = this.#stubs.get(member) ?? this.#connect(member, name, region);
    this.#work.called();
    try {
      return await call(stub, { shard: this.#shard, member, name });
    } catch (error) {
      this.tooDeep.note(error);
      if (this.#stubs.get(member) === stub) this.#stubs.delete(member);
      throw error;
    }
  }

  #connect(member: number, name: string, region: string): ShardReplicaRpc {
    const locationHint = region as DurableObjectLocationHint;
    const id = this.#namespace.idFromName(name);
    const stub = this.#namespace.get(id, { locationHint }) as unknown as ShardReplicaRpc;
    this.#stubs.set(member, stub);
    return stub;
  }

  #member(member: number): ShardMember {
    const found = this.#members[member];
    if (found === undefined) throw new Error(`Cannot reach replica ${member} of ${this.#members.length}`);
    return found;
  }
}

/** Part of the platform's message. The whole text is in cloudflare/miniflare, packages/shared/src/context.ts. */
const TOO_DEEP = 'Subrequest depth limit exceeded';
/** Pause between two events. */
const REPORT_INTERVAL_MS = 60_000;

/**
 * Counts calls between replicas that the platform refused because it mistakes them for recursion. It counts each call
 * of an object as part of the request that was delivered to it last, and allows a chain of 16 (Cloudflare's documents,
 * "Errors and exceptions"). The replica continues, as after any lost message, and an event reports how often it
 * happened.
 */
class DeepCalls {
  #count = 0;
  #reportedAt = Number.NEGATIVE_INFINITY;

  note(error: unknown): void {
    if (String(error).includes(TOO_DEEP)) this.#count += 1;
  }

  /**
   * How many calls to report now; mostly 0. Call this when an edge calls: once the limit is reached, the object's own
   * calls fail.
   */
  take(nowMs: number): number {
    const count = this.#count;
    if (count === 0 || nowMs - this.#reportedAt < REPORT_INTERVAL_MS) return 0;
    this.#count = 0;
    this.#reportedAt = nowMs;
    return count;
  }
}
