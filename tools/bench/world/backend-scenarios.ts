// Scenarios in which short-lived isolates balance over three backends, of which one fails, hangs or slows down.
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import { STRATEGY_TYPES } from '../../../core/strategy-traits.ts';
import type { BackendFault } from '../../world/world-protocol.ts';
import { type NumberRow, row } from '../report/number-row.ts';
import { sum } from '../support/statistics.ts';
import type { WorldRunResult } from './play.ts';
import { pagesOf, type Scenario, SITE, type StrategyType } from './scenario.ts';
import type { Site } from './traffic.ts';

/** It comes first and has a third of the weight, so that every strategy uses it. */
const FAULTY_HOST = 'a.origin.test';
const WEIGHTS = { a: 2, b: 1, c: 3 };
const HEALTHY_SECONDS = 60;

/** Nothing is cached, so each request needs a backend. */
export function threeBackends(type: StrategyType, hasProbes: boolean, attemptMs?: number): ConfigDocument {
  const backends = Object.entries(WEIGHTS).map(([id, weight]) => ({
    id,
    url: `http://${id}.origin.test`,
    ...(type.startsWith('weighted') && { weight }),
  }));
  return {
    pools: {
      web: {
        backends,
        strategy: { type },
        ...(hasProbes && { health: { path: '/health' } }),
        ...(attemptMs && { timeouts: { attemptMs, totalMs: 2 * attemptMs } }),
      },
    },
    routes: [{ id: 'proxied', pool: 'web' }],
  };
}

/** The fault begins when the counting does. */
export const siteWith = (type: BackendFault['type'] | null, isolateRequests: number): Site => ({
  ...SITE,
  rps: 1,
  pages: pagesOf(200),
  isolateRequests,
  warmUpSeconds: HEALTHY_SECONDS,
  seconds: 300,
  backendFaults: type === null ? [] : [{ host: FAULTY_HOST, type, fromMs: 1_000 * HEALTHY_SECONDS }],
});

export const faultyShare = ({ originRequests }: WorldRunResult): number =>
  (originRequests[FAULTY_HOST] ?? 0) / sum(Object.values(originRequests));

/** Plays each strategy with and without probes; with `--quick`, only the first strategy. */
function forStrategies(
  fault: BackendFault['type'] | null,
  usual: readonly StrategyType[],
  rowsOf: (played: WorldRunResult, variant: string, strategy: StrategyType) => NumberRow[],
  attemptMs?: number,
): Scenario['run'] {
  return async ({ quick, strategies = quick ? usual.slice(0, 1) : usual, isolateRequests, compare }) => {
    const variants = strategies.flatMap((strategy) =>
      [true, false].map((hasProbes) => ({
        variant: `${strategy}, ${hasProbes ? 'probes' : 'no probes'}${attemptMs ? `, attemptMs ${attemptMs}` : ''}`,
        site: siteWith(fault, isolateRequests),
        config: threeBackends(strategy, hasProbes, attemptMs),
        strategy,
      })),
    );
    return (await compare(variants)).flatMap((played) => rowsOf(played, played.variant, played.strategy));
  };
}

const hanging = (failedMax: number, attemptMs?: number) =>
  forStrategies(
    'hanging',
    STRATEGY_TYPES,
    ({ failed }, variant) => [
      row(`a backend hangs, ${variant}: failed requests`, failed, 'count', '≤', failedMax),
    ],
    attemptMs,
  );

export const BACKEND_SCENARIOS: readonly Scenario[] = [
  {
    name: 'healthy',
    summary: '1 request/s for five minutes through short-lived isolates to three backends, uncached',
    run: forStrategies(null, ['round-robin', 'peak-ewma'], ({ meanMs, objectCalls, bill }, variant) => [
      row(`healthy backends, ${variant}: mean latency`, meanMs, 'ms'),
      row(`healthy backends, ${variant}: object calls`, objectCalls, 'count'),
      row(`healthy backends, ${variant}: bill for a month`, bill.total, '$'),
    ]),
  },
  {
    name: 'failing',
    summary: 'as healthy, but the first backend responds with 500, except to probes',
    hasFaults: true,
    run: forStrategies('failing', STRATEGY_TYPES, ({ failed }, variant) => [
      row(`a backend responds with 500, ${variant}: failed requests`, failed, 'count', '≤', 20),
    ]),
  },
  {
    name: 'hanging',
    summary: 'as healthy, but the first backend responds only to probes',
    hasFaults: true,
    // No failure shows before the first timeout. The default's further 30 s send the backend 10 more requests.
    run: async (options) => [...(await hanging(30, 30_000)(options)), ...(await hanging(40)(options))],
  },
  {
    name: 'slow',
    summary: 'as healthy, but the first backend takes 1 s instead of 100 ms, except for probes',
    run: forStrategies(
      'slow',
      ['peak-ewma', 'least-requests', 'round-robin'],
      (played, variant, strategy) => {
        const goal = strategy === 'peak-ewma' ? 0.1 : undefined;
        return [
          row(
            `a backend is ten times slower, ${variant}: its share`,
            faultyShare(played),
            'ratio',
            '≤',
            goal,
          ),
        ];
      },
    ),
  },
];
