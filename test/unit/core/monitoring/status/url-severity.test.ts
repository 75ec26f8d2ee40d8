// When one failing URL is an error, and when a warning. test/scenarios/alerts has whole sites.
import { expect, it } from 'vitest';
import type { RequestLine } from '../../../../../core/control-plane/api/diagnostics.ts';
import { failureContextOf, withUrlRoles } from '../../../../../core/monitoring/metrics/failure-report.ts';
import { TrafficSummary, type UrlCounts } from '../../../../../core/monitoring/metrics/traffic-summary.ts';
import { recordOfResponse } from '../../../../../core/monitoring/metrics/url-record.ts';
import { type FailureRun, withSamples } from '../../../../../core/monitoring/problems/failure-runs.ts';
import type { Recorded } from '../../../../../core/monitoring/status/status-inputs.ts';
import { isOfMinorUrl, isUrlDown } from '../../../../../core/monitoring/status/url-severity.ts';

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
const feed = (more: Partial<FailureRun> = {}) => run({ url: '/feed', role: 'minor', ...more });
const other = (more: Partial<FailureRun>) => run({ url: '/other', failed: 5, ...more });
const RECOVERED = { after: { requests: 1, failed: 0 } };

/** The pool has two routes. `isRecent`: exact counts go back to the first failure. */
function isMinor(runs: readonly FailureRun[], { requests = 1_000, isRecent = true, hits = 0 } = {}): boolean {
  const counts = [
    { route: 'site', count: 0.6 * requests },
    { route: 'assets', count: 0.4 * requests },
    { route: 'elsewhere', count: 9_000 },
  ];
  // The summaries cover ten times as long as the run.
  const summary = new TrafficSummary();
  for (const { route, count } of counts) summary.addRouteRequests(route, '200', 10 * count, []);
  const sources = {
    recent: () => ({ since: 0, summary }),
    exactSince: () => (isRecent ? counts : null),
    cached: () => ({ since: 0, urls: [{ name: '/feed', requests: 10 * hits, hits: 0, missedMax: 0 }] }),
  };
  const context = failureContextOf([POOL, ...runs], sources, NOW);
  return isOfMinorUrl(POOL, ['site', 'assets'], { runs, context } as unknown as Recorded, NOW);
}

it.each<[string, FailureRun[]]>([
  ['it alone fails', [feed()]],
  ['it is served stale', [feed({ isStale: true })]],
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
  ['it is a page or a write', [feed({ role: 'ordinary' })]],
  ['visitors depend on it', [feed({ role: 'essential' })]],
  ['others fail too', [feed(), other({ failed: 2 }), other({ url: '/third', failed: 3 })]],
  ['another URL has had no request since it failed', [feed(), other({ lastAt: POOL.since })]],
  ['another URL fails on and off', [feed(), other(RECOVERED)]],
])('a rare URL is not minor if %s', (_, runs) => {
  expect(isMinor(runs)).toBe(false);
});

it.each([true, false])('its share is that since its first failure, counted exactly: %s', (isRecent) => {
  expect([390, 100].map((requests) => isMinor([feed()], { requests, isRecent }))).toEqual([true, false]);
});

it('its share includes the requests that got it stale', () => {
  expect([30, 300].map((hits) => isMinor([feed({ isStale: true })], { hits }))).toEqual([true, false]);
});

it('a URL with an unknown share is not minor', () => {
  expect(isOfMinorUrl(POOL, ['site'], { runs: [feed()] } as unknown as Recorded, NOW)).toBe(false);
});

const HTML = ['content-type', 'text/html; charset=utf-8'] as const;
const PRIVATE = ['cache-control', 'private'] as const;

