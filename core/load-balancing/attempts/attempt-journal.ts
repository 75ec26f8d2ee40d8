// Types that record the attempts of one client request (first try, retries and hedges to backends): how each one ended,
// and why another one followed or not. The `explain` diagnostics show the same words.
import type { NotRepeatable } from './repeatable.ts';

/** The condition of `retry` that the end of an attempt meets. */
export type RetryReason = 'connect-failure' | 'gateway-error' | 'timeout' | 'status';

/** The backend was busy and shed the request. Other backends are tried, or the same ones after a pause. */
export type RefusedReason = 'refused';

/**
 * Why no attempt follows. `good`: the response gives no reason for another. `not-configured`: no condition of `retry`
 * covers the failure. `deadline`: the time for the request would run out. `no-backend`: none may be tried.
 * `other-quicker`, `other-better`: the response comes from a parallel attempt. `refused-by-all`: no backend that was
 * tried had capacity, even after the pauses. `client-left`: nobody waits for the response any more.
 */
export type LastReason =
  | 'good'
  | 'not-configured'
  | 'attempts-max'
  | NotRepeatable
  | 'retry-after-too-long'
  | 'deadline'
  | 'budget'
  | 'no-backend'
  | 'other-quicker'
  | 'other-better'
  | 'refused-by-all'
  | 'client-left';

/** What follows an attempt. */
export type NextStep =
  | { readonly type: 'retry'; readonly because: RetryReason | RefusedReason; readonly waitMs: number }
  | { readonly type: 'last'; readonly because: LastReason };

export interface AttemptRecord {
  readonly backend: string;
  readonly kind: 'first' | 'retry' | 'hedge';
  /** Epoch ms: when it was sent, and when the response headers arrived or it failed. */
  readonly startedAt: number;
  readonly endedAt: number;
  /**
   * `given-up`: cancelled because another attempt got a response, or failed through the client's fault.
   * `refused`: the backend was busy.
   */
  readonly outcome:
    | 'answered'
    | 'refused'
    | 'origin-unreachable'
    | 'origin-protocol'
    | 'origin-timeout'
    | 'given-up';
  /** Status of the response, or null. */
  readonly status: number | null;
  readonly next: NextStep;
}
