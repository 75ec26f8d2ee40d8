// Decides what a request does that finds another request's fetch in progress: whether it asks the shard now or only
// looks into its isolate's memory, how long it pauses in between, and when it stops waiting. If the fetch is made
// elsewhere, the request gets the response only after it is stored and a read at its own consistency level finds it,
// so the promises of that level hold. If the fetch is made in this isolate, the request may join it earlier, once
// that was confirmed.
import { fieldValue } from '../../http/fields.ts';
import type { StoredResponse } from '../stored-response.ts';
import { entityTagOf } from '../validators.ts';
import type { AwaitedVariant } from './awaited-variant.ts';
import type { Confirmation, Flight, Flights } from './flights.ts';
import type { LocalFetch, SharedAnswer } from './local-fetch.ts';
import type { SharedBody } from './shared-body.ts';

export interface WaitLimits {
  /** How long a request waits for another's fetch of the same key before it fetches itself. */
  readonly waitMs: number;
  readonly pauseMinMs: number;
  readonly pauseMaxMs: number;
}

export const WAIT_LIMITS: WaitLimits = { waitMs: 15_000, pauseMinMs: 2, pauseMaxMs: 64 };

/** Each look is a subrequest, of which Cloudflare's free plan allows a request 50. */
const NOTICE_LOOKS_MAX = 20;

/**
 * The pause before the next look at a notice in the data center's cache: a quarter of the time so far, at least 50 ms.
 * Null after some 7 s: the request then waits at the shard.
 */
export function noticePauseMs(looks: number): number | null {
  return looks < NOTICE_LOOKS_MAX ? 50 * 1.25 ** Math.max(0, looks - 4) : null;
}

/**
 * One fetch may be lost to a purge or with its isolate. If the next leaves nothing either, the response probably cannot
 * be stored, and waiting on would send the isolates to the origin one after the other.
 */
const FETCHES_MAX = 2;

const LENGTH_WAIT_MS = 1_000;
const USED_AS_IT_ARRIVES = /^\s*text\/(?:html|event-stream)\b/i;

/**
 * True while a request should not read along yet. A body of unknown length may outgrow the cache, and without a strong
 * ETag a second fetch may differ: its readers would be tied to the slowest. Most such bodies soon end or outgrow it.
 */
export function waitsForLength(
  { fields, receivedAt }: StoredResponse,
  body: SharedBody,
  nowMs: number,
): boolean {
  if (body.lengthBytes !== null || body.end !== 'open') return false;
  // If memory is short, a body that would fit the cache may pass through, and only its readers get it.
  if (body.pressure !== 'none') return false;
  if (nowMs - receivedAt >= LENGTH_WAIT_MS || entityTagOf(fields)?.weak === false) return false;
  return !USED_AS_IT_ARRIVES.test(fieldValue(fields, 'content-type') ?? '');
}

/** Asks a majority whether all requests that have come by now may join the fetch made here. */
export interface Question {
  readonly localFetch: LocalFetch;
  readonly upTo: number;
}

export class WaitForFlight {
  readonly #flights: Flights;
  readonly #key: string;
  readonly #limits: WaitLimits;
  readonly #until: number;
  #flight: Flight | null;
  /** This request's number in the flight. */
  #number: number;
  #waitedFor: string | null = null;
  #fetchesInVain = 0;
  #isScout = false;
  #goesAlone = false;
  #hasJoined: boolean;
  #pauseMs: number;

  /** `joinsUnasked`: join any fetch made here without asking the shard, not only a crowded one. */
  constructor(flights: Flights, key: string, nowMs: number, limits = WAIT_LIMITS, joinsUnasked = false) {
    this.#flights = flights;
    this.#key = key;
    this.#limits = limits;
    this.#until = nowMs + limits.waitMs;
    this.#pauseMs = limits.pauseMinMs;
    this.#flight = joinsUnasked ? flights.known(key, nowMs) : flights.crowded(key, nowMs);
    this.#number = this.#flight?.enter() ?? 0;
    this.#hasJoined = this.#flight !== null;
  }

