// Picks the pools that fail. Their runs count no cache hits, and those of their fetches also count the failures that a
// stale response or a fallback pool has kept from the client.
import type { Config } from '../config/schema/schema.ts';
import { FAILURES_MIN, type FailureRun, isBeyondChance, isOngoing, MOST, runOf } from './failure-runs.ts';

export interface FailingPool {
  readonly name: string;
  /** Too many of its requests fail: those of clients, or else its fetches. */
  readonly some: FailureRun | undefined;
  /** Most of its fetches fail. */
  readonly most: FailureRun | undefined;
}

export const poolsOfRoute = ({ pool, split = [] }: Config['routes'][number]): string[] => [
  ...(pool === undefined ? [] : [pool]),
  ...split.map((part) => part.pool),
];

export const isOfPool = ({ scope, subject }: FailureRun): boolean =>
  scope === 'fetches' || scope === 'most-fetches' || (scope === 'origin' && !subject.includes('/'));

const mostFail = (run: FailureRun): boolean =>
  run.failed >= Math.max(FAILURES_MIN, run.requests) || isBeyondChance(run, MOST);

export function failingPools(runs: readonly FailureRun[], nowMs: number): FailingPool[] {
  const failing = runs.filter(
    (run) =>
      isOfPool(run) &&
      isOngoing(run, nowMs) &&
      (run.scope === 'most-fetches' ? mostFail(run) : isBeyondChance(run)),
  );
  return [...new Set(failing.map(({ subject }) => subject))].map((name) => ({
    name,
    some: runOf(failing, 'origin', name) ?? runOf(failing, 'fetches', name),
    most: runOf(failing, 'most-fetches', name),
  }));
}
