// Sends commands from an object to the shards. After a failure it follows the same rules as the edges.
import { NO_RUNTIME_RETRIES } from '../../core/overload/backoff.ts';
import { CALL_LIMITS, CallGate, type Patience, type Ticket } from '../../core/overload/call-gate.ts';
import type { Random } from '../../core/random.ts';
import type { CommandResult } from '../../core/replication/state/commands.ts';
import { protocolOfCommands } from '../../core/replication/state/messages.ts';
import { primaryOf } from '../../core/replication/state/quorum.ts';
import type { Viewstamp } from '../../core/replication/state/viewstamp.ts';
import {
  afterFailure,
  asksRelay,
  beginCall,
  betterHint,
  type FailedTry,
  type GroupCall,
  type PrimaryHint,
  thrown,
  unanswered,
} from '../../core/sharding/group-call.ts';
import { Relays } from '../../core/sharding/relays.ts';
import type { ShardGroup } from '../interfaces/directory.ts';
import type {
  MemberAddress,
  ShardReplicaRpc,
  SubmitAnswer,
  SubmitRequest,
} from '../interfaces/shard-replica.ts';
import { within } from './within.ts';

export type Submitted =
  | {
      readonly type: 'results';
      readonly results: readonly CommandResult[];
      readonly bookmark: Viewstamp;
      readonly t?: number | null;
      readonly limitMs: number;
      readonly matched?: number | null;
    }
  | { readonly type: 'failed'; readonly detail: string };

/** A primary that takes longer for one attempt is suspected to be down. */
const TRY_MS = 1_500;

const MAY_HAVE_RUN: ReadonlySet<string> = new Set(['timed-out', 'threw', 'deposed']);

/** `Rpc`: the calls that are needed of it. */
export function memberAt<Rpc>(
  namespace: DurableObjectNamespace,
  { shard, members, newestPurge }: ShardGroup,
  member: number,
  options: object = {},
): { readonly stub: Rpc; readonly to: MemberAddress } {
  const found = members[member];
  if (found === undefined) throw new Error(`Cannot call member ${member} of ${members.length}`);
  const { name, region } = found;
  const locationHint = region as DurableObjectLocationHint;
  const stub = namespace.get(namespace.idFromName(name), { locationHint, ...options }) as unknown as Rpc;
  return { stub, to: { shard, member, name, newestPurge } };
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
    // No queue here: the caller keeps what has failed, and submits it again.
    const gate =
      this.#gates.get(group.groupId) ?? new CallGate({ ...CALL_LIMITS, queueMax: 0 }, this.#random);
    this.#gates.set(group.groupId, gate);
    const ticket = gate.enter(this.#now());
    if (ticket.state !== 'admitted') return { type: 'failed', detail: 'the shard is overloaded' };
    const submitted = await this.#untilAnswered(gate, ticket, group, deadlineAt, (call, patience) =>
      this.#try(group, mapEpoch, call, { requests, counts }, patience),
    );
    gate.leave(ticket, submitted.type === 'failed', this.#now());
    return submitted;
  }

  async #untilAnswered(
    gate: CallGate,
    ticket: Ticket,
    group: ShardGroup,
    deadlineAt: number,
    attempt: (call: GroupCall, patience: Patience) => Promise<SubmitAnswer | FailedTry | null>,
  ): Promise<Submitted> {
    const { groupId, members } = group;
    let call = beginCall(
      this.#hints.get(groupId) ?? { view: 0, primary: 0 },
      this.#relays.via(groupId, this.#now()),
    );
    let wasSent = false;
    for (;;) {
      const startedAt = this.#now();
      const leftMs = Math.max(1, deadlineAt - startedAt);
      const patience = gate.patience(ticket, Math.min(leftMs, TRY_MS), leftMs <= TRY_MS);
      const answer = (await attempt(call, patience)) ?? unanswered(ticket);
      if (answer.type === 'threw' && answer.overloaded) gate.overloaded(this.#now());
      if (answer.type === 'results') {
        gate.answered(this.#now() - startedAt, this.#now());
        const { view } = answer;
        this.#hints.set(groupId, { view, primary: primaryOf(view, members.length) });
        if (asksRelay(call)) this.#relays.served(groupId, call.target, this.#now());
        else this.#relays.forget(groupId);
        // An earlier attempt may have purged the entries already, so the number is not known.
        return !wasSent ? answer : { ...answer, matched: null };
      }
      wasSent ||= MAY_HAVE_RUN.has(answer.type);
      if (answer.type === 'not-primary' || answer.type === 'deposed')
        this.#hints.set(group.groupId, betterHint(call.hint, answer));
      if (asksRelay(call)) this.#relays.forget(groupId);
      const move = afterFailure(call, answer, deadlineAt - this.#now(), members.length, this.#random.next());
      if (move.type === 'give-up') return { type: 'failed', detail: move.detail };
      if (move.afterMs > 0) await new Promise((resolve) => setTimeout(resolve, move.afterMs));
      call = move.call;
    }
  }

  async #try(
    group: ShardGroup,
    mapEpoch: number,
    call: GroupCall,
    asked: Pick<SubmitRequest, 'requests' | 'counts'>,
    patience: Patience,
  ): Promise<SubmitAnswer | FailedTry | null> {
    const { target: member, suspects } = call;
    const { stub, to } = memberAt<ShardReplicaRpc>(this.#namespace, group, member, NO_RUNTIME_RETRIES);
    const protocol = protocolOfCommands(asked.requests.map(({ command }) => command));
    const known = { protocol, mapEpoch, configVersion: 0, healthEpoch: 0 };
    const header = { ...known, suspects, relay: asksRelay(call) };
    try {
      const running = stub.submit({ ...asked, to, header });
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
