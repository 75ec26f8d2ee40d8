// When one failing URL says too little about its pool to report the pool. test/scenarios/alerts has whole sites.
import { expect, it } from 'vitest';
import type { FailureRun } from '../../../../../core/monitoring/problems/failure-runs.ts';
import { isOfMinorUrl } from '../../../../../core/monitoring/status/minor-url.ts';
import type { Recorded } from '../../../../../core/monitoring/status/status-inputs.ts';

const NOW = 1_000_000;
const run = (more: Partial<FailureRun>): FailureRun => ({
  scope: 'url',
  subject: 'site',
  requests: 20,
  failed: 20,
  since: NOW - 100_000,
  lastAt: NOW,
  after: { requests: 0, failed: 0 },
  ...more,
});
const POOL = run({ scope: 'most-fetches', subject: 'web' });
const feed = (more: Partial<FailureRun> = {}) => run({ url: '/feed', ...more });
const other = (more: Partial<FailureRun>) => run({ url: '/other', failed: 5, ...more });
const RECOVERED = { after: { requests: 1, failed: 0 } };

/** The pool has 1,000 requests on two routes. */
function isMinor(runs: readonly FailureRun[], feedRequests: number | null = 49): boolean {
  const routes = [
    { route: 'site', requests: 600 },
    { route: 'assets', requests: 400 },
    { route: 'elsewhere', requests: 9_000 },
  ];
  const urls = [
    { route: 'elsewhere', name: '/feed', requests: 0 },
    { route: 'site', name: '/other', requests: 0 },
    ...(feedRequests === null ? [] : [{ route: 'site', name: '/feed', requests: feedRequests }]),
  ];
  const recorded = { runs, context: { failures: [], routes, urls } } as unknown as Recorded;
  return isOfMinorUrl(POOL, ['site', 'assets'], recorded, NOW);
}

it.each<[string, FailureRun[]]>([
  ['it alone fails', [feed()]],
  ['it has just over half of the failures', [feed({ failed: 11 })]],
  ['others have too few failures', [other({ failed: 4 }), feed()]],
  ['another pool fails too', [feed(), other({ subject: 'elsewhere' })]],
  ['another URL failed only before', [feed(), other({ lastAt: POOL.since - 1 })]],
  ['another URL has recovered', [feed(), other({ lastAt: NOW - 61_000, ...RECOVERED })]],
])('a rare URL is minor if %s', (_, runs) => {
  expect(isMinor(runs)).toBe(true);
});

it.each<[string, FailureRun[]]>([
  ['no URL has a run', []],
  ['it has only half of the failures', [feed({ failed: 10 })]],
  ['it speaks for its pool', [feed({ speaksForPool: true })]],
  ['it is served stale', [feed({ isStale: true })]],
  ['others fail too', [feed(), other({ failed: 2 }), other({ url: '/third', failed: 3 })]],
  ['another URL has had no request since it failed', [feed(), other({ lastAt: POOL.since })]],
  ['another URL fails on and off', [feed(), other(RECOVERED)]],
])('a rare URL is not minor if %s', (_, runs) => {
  expect(isMinor(runs)).toBe(false);
});

it('a URL with 5 % of its pool’s requests, or an unknown share, is not minor', () => {
  expect([49, 50, null].map((requests) => isMinor([feed()], requests))).toEqual([true, false, false]);
  expect(isOfMinorUrl(POOL, ['site'], { runs: [feed()] } as unknown as Recorded, NOW)).toBe(false);
});