it.each([
  ['essential', 'GET', '/', null],
  ['essential', 'GET', '/checkout', ['GET', 200, [HTML, PRIVATE]]],
  ['essential', 'POST', '/orders/7', ['POST', 303, []]],
  ['ordinary', 'GET', '/article', ['GET', 200, [HTML]]],
  ['ordinary', 'POST', '/', ['GET', 200, [HTML, PRIVATE]]],
  ['ordinary', 'POST', '/xmlrpc.php', ['POST', 403, []]],
  ['minor', 'GET', '/feed', ['GET', 200, [['content-type', 'application/rss+xml'], PRIVATE]]],
  ['minor', 'GET', '/?feed=…', null],
  ['minor', 'GET', '/old', ['GET', 301, [HTML]]],
] as const)('the role is %s if %s %s fails after %j', (role, method, path, before) => {
  const url = `https://shop.test${path}`;
  const ofIsolate = new TrafficSummary();
  const record = before && recordOfResponse(before[0], { status: before[1], fields: before[2] }, 'web/a');
  if (record) ofIsolate.addUrlRecord('site', url, record);
  ofIsolate.addFailure({ at: NOW, route: 'site', url, method } as RequestLine);
  const summary = new TrafficSummary();
  summary.merge(ofIsolate.data());
  expect(withUrlRoles([run({ url })], () => summary)[0]?.role).toBe(role);
});

it('gives each new run of a URL its own role, and keeps those of the others', () => {
  const summary = new TrafficSummary();
  summary.addUrlRecord('other', '/a', { workedAs: ['private-page'] });
  summary.addUrlRecord('site', '/b', { workedAs: ['page'] });
  summary.addFailure({ at: NOW, route: 'site', url: '/c', method: 'POST' } as RequestLine);
  const runs = [run({ url: '/a' }), run({ url: '/b' }), run({ url: '/d', role: 'essential' }), POOL];
  expect(withUrlRoles(runs, () => summary).map(({ role }) => role)).toEqual([
    'minor',
    'ordinary',
    'essential',
    undefined,
  ]);
});

it('a URL that visitors depend on is down only if most of them get an error', () => {
  const changes = [{}, { failed: 10 }, { isStale: true }, { role: 'ordinary' }] as const;
  expect(changes.map((more) => isUrlDown(feed({ role: 'essential', ...more })))).toEqual([
    true,
    false,
    false,
    false,
  ]);
});

/** One batch of a form that is loaded nine times for each submission. Returns the run of its URL. */
function afterBatch(before: FailureRun | undefined, failing: readonly string[], ...methods: string[]) {
  const at = (before?.lastAt ?? NOW) + 10_000;
  const summary = new TrafficSummary();
  for (const method of methods.flatMap((one) => [...Array<string>(9).fill('GET'), one])) {
    summary.addUrlRequest('site', '/form', 1, method === 'OK' ? 'POST' : method);
    if (failing.includes(method))
      summary.addFailure({ at, route: 'site', url: '/form', method } as RequestLine);
  }
  const { requests, failed, writes, onset: [, earlier] = [at, 0] } = summary.urls[0] as UrlCounts;
  const sample = { scope: 'url', subject: 'site', url: '/form', since: at, lastAt: at } as const;
  return withSamples(
    before ? [before] : [],
    [{ ...sample, requests: requests - earlier, failed, earlier, writes }],
    at,
  )[0];
}

it('leaves out the reads of a URL while only its writes fail, until those work again', () => {
  const begun = afterBatch(undefined, ['POST'], 'OK', 'POST', 'POST');
  expect(begun).toMatchObject({ requests: 2, failed: 2, sparedReads: 27 });
  const read = afterBatch({ ...(begun as FailureRun), role: 'essential' }, [], 'GET');
  expect(read).toMatchObject({ after: { requests: 0 }, sparedReads: 37 });
  const lasting = afterBatch(read, ['POST'], 'OK', 'POST', 'POST', 'POST');
  expect(lasting).toMatchObject({ requests: 6, failed: 5, role: 'essential' });
  expect(afterBatch(lasting, [], 'OK')?.after.requests).toBe(1);
});

it('counts the reads of a URL whose writes have never worked, or whose reads fail too', () => {
  const begun = afterBatch(undefined, ['POST'], 'POST', 'POST') as FailureRun;
  expect(afterBatch({ ...begun, role: 'ordinary' }, ['POST'], 'POST', 'POST')).toBeUndefined();
  const all = afterBatch(undefined, ['GET', 'POST'], 'POST');
  expect([all?.requests, all?.sparedReads]).toEqual([10, undefined]);
  expect(afterBatch(all, [], 'GET')?.after.requests).toBe(10);
});
