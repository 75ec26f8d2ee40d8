// Calls the shards from an object. After a failure it follows the same rules as the edges.

import { LINES_TRY_MS, type ShardLines } from '../../core/backup/shard-lines.ts';
import { NO_RUNTIME_RETRIES } from '../../core/overload/backoff.ts';
import { CALL_LIMITS, CallGate, type Patience, type Ticket } from '../../core/overload/call-gate.ts';
import type { Random } from '../../core/random.ts';
import type { FeedCursor } from '../../core/replication/reads/feed.ts';
import type { CommandResult } from '../../core/replication/state/commands.ts';
import {
  PROTOCOL_VERSION,
  protocolOfCommands,
  RESHARDING_PROTOCOL,
} from '../../core/replication/state/messages.ts';
import { primaryOf } from '../../core/replication/state/quorum.ts';
import type { Viewstamp } from '../../core/replication/state/viewstamp.ts';
import type { PrimaryAnswer, PrimaryRequest } from '../../core/resharding/handover/calls.ts';
import {
  afterFailure,
  asksRelay,
  beginCall,
  betterHint,
  describeFailure,
  type FailedTry,
  type GroupCall,
  isFailure,
  type PrimaryHint,
  thrown,
  unanswered,
} from '../../core/sharding/group-call.ts';
import { Relays } from '../../core/sharding/relays.ts';
import { within } from '../../runtime/waiting.ts';
import type { ShardGroup } from '../interfaces/directory.ts';
import type {
  EdgeHeader,
  MemberAddress,
  MemberStatus,
  ShardReplicaRpc,
  SubmitRequest,
} from '../interfaces/shard-replica.ts';

export type Submitted =
  | {
      readonly type: 'results';
      readonly results: readonly CommandResult[];
      readonly bookmark: Viewstamp;
      readonly t?: number | null;
      readonly limitMs: number;
      readonly matched?: number | null;
    }
  | Failed;

interface Failed {
  readonly type: 'failed';
  readonly detail: string;
  /** The group does not serve the keys, so the caller needs a newer map. */
  readonly isMoved?: boolean | undefined;
}

interface Answer {
  readonly type: string;
  readonly view: number;
}

type Send<A> = (stub: ShardReplicaRpc, to: MemberAddress, header: EdgeHeader) => Promise<A>;

/** `wasSent`: an earlier attempt may have been carried out. */
type Called<A> =
  | { readonly type: 'answered'; readonly answer: Exclude<A, FailedTry>; readonly wasSent: boolean }
  | Failed;

/** A primary that takes longer for one attempt is suspected to be down. */
const TRY_MS = 1_500;
const STATUS_MS = 3_000;

const MAY_HAVE_RUN: ReadonlySet<string> = new Set(['timed-out', 'threw', 'deposed']);

/** `Rpc`: the calls that are needed of it. */
export function memberAt<Rpc>(
  namespace: DurableObjectNamespace,
  { shard, members, newestPurge }: ShardGroup,
  member: number,
  options: object = {},
): { readonly stub: Rpc; readonly to: MemberAddress } {
  const found = members[member];
  if (found === undefined) throw new Error(`Cannot call replica ${member} of ${members.length}`);
  const { name, region } = found;
  const locationHint = region as DurableObjectLocationHint;
  const stub = namespace.get(namespace.idFromName(name), { locationHint, ...options }) as unknown as Rpc;
  return { stub, to: { shard, member, name, newestPurge } };
}

/** Null for each member that does not answer. */
export function statusOfMembers(
  namespace: DurableObjectNamespace,
  group: ShardGroup,
): Promise<(MemberStatus | null)[]> {
  return Promise.all(
    group.members.map((_, member) => {
      const { stub, to } = memberAt<ShardReplicaRpc>(namespace, group, member);
      return within(stub.status(to), STATUS_MS).catch(() => null);
    }),
  );
}

export class ShardCaller {
  readonly #namespace: DurableObjectNamespace;
  readonly #now: () => number;
  readonly #random: Random;
  readonly #gates = new Map<string, CallGate>();
  readonly #hints = new Map<string, PrimaryHint>();
  readonly #relays = new Relays();

  constructor(namespace: DurableObjectNamespace, now: () => number, random: Random) {
    this.#random = random;
    this.#namespace = namespace;
    this.#now = now;
  }

