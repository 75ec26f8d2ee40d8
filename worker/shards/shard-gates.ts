// Admission control for an isolate's shard calls: passes each operation through a gate, which combines a concurrency
// limit, a queue and, for small cache lookups, a circuit breaker (core/support/overload/call-gate.ts). There is one gate per
// shard and lane (class of operation).

import type { Random } from '../../core/random.ts';
import type { ReadRequirement } from '../../core/replication/client/read-level.ts';
import {
  CALL_LIMITS,
  CallGate,
  type GateLimits,
  LARGE_LOOKUP_LIMITS,
  LOOKUP_LIMITS,
  type Ticket,
} from '../../core/support/overload/call-gate.ts';
import type { Traffic } from '../../core/support/overload/transfer-hold.ts';
import type { ShardGroup } from '../../durable-objects/interfaces/directory.ts';
import { waitWithAdaptiveTimeout } from '../../runtime/adaptive-wait.ts';
import type { CallFailed, GatePermit } from '../../runtime/retry-loop.ts';
import { TwoGenerationLru } from '../../runtime/two-generation-lru.ts';
import { type Background, sleep } from '../../runtime/waiting.ts';
import { transferred } from './transfer.ts';

/**
 * Each lane of a shard has its own gate. So purges never queue behind cache lookups or fills, and a shard without a
 * majority still serves the consistency levels that need none. A transaction's commits and aborts (`outcome`) never
 * queue behind calls that wait for them.
 */
export type Lane = `${'lookup' | 'large'} ${ReadRequirement['level']}` | 'fill' | 'outcome' | 'other';

export interface GateDependencies extends Background {
  now(): number;
  readonly random: Random;
  /** Called for each operation that fails because its shard is overloaded, except fills. */
  shed?(shard: number): void;
  /** Called for each operation that fails because its shard does not serve it. */
  failed?(): void;
  /**
   * A supervisor limits the connections, and with them the waiting lookups. Elsewhere the length of their queue must
   * keep them within an isolate's memory, or a process's file descriptors.
   */
  readonly hasConnectionLimit?: boolean;
}

interface Operation<O> {
  readonly lane: Lane;
  readonly deadlineMs: number;
  run(permit: GatePermit): Promise<O | CallFailed>;
  /** The body of the reply: bytes, a stream that is still to be read, or nothing. */
  bodyOf(outcome: O): unknown;
  /** A call without effects, for an open circuit breaker. */
  readonly probe: ((permit: GatePermit) => Promise<unknown>) | undefined;
}

/** More than shards × lanes, so that no gate in use is evicted. */
const GATES_MAX = 8_192;

export class ShardGates {
  readonly #deps: GateDependencies;
  readonly #gates = new TwoGenerationLru<CallGate>(GATES_MAX);
  readonly #traffic: Traffic = { pieces: 0 };

  constructor(deps: GateDependencies) {
    this.#deps = deps;
  }

  pass<O extends { readonly type: 'replied' }>(
    group: ShardGroup,
    operation: Operation<O>,
  ): Promise<O | CallFailed> {
    const passing = this.#pass(group, operation);
    // The queue must move on even if this client disconnects.
    this.#deps.waitUntil(passing);
    return passing;
  }

  async #pass<O extends { readonly type: 'replied' }>(
    { groupId, shard }: ShardGroup,
    { lane, deadlineMs, run, probe, bodyOf }: Operation<O>,
  ): Promise<O | CallFailed> {
    const { now, waitUntil, shed } = this.#deps;
    const gate = this.#gateOf(groupId, lane);
    if (probe !== undefined && gate.isOpen(now())) {
      const ticket = gate.beginProbe(now());
      if (ticket !== null) waitUntil(probe({ gate, ticket }).finally(() => gate.endProbe(now())));
      const graceMs = gate.graceMs(now());
      if (graceMs > 0) await sleep(graceMs);
    }
    const ticket = gate.enter(now());
    if (ticket.state === 'queued') {
      const { promise: woken, resolve } = Promise.withResolvers<true>();
      const wake = () => resolve(true);
      await waitWithAdaptiveTimeout(woken, gate.queueTimeout(ticket, deadlineMs, wake), now);
    }
    const isAdmitted = ticket.state === 'admitted';
    const outcome = isAdmitted ? withShardNamed(shard, await run({ gate, ticket })) : refusal(shard, ticket);
    const hasFailed = outcome.type === 'failed' && !outcome.isShed && !outcome.isMoved;
    if (hasFailed) this.#deps.failed?.();
    const leave = () => gate.leave(ticket, hasFailed, now());
    const body = outcome.type === 'failed' ? null : bodyOf(outcome);
    if (body instanceof Uint8Array && body.byteLength > 0) gate.recordBody(body.byteLength);
    if (body instanceof ReadableStream) waitUntil(transferred(body, this.#traffic, now).then(leave));
    else if (isAdmitted) leave();
    if (outcome.type === 'failed' && outcome.isShed && lane !== 'fill') shed?.(shard);
    return outcome;
  }

  #gateOf(groupId: string, lane: Lane): CallGate {
    const key = `${groupId} ${lane}`;
    const known = this.#gates.get(key);
    if (known !== undefined) return known;
    const gate = new CallGate(limitsOf(lane, this.#deps), this.#deps.random);
    this.#gates.set(key, gate);
    return gate;
  }
}

function limitsOf(lane: Lane, { hasConnectionLimit }: GateDependencies): GateLimits {
  const isLarge = lane.startsWith('large');
  if (!isLarge && !lane.startsWith('lookup')) return CALL_LIMITS;
  const limits = isLarge ? LARGE_LOOKUP_LIMITS : LOOKUP_LIMITS;
  return hasConnectionLimit ? { ...limits, queueMax: Number.POSITIVE_INFINITY } : limits;
}

function withShardNamed<O extends { readonly type: 'replied' }>(
  shard: number,
  outcome: O | CallFailed,
): O | CallFailed {
  return outcome.type === 'failed' ? { ...outcome, detail: `shard ${shard}: ${outcome.detail}` } : outcome;
}

function refusal(shard: number, { state }: Ticket): CallFailed {
  const isShed = state === 'shed';
  const detail = `shard ${shard} ${isShed ? 'is overloaded' : 'is not responding'}`;
  return { type: 'failed', maybeDone: false, isShed, detail };
}
