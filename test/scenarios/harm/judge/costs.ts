// What a run has cost the visitors and the origin, and how much of that a plain proxy could have cost by chance.
import { sum } from '../../../../tools/bench/support/statistics.ts';
import type { History } from '../model/history.ts';
import { type Site, statusAt, type Visit } from '../model/site.ts';
import { type Conditions, PlainProxy } from './plain-proxy.ts';

export interface Costs {
  /** Visits that got an error or a maintenance page. */
  readonly failed: number;
  /** Those, and the ones whose visitor has run out of patience. */
  readonly unanswered: number;
  /** The origin's working time in ms, without scheduled probes. */
  readonly work: number;
}

/** How long a visitor waits beyond the time that the page itself takes. */
const PATIENCE_MS = 10_000;

// The tolerance for chance. It comes from comparing the reference with itself: do not widen it to let the product pass.
const REFERENCE_RUNS = 24;
/** A count may exceed the worst run by this share of the range of all runs, and by `SPARE_REQUESTS` unless none has any. */
const RANGE_SHARE = 0.5;
const SPARE_REQUESTS = 2;
/** The reference's visitors are this much less patient, since it has no round trips to Durable Objects. */
const ROUND_TRIPS_MS = 1_000;
const WORK_RATIO_MAX = 1.05;
/** On an idle site, a few probes and retests exceed any ratio. */
const SPARE_WORK_MS = 3_000;

/** A visit that the origin itself fails is lost behind any proxy. */
export const isJudged = ({ healthyUntilMs }: Site, { atMs, resource }: Visit): boolean =>
  atMs < healthyUntilMs && statusAt(resource, atMs) < 500;

export function costsOf(site: Site, { answers, fetches }: History, patienceMs = PATIENCE_MS): Costs {
  const maintenance = site.servers.find(({ role }) => role === 'maintenance')?.id;
  let [failed, late] = [0, 0];
  for (const [index, visit] of site.visits.entries()) {
    if (!isJudged(site, visit)) continue;
    const answer = answers[index];
    const { workMs, holdMs = 0 } = visit.resource;
    const rightStatuses = [200, statusAt(visit.resource, visit.atMs)];
    if (!answer || !rightStatuses.includes(answer.status) || answer.server === maintenance) failed++;
    else if (answer.atMs - visit.atMs > workMs + holdMs + patienceMs) late++;
  }
  const counted = fetches.filter(
    ({ purpose, sentMs }) => purpose !== 'probe' && sentMs < site.healthyUntilMs,
  );
  return { failed, unanswered: failed + late, work: Math.round(sum(counted.map(({ workMs }) => workMs))) };
}

/** A withdrawal can help or hurt, and the product is owed neither, so the reference runs with and without them. */
export function limitsFor(conditions: Conditions): Costs {
  const limits = limitsUnder(conditions);
  if (conditions.withdrawals.length === 0) return limits;
  const without = limitsUnder({ ...conditions, withdrawals: [] });
  const higher = (cost: keyof Costs): number => Math.max(limits[cost], without[cost]);
  return { failed: higher('failed'), unanswered: higher('unanswered'), work: higher('work') };
}

function limitsUnder(conditions: Conditions): Costs {
  const runs = Array.from({ length: REFERENCE_RUNS }, (_, seed) =>
    costsOf(conditions.site, new PlainProxy(conditions, seed).run(), PATIENCE_MS - ROUND_TRIPS_MS),
  );
  const workMs = Math.max(...runs.map(({ work }) => work));
  return {
    failed: countLimit(runs.map(({ failed }) => failed)),
    unanswered: countLimit(runs.map(({ unanswered }) => unanswered)),
    work: Math.round(Math.max(WORK_RATIO_MAX * workMs, workMs + SPARE_WORK_MS)),
  };
}

function countLimit(counts: readonly number[]): number {
  const [best, worst] = [Math.min(...counts), Math.max(...counts)];
  return worst === 0 ? 0 : worst + Math.ceil(RANGE_SHARE * (worst - best)) + SPARE_REQUESTS;
}
