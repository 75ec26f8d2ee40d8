// Bounds the extra polls by which isolates report, so that a total outage cannot overload the Directory, and a site that
// always has some errors or slow pages pays little for them. Reports still travel with the regular polls.
import type { BackendAdvice } from './protocol.ts';

export interface PollCredit {
  readonly polls: number;
  /** Epoch ms. */
  readonly at: number;
}

/** Enough to find a few failing backends. */
export const CREDIT_MAX = 200;
const CREDIT_PER_POLL = 0.1;
const CREDIT_PER_MS = 1 / 10_000;
/** How many isolates a busy Directory invites each second. */
export const INVITED_MAX = 20;

export class PollBudget {
  #credit: PollCredit;
  #invited = 0;

  constructor(credit: PollCredit = { polls: CREDIT_MAX, at: 0 }) {
    this.#credit = credit;
  }

  get credit(): PollCredit {
    return this.#credit;
  }

  /** Latencies must not use up what failures need. */
  get isAmple(): boolean {
    return this.#credit.polls > 0.9 * CREDIT_MAX;
  }

  /** Counts a poll, and returns the limit for the isolate that has made it. */
  recordPoll(isExtra: boolean, isBusy: boolean, nowMs: number): BackendAdvice['extraPolls'] {
    const { polls, at } = this.#credit;
    if (Math.floor(at / 1_000) !== Math.floor(nowMs / 1_000)) this.#invited = 0;
    const earned = Math.min(CREDIT_MAX, polls + Math.max(0, nowMs - at) * CREDIT_PER_MS);
    this.#credit = { polls: Math.max(-CREDIT_MAX, earned + (isExtra ? -1 : CREDIT_PER_POLL)), at: nowMs };
    const isSpent = this.#credit.polls < 1;
    if (!isBusy) return isSpent ? 'pause' : undefined;
    return !isSpent && this.#invited++ < INVITED_MAX ? 'soon' : 'none';
  }

  /** Call when reports have led to an ejection. */
  refill(): void {
    this.#credit = { ...this.#credit, polls: CREDIT_MAX };
  }
}
