// The calculations of the resilience lab, from the load's results and the origins' ledgers.
import type { LoopRequest } from '../load/open-loop.ts';
import { median, quantile } from '../support/statistics.ts';

/** How many requests showed their client an error: no complete response, or a status of 500 or more. */
export function failures(requests: readonly Pick<LoopRequest, 'status'>[]): number {
  return requests.filter(({ status }) => status === null || status >= 500).length;
}

/**
 * The median of the q-quantiles of all whole seconds in [fromAt, toAt), so that one second in which the machine
 * stalls does not decide the figure. NaN without a whole second.
 */
export function quantileOfSeconds(
  requests: readonly Pick<LoopRequest, 'at' | 'tookMs'>[],
  { fromAt, toAt }: { readonly fromAt: number; readonly toAt: number },
  q: number,
): number {
  const seconds = Array.from({ length: Math.floor((toAt - fromAt) / 1_000) }, (_, i) => fromAt + 1_000 * i);
  const each = seconds.map((from) =>
    quantile(
      requests.filter(({ at }) => at >= from && at < from + 1_000).map(({ tookMs }) => tookMs),
      q,
    ),
  );
  return median(each);
}

/** How many of the times are in [from, to). */
export function countBetween(instants: readonly number[], fromAt: number, toAt: number): number {
  return instants.filter((at) => at >= fromAt && at < toAt).length;
}

/** The time from `startedAt` to the last of the times, in milliseconds; 0 if none is later. */
export function lastAfterMs(instants: readonly number[], startedAt: number): number {
  return Math.max(0, ...instants.map((at) => at - startedAt));
}

/**
 * One backend's share of all requests in each whole second from `fromAt`, divided by its fair share of 1 / `backends`.
 * `all` contains the times of all backends' requests, including its own. A second without requests is 0.
 */
export function fairnessPerSecond(
  own: readonly number[],
  all: readonly number[],
  backends: number,
  fromAt: number,
  seconds: number,
): number[] {
  return Array.from({ length: seconds }, (_, second) =>
    fairness(own, all, backends, fromAt + 1_000 * second, fromAt + 1_000 * (second + 1)),
  );
}

/** Like `fairnessPerSecond`, for one period. */
export function fairness(
  own: readonly number[],
  all: readonly number[],
  backends: number,
  fromAt: number,
  toAt: number,
): number {
  const total = countBetween(all, fromAt, toAt);
  return total === 0 ? 0 : (backends * countBetween(own, fromAt, toAt)) / total;
}
