// Why a request's wait for another request's fetch has ended, as `explain` and the access log show it.

export const WAIT_OUTCOMES = {
  shared: 'it got that response',
  stale: 'it got the stale response, because that fetch failed or was slow',
  uncacheable: 'that response could not be shared',
  failed: 'that fetch failed',
  mismatch: 'that response was another variant, or too old',
  'not-stored': 'that fetch was purged or lost, or stored nothing for this request',
  'timed-out': 'that fetch was overdue',
} as const;

export type WaitOutcome = keyof typeof WAIT_OUTCOMES;

export interface Wait {
  readonly ms: number;
  readonly outcome: WaitOutcome;
}