  /**
   * Tries until the deadline. What a failed call may have done is not repeated by the next one, which has the same
   * request ids.
   */
  async submit(
    group: ShardGroup,
    mapEpoch: number,
    requests: SubmitRequest['requests'],
    deadlineAt: number,
    counts = false,
  ): Promise<Submitted> {
    const protocol = protocolOfCommands(requests.map(({ command }) => command));
    const called = await this.#call(group, mapEpoch, deadlineAt, TRY_MS, (stub, to, header) =>
      stub.submit({ requests, counts, to, header: { ...header, protocol } }),
    );
    if (called.type === 'failed') return called;
    // An earlier attempt may have purged the entries already, so the number is not known.
    return called.wasSent ? { ...called.answer, matched: null } : called.answer;
  }

  /** The next lines of an export, from the primary. */
  async exportLines(
    group: ShardGroup,
    mapEpoch: number,
    from: FeedCursor | null,
    deadlineAt: number,
    pauseMs?: number,
  ): Promise<ShardLines | Failed> {
    const called = await this.#call(group, mapEpoch, deadlineAt, LINES_TRY_MS, (stub, to, header) =>
      stub.kvExport({ to, header, need: { level: 'linearizable' }, from, pauseMs }),
    );
    return called.type === 'failed' ? called : called.answer;
  }

  /** For the driver of a handover. */
  async ask(
    group: ShardGroup,
    mapEpoch: number,
    request: PrimaryRequest,
    deadlineAt: number,
  ): Promise<PrimaryAnswer | Failed> {
    const called = await this.#call(group, mapEpoch, deadlineAt, TRY_MS, (stub, to, header) =>
      stub.handOver({ to, header: { ...header, protocol: RESHARDING_PROTOCOL }, request }),
    );
    return called.type === 'failed' ? called : called.answer;
  }

  /** The same at a member that is frozen, or about to be. */
  async askMember(
    group: ShardGroup,
    member: number,
    request: PrimaryRequest,
    withinMs: number,
  ): Promise<PrimaryAnswer | Failed> {
    const { stub, to } = memberAt<ShardReplicaRpc>(this.#namespace, group, member);
    const header = { protocol: RESHARDING_PROTOCOL, mapEpoch: 0, configVersion: 0, healthEpoch: 0 };
    const answer = await within(stub.handOver({ to, header, request }), withinMs).catch(thrown);
    if (answer !== null && !isFailure(answer)) return answer;
    return { type: 'failed', detail: describeFailure(answer ?? { type: 'timed-out' }, member) };
  }

  async #call<A extends Answer>(
    group: ShardGroup,
    mapEpoch: number,
    deadlineAt: number,
    tryMs: number,
    send: Send<A>,
  ): Promise<Called<A>> {
    // No queue here: the caller keeps what has failed, and submits it again.
    const gate =
      this.#gates.get(group.groupId) ?? new CallGate({ ...CALL_LIMITS, queueMax: 0 }, this.#random);
    this.#gates.set(group.groupId, gate);
    const ticket = gate.enter(this.#now());
    if (ticket.state !== 'admitted') return { type: 'failed', detail: 'the shard is overloaded' };
    const called = await this.#untilAnswered(gate, ticket, group, deadlineAt, tryMs, (call, patience) =>
      this.#try(group, mapEpoch, call, send, patience),
    );
    gate.leave(ticket, called.type === 'failed' && !called.isMoved, this.#now());
    return called;
  }

  async #untilAnswered<A extends Answer>(
    gate: CallGate,
    ticket: Ticket,
    group: ShardGroup,
    deadlineAt: number,
    tryMs: number,
    attempt: (call: GroupCall, patience: Patience) => Promise<A | FailedTry | null>,
  ): Promise<Called<A>> {
    const { groupId, members } = group;
    let call = beginCall(
      this.#hints.get(groupId) ?? { view: 0, primary: 0 },
      this.#relays.via(groupId, this.#now()),
    );
    let wasSent = false;
    for (;;) {
      const startedAt = this.#now();
      const leftMs = Math.max(1, deadlineAt - startedAt);
      const patience = gate.patience(ticket, Math.min(leftMs, tryMs), leftMs <= tryMs);
      const answer = (await attempt(call, patience)) ?? unanswered(ticket);
      if (!isFailure(answer)) {
        gate.answered(this.#now() - startedAt, this.#now());
        const { view } = answer;
        this.#hints.set(groupId, { view, primary: primaryOf(view, members.length) });
        if (asksRelay(call)) this.#relays.served(groupId, call.target, this.#now());
        else this.#relays.forget(groupId);
        return { type: 'answered', answer: answer as Exclude<A, FailedTry>, wasSent };
      }
      if (answer.type === 'threw' && answer.overloaded) gate.overloaded(this.#now());
      wasSent ||= MAY_HAVE_RUN.has(answer.type);
      if (answer.type === 'not-primary' || answer.type === 'deposed')
        this.#hints.set(group.groupId, betterHint(call.hint, answer));
      if (asksRelay(call)) this.#relays.forget(groupId);
      const move = afterFailure(call, answer, deadlineAt - this.#now(), members.length, this.#random.next());
      if (move.type === 'give-up') return { type: 'failed', detail: move.detail, isMoved: move.isMoved };
      if (move.afterMs > 0) await new Promise((resolve) => setTimeout(resolve, move.afterMs));
      call = move.call;
    }
  }

  async #try<A>(
    group: ShardGroup,
    mapEpoch: number,
    call: GroupCall,
    send: Send<A>,
    patience: Patience,
  ): Promise<A | FailedTry | null> {
    const { target: member, suspects } = call;
    const { stub, to } = memberAt<ShardReplicaRpc>(this.#namespace, group, member, NO_RUNTIME_RETRIES);
    const known = { protocol: PROTOCOL_VERSION, mapEpoch, configVersion: 0, healthEpoch: 0 };
    const header = { ...known, suspects, relay: asksRelay(call) };
    try {
      const running = send(stub, to, header);
      for (let waitMs = patience(this.#now()); waitMs > 0; waitMs = patience(this.#now())) {
        const answer = await within(running, waitMs);
        if (answer !== null) return answer;
      }
      return null;
    } catch (error) {
      return thrown(error);
    }
  }
}
