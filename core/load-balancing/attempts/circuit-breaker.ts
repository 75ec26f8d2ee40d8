// A circuit breaker for one backend: after too many failures the backend gets no requests for a while, then a few
// trial requests decide (Nygard, "Release It!", 2007; ratio over a window as in Hystrix). It is stricter than an
// ejection: an open circuit is never tried as a last resort, so an overloaded backend can recover.
import { SlidingWindowCounter } from './sliding-window-counter.ts';

export interface CircuitParameters {
  /** Share of the requests in the window, 0–1. */
  readonly failureRatio: number;
  /** Fewest requests in the window for the ratio to count. */
  readonly minRequests: number;
  readonly windowMs: number;
  readonly openMs: number;
  /** Trial requests after `openMs`. All must succeed. */
  readonly halfOpenMax: number;
}

export type CircuitState = 'closed' | 'open' | 'half-open';

/** The new state after a call, or null if nothing changed. Reported as an event. */
export type CircuitChange = CircuitState | null;

/** `unknown` means that the outcome is not attributable to the backend. */
export type TrialEnd = 'success' | 'failure' | 'unknown';

/** Numbers the periods between changes of state. A request counts only for the period in which it was sent. */
export type CircuitGeneration = number;

export class CircuitBreaker {
  #parameters: CircuitParameters;
  #counts: SlidingWindowCounter;
  #state: CircuitState = 'closed';
  #era: CircuitGeneration = 0;
  /** Epoch ms. */
  #openUntil = 0;
  /** When each trial under way was sent. */
  #trials: number[] = [];
  #successes = 0;

  constructor(parameters: CircuitParameters) {
    this.#parameters = parameters;
    this.#counts = new SlidingWindowCounter(parameters.windowMs);
  }

  /** Takes new parameters. State and counts stay, unless the length of the window changes. */
  reconfigure(parameters: CircuitParameters): void {
    this.#parameters = parameters;
    if (parameters.windowMs !== this.#counts.windowMs)
      this.#counts = new SlidingWindowCounter(parameters.windowMs);
  }

  /** An open circuit whose time is over counts as half-open. O(1). */
  stateAt(nowMs: number): CircuitState {
    return this.#state === 'open' && nowMs >= this.#openUntil ? 'half-open' : this.#state;
  }

  /** Whether one more request may be sent. O(1) unless half-open, then O(halfOpenMax). */
  allowsRequest(nowMs: number): boolean {
    const state = this.stateAt(nowMs);
    if (state !== 'half-open') return state === 'closed';
    if (this.#state === 'open') return true;
    return this.#successes + this.#activeTrials(nowMs) < this.#parameters.halfOpenMax;
  }

  /**
   * Returns the ms until another request may be sent. It is 0 unless the circuit is open, even while trials are under
   * way, since they may end at any time.
   */
  msUntilAllowed(nowMs: number): number {
    return this.stateAt(nowMs) === 'open' ? this.#openUntil - nowMs : 0;
  }

  /** Records a request that `allowsRequest` allowed. */
  recordSent(nowMs: number): { readonly era: CircuitGeneration; readonly change: CircuitChange } {
    let change: CircuitChange = null;
    if (this.#state === 'open' && nowMs >= this.#openUntil) {
      this.#trials = [];
      this.#successes = 0;
      change = this.#transitionTo('half-open');
    }
    if (this.#state === 'half-open') this.#trials.push(nowMs);
    return { era: this.#era, change };
  }

  /** Records that the request's response headers came, or that it failed. O(1) unless half-open. */
  recordEnded(era: CircuitGeneration, sentAt: number, end: TrialEnd, nowMs: number): CircuitChange {
    if (era !== this.#era) return null;
    if (this.#state === 'half-open') return this.#endTrial(sentAt, end, nowMs);
    if (this.#state === 'open' || end === 'unknown') return null;
    this.#counts.add(1, end === 'failure' ? 1 : 0, nowMs);
    return end === 'failure' ? this.#openIfFailing(nowMs) : null;
  }

  /** Records that the body of that response was truncated, so that its success becomes a failure. */
  recordTruncated(era: CircuitGeneration, nowMs: number): CircuitChange {
    if (era !== this.#era || this.#state === 'open') return null;
    if (this.#state === 'half-open') return this.#open(nowMs);
    this.#counts.add(0, 1, nowMs);
    return this.#openIfFailing(nowMs);
  }

  #openIfFailing(nowMs: number): CircuitChange {
    const { minRequests, failureRatio } = this.#parameters;
    const { all, some } = this.#counts.atMost(nowMs);
    return all >= minRequests && some >= failureRatio * all ? this.#open(nowMs) : null;
  }

  #endTrial(sentAt: number, end: TrialEnd, nowMs: number): CircuitChange {
    if (end === 'failure') return this.#open(nowMs);
    const at = this.#trials.indexOf(sentAt);
    if (at !== -1) this.#trials.splice(at, 1);
    if (end === 'unknown') return null;
    this.#successes++;
    return this.#successes >= this.#parameters.halfOpenMax ? this.#transitionTo('closed') : null;
  }

  #open(nowMs: number): CircuitChange {
    this.#openUntil = nowMs + this.#parameters.openMs;
    return this.#transitionTo('open');
  }

  #transitionTo(state: CircuitState): CircuitState {
    this.#state = state;
    this.#era++;
    this.#counts.clear();
    return state;
  }

  /** A trial that takes longer than the circuit was open no longer blocks others. */
  #activeTrials(nowMs: number): number {
    this.#trials = this.#trials.filter((sentAt) => nowMs - sentAt < this.#parameters.openMs);
    return this.#trials.length;
  }
}