  /** True if it has waited for another request's fetch or is about to. */
  get hasJoined(): boolean {
    return this.#hasJoined;
  }

  /** True once the request has waited as long as it may. */
  hasTimedOut(nowMs: number): boolean {
    return nowMs >= this.#until;
  }

  /** The answer that it may use from a fetch made here, or null if there is none yet. */
  answer(nowMs: number): (SharedAnswer & Confirmation) | null {
    const flight = this.#flight;
    return flight === null || flight.isOver ? null : flight.answerFor(this.#number, nowMs);
  }

  /** The request uses that answer. */
  joins(): void {
    if (this.#isScout) this.#flight?.resign();
  }

  /** What to ask a majority, if this request is the scout. */
  question(nowMs: number): Question | null {
    const localFetch = this.#isScout ? this.#flight?.heldHere(nowMs) : null;
    return localFetch && this.#flight ? { localFetch, upTo: this.#flight.arrivals } : null;
  }

  /** Takes in the answer. False: another fetch is in progress. */
  confirms({ localFetch, upTo }: Question, fetchId: string, confirmation: Confirmation): boolean {
    return this.#flight?.confirm(localFetch, fetchId, upTo, confirmation) ?? false;
  }

  /** No answer came, so another request asks. */
  isLeftUnanswered(): void {
    this.#isScout = false;
    this.#flight?.resign();
  }

  /** True if it has waited for a different fetch, which is over. Null = not known which one this is. */
  hasWaitedForAnother(fetchId: string | null): boolean {
    const before = this.#waitedFor;
    this.#waitedFor = fetchId ?? before;
    const isAnother = before !== null && fetchId !== null && before !== fetchId;
    if (isAnother) this.#fetchesInVain += 1;
    return isAnother;
  }

  /** True if the request should ask the shard now. `mayNotShare`: waiting would be useless. */
  asks(nowMs: number, mayNotShare: boolean): boolean {
    const flight = this.#flight;
    this.#goesAlone = mayNotShare || nowMs >= this.#until;
    if (flight?.isWatchedByOther(this.#number, nowMs)) this.#isScout = false;
    if (flight !== null && !flight.isOver && !this.#goesAlone && !flight.mayScout(this.#isScout, nowMs)) {
      return false;
    }
    this.#isScout = flight !== null && !flight.isOver && !this.#goesAlone;
    return true;
  }

  /** True if this request should wait, or go on waiting, for a fetch made elsewhere on behalf of all. Call it often. */
  watches(nowMs: number): boolean {
    return this.#isScout && nowMs < this.#until && (this.#flight?.watch(this.#number, nowMs) ?? false);
  }

  /** Lets later requests for the same variant wait without asking. Call it after `goesOn`. */
  awaits(variant: AwaitedVariant | null): void {
    if (this.#flight !== null && variant !== null) this.#flight.awaited = variant;
  }

  /**
   * The shard had an answer or granted the lease. `isFetching`: the others keep waiting, now for this request's
   * fetch.
   */
  ends(isFetching: boolean): void {
    if (this.#flight === null) return;
    if (isFetching) this.#flight.resign();
    else this.#flight.isOver = true;
  }

  /**
   * Another request has the lease. Returns true if this one should wait for it. `mayServe`: that response could
   * answer it.
   */
  goesOn(nowMs: number, mayServe: boolean): boolean {
    if (this.#goesAlone || !mayServe || this.#fetchesInVain >= FETCHES_MAX) {
      this.#flight?.resign();
      return false;
    }
    if (this.#flight === null || this.#flight.isOver) {
      this.#flight = this.#flights.join(this.#key, nowMs);
      this.#number = this.#flight.enter();
      this.#isScout = this.#flight.mayScout(false, nowMs);
    }
    this.#hasJoined = true;
    return true;
  }

  /** Time until the next look. It doubles up to a limit, and is longer if very many requests wait. */
  pauseMs(): number {
    const pauseMs = this.#pauseMs;
    this.#pauseMs = Math.min(2 * pauseMs, this.#limits.pauseMaxMs);
    return this.#flight?.pauseMs(pauseMs) ?? pauseMs;
  }
}
