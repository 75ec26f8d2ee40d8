// Admission control (a concurrency limit with a queue) and timeouts for one kind of call to one shard. It distinguishes
// three cases: a slow shard is waited for, an overloaded one sheds calls, and an unresponsive one opens a circuit
// breaker if `hasFallback`.
//
// Timeouts count the caller's timer ticks, not the clock. A late tick counts no more than a punctual one, so time in
// which the caller's own event loop was too busy to read replies is not held against the shard.
import type { Random } from '../random.ts';
import { Backoff, type BackoffRange } from './backoff.ts';

export interface GateLimits {
  readonly inFlightMax: number;
  readonly queueMax: number;
  /** True if the gate has a circuit breaker, whose refused calls fall back to the origin. */
  readonly hasFallback: boolean;
  /** Overrides `WAIT_MAX_MS`. */
  readonly waitMaxMs?: number;
}

export const LOOKUP_LIMITS: GateLimits = { inFlightMax: 128, queueMax: 2_048, hasFallback: true };
/**
 * For bodies that turned out too large to share a call. They queue separately, so that small hits do not wait behind
 * them. The breaker of the first call has already checked the shard. The wait is long, since a client would otherwise
 * spend that time on a download that shares the same bandwidth with all others.
 */
export const LARGE_LOOKUP_LIMITS: GateLimits = {
  inFlightMax: 32,
  queueMax: 2_048,
  hasFallback: false,
  waitMaxMs: 60_000,
};
/** Higher, since one request may start thousands of key-value operations. */
export const CALL_LIMITS: GateLimits = { inFlightMax: 1_024, queueMax: 16_384, hasFallback: false };

/** A call that has waited this long for a shard that replies to others is shed. */
export const WAIT_MAX_MS = 10_000;
/** No load explains a longer silence. */
export const SILENCE_MAX_MS = 3_000;
const SILENCE_MIN_MS = 400;
/**
 * A load spike begins with a silence, and the more calls wait, the more it costs the origin if the breaker opens
 * wrongly.
 */
const SILENCE_PER_CALL_MS = 50;
const TICK_MS = 100;
const QUEUE_TICK_MS = 500;
/** A lower latency may replace the peak after `PEAK_HOLD_MS`, and the peak expires after `PEAK_TTL_MS`. */
const PEAK_HOLD_MS = 2_000;
const PEAK_TTL_MS = 30_000;
/** A ticket without a tick for this long belongs to a request that was cancelled. */
const ABANDONED_MS = 5_000;
/** The breaker closes by itself unless a failed probe renews it. */
const OPEN_MS = 5_000;
/** Calls wait this long for a probe that has just been sent. */
const PROBE_GRACE_MS = 100;
const BACKOFF: BackoffRange = { minMs: 100, maxMs: 1_000 };

/** Called before the first wait and after each one that elapses. Returns how long to wait next; 0 means timed out. */
export type AdaptiveTimeout = (nowMs: number) => number;

/** One operation, with all its attempts. Only its gate changes it. */
export interface Ticket {
  state: 'queued' | 'admitted' | 'shed' | 'unavailable';
  readonly arrivedAt: number;
  readonly repliesAtArrival: number;
  /** The time and the gate's count of replies at the last tick. */
  tickedAt: number;
  replies: number;
  silentMs: number;
  wake: (() => void) | null;
}

export class CallGate {
  readonly #limits: GateLimits;
  readonly #inFlight = new Set<Ticket>();
  /** Oldest first. */
  readonly #queue = new Set<Ticket>();
  readonly #overload: Backoff;
  readonly #probes: Backoff;
  #replies = 0;
  /** The longest that any call has waited since the last reply. */
  #silentMs = 0;
  #peak = { latencyMs: 0, at: Number.NEGATIVE_INFINITY };
  #openUntil = Number.NEGATIVE_INFINITY;
  #probedAt = Number.NEGATIVE_INFINITY;
  #sweptAt = Number.NEGATIVE_INFINITY;

  constructor(limits: GateLimits, random: Random) {
    this.#limits = limits;
    this.#overload = new Backoff(random);
    this.#probes = new Backoff(random);
  }

  /** Only an `admitted` ticket may call, and it must `leave` afterwards. Amortized O(1). */
  enter(nowMs: number): Ticket {
    this.#releaseAbandoned(nowMs);
    const state = this.#admission(nowMs);
    const replies = this.#replies;
    const ticket: Ticket = {
      state,
      arrivedAt: nowMs,
      repliesAtArrival: replies,
      tickedAt: nowMs,
      replies,
      silentMs: 0,
      wake: null,
    };
    if (state === 'admitted') this.#inFlight.add(ticket);
    if (state === 'queued') this.#queue.add(ticket);
    return ticket;
  }

  /** Ends when the ticket is out of the queue. `wake` is called if another operation takes it out. */
  queueTimeout(ticket: Ticket, deadlineMs: number, wake: () => void): AdaptiveTimeout {
    let tickMs = 0;
    ticket.wake = wake;
    return (nowMs) => {
      this.#tick(ticket, tickMs, nowMs);
      this.#releaseAbandoned(nowMs);
      if (this.#isOverdue(ticket, nowMs)) this.#dequeue(ticket, 'shed');
      else if (ticket.silentMs > Math.max(deadlineMs, SILENCE_MAX_MS)) this.#dequeue(ticket, 'unavailable');
      tickMs = QUEUE_TICK_MS;
      return ticket.state === 'queued' ? tickMs : 0;
    };
  }

  /**
   * Returns the timeout for one attempt: `limitMs`, or longer while the shard's replies are slow. `isLast`: the
   * deadline leaves no time for another replica, so waiting delays no failover. If the ticket is `shed` afterwards,
   * there must be no retry.
   */
  attemptTimeout(ticket: Ticket, limitMs: number, isLast: boolean): AdaptiveTimeout {
    let waitedMs = 0;
    let tickMs = 0;
    return (nowMs) => {
      waitedMs += tickMs;
      this.#tick(ticket, tickMs, nowMs);
      tickMs = waitedMs < limitMs ? Math.min(TICK_MS, limitMs - waitedMs) : TICK_MS;
      if (waitedMs < limitMs) return tickMs;
      const waitingCalls = isLast && this.#limits.hasFallback ? this.#inFlight.size + this.#queue.size : 0;
      const isSlow =
        waitedMs <
        Math.max(this.#slowMs(nowMs), Math.min(waitingCalls * SILENCE_PER_CALL_MS, SILENCE_MAX_MS));
      if (!isSlow || ticket.silentMs >= SILENCE_MAX_MS || this.isOpen(nowMs)) return 0;
      if (!this.#isOverdue(ticket, nowMs)) return tickMs;
      ticket.state = 'shed';
      return 0;
    };
  }

  /** The shard has served a call, however late. */
  recordReply(latencyMs: number, nowMs: number): void {
    this.#replies += 1;
    this.#silentMs = 0;
    this.#openUntil = Number.NEGATIVE_INFINITY;
    this.#probes.recordSuccess();
    if (this.#overload.leftMs(nowMs) === 0) this.#overload.recordSuccess();
    if (latencyMs >= this.#peak.latencyMs || nowMs - this.#peak.at >= PEAK_HOLD_MS) {
      this.#peak = { latencyMs, at: nowMs };
    }
  }

  /** The runtime has refused a call as overloaded: the shard is alive, and gets no new call for a moment. */
  recordOverload(nowMs: number): void {
    this.#openUntil = Number.NEGATIVE_INFINITY;
    this.#overload.recordFailure(nowMs, BACKOFF);
    for (const ticket of this.#queue) this.#dequeue(ticket, 'shed');
  }

  /** `hasFailed`: no replica served it, for a reason other than overload. */
  leave(ticket: Ticket, hasFailed: boolean, nowMs: number): void {
    this.#inFlight.delete(ticket);
    const isSilent = ticket.repliesAtArrival === this.#replies || this.#isSilent(nowMs);
    if (hasFailed && isSilent && this.#limits.hasFallback) {
      this.#openUntil = nowMs + OPEN_MS;
      for (const queued of this.#queue) this.#dequeue(queued, 'unavailable');
    }
    this.#admitQueued();
  }

  /** True while the breaker refuses calls. Any reply closes it. */
  isOpen(nowMs: number): boolean {
    return nowMs < this.#openUntil;
  }

  /** A ticket for the one probe of an open breaker; null if none is due. It ends by `endProbe`. */
  beginProbe(nowMs: number): Ticket | null {
    const isDue = nowMs - this.#probedAt >= ABANDONED_MS && this.#probes.leftMs(nowMs) === 0;
    if (!isDue || !this.isOpen(nowMs)) return null;
    this.#probedAt = nowMs;
    this.#openUntil = nowMs + OPEN_MS;
    return { ...this.enter(nowMs), state: 'admitted' };
  }

  endProbe(nowMs: number): void {
    this.#probedAt = Number.NEGATIVE_INFINITY;
    if (!this.isOpen(nowMs)) return;
    this.#openUntil = nowMs + OPEN_MS;
    this.#probes.recordFailure(nowMs, BACKOFF);
  }

  /** How long to wait before entering an open gate, since the shard may be back. */
  graceMs(nowMs: number): number {
    return Math.max(0, PROBE_GRACE_MS - Math.max(0, nowMs - this.#probedAt));
  }

  #admission(nowMs: number): Ticket['state'] {
    if (this.isOpen(nowMs)) return 'unavailable';
    if (this.#overload.leftMs(nowMs) > 0) return 'shed';
    if (this.#inFlight.size < this.#limits.inFlightMax) return 'admitted';
    if (this.#queue.size < this.#limits.queueMax) return 'queued';
    return this.#isSilent(nowMs) ? 'unavailable' : 'shed';
  }

  #tick(ticket: Ticket, tickMs: number, nowMs: number): void {
    ticket.silentMs = ticket.replies === this.#replies ? ticket.silentMs + tickMs : 0;
    ticket.replies = this.#replies;
    ticket.tickedAt = nowMs;
    if (ticket.state === 'admitted') this.#silentMs = Math.max(this.#silentMs, ticket.silentMs);
  }

  /** The wait that recent latencies explain. */
  #slowMs(nowMs: number): number {
    return nowMs - this.#peak.at < PEAK_TTL_MS ? 2 * this.#peak.latencyMs : 0;
  }

  #isSilent(nowMs: number): boolean {
    return this.#silentMs >= Math.min(Math.max(SILENCE_MIN_MS, this.#slowMs(nowMs)), SILENCE_MAX_MS);
  }

  #isOverdue({ arrivedAt, repliesAtArrival }: Ticket, nowMs: number): boolean {
    const { waitMaxMs = WAIT_MAX_MS } = this.#limits;
    return nowMs - arrivedAt >= waitMaxMs && repliesAtArrival < this.#replies && !this.#isSilent(nowMs);
  }

  #admitQueued(): void {
    for (const ticket of this.#queue) {
      if (this.#inFlight.size >= this.#limits.inFlightMax) return;
      this.#inFlight.add(ticket);
      this.#dequeue(ticket, 'admitted');
    }
  }

  #dequeue(ticket: Ticket, state: Ticket['state']): void {
    if (!this.#queue.delete(ticket)) return;
    ticket.state = state;
    ticket.wake?.();
  }

  /** Releases the permits of cancelled requests, which run no `finally` and so never call `leave`. */
  #releaseAbandoned(nowMs: number): void {
    if (nowMs - this.#sweptAt < QUEUE_TICK_MS) return;
    this.#sweptAt = nowMs;
    for (const ticket of this.#inFlight) {
      if (nowMs - ticket.tickedAt < ABANDONED_MS) continue;
      this.#inFlight.delete(ticket);
      // The iteration reaches the successor, which may be abandoned too.
      this.#admitQueued();
    }
  }
}
