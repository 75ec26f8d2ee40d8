// What single views work out: events, explanations, purges, repairs and outcomes of the cache.
import { describe, expect, it } from 'vitest';
import type { Explained } from '../../../core/control-plane/api/explain.ts';
import type { Shard, ShardReplica } from '../../../core/control-plane/api/status.ts';
import { joinEvents } from '../../../dashboard/api/join-events.ts';
import { linesOf } from '../../../dashboard/parts/event-lines.ts';
import { replicaColumns } from '../../../dashboard/parts/replica-columns.ts';
import { isTruncated, notCachedUrls, requestsText } from '../../../dashboard/views/cache/demand-text.ts';
import {
  hitRatio,
  notCacheableRatio,
  outcomeLines,
  outcomesOf,
} from '../../../dashboard/views/cache/outcomes.ts';
import { intendedPrefix, purgeRequest } from '../../../dashboard/views/cache/purge-request.ts';
import { candidateSummary } from '../../../dashboard/views/explain/candidate-summary.ts';
import { parseHeaders } from '../../../dashboard/views/explain/parse-headers.ts';
import { stopsOf } from '../../../dashboard/views/explain/stops.ts';
import {
  CACHE_DECISIONS,
  CACHE_REASONS,
  EDGE_ERROR_TERMS,
  QUEUE_ENDS,
  RULES,
} from '../../../dashboard/views/explain/terms.ts';
import { checkReset, checkResync } from '../../../dashboard/views/shards/repairs.ts';
import { lacksValues, sharedOrigin, withGaps, withoutOrigin } from '../../../dashboard/words/urls.ts';
import { EDGE_ERRORS } from '../../../worker/data-plane/request/edge-error.ts';

describe('events', () => {
  const event = (id: number, at: number, words: string | null) => ({
    id,
    at,
    type: '',
    subject: '',
    time: '',
    detail: {},
    words,
    isTrouble: true,
  });

  it('that go on and on are one line, and begin again after a pause', () => {
    const events = [
      event(6, 500_000, 'a fails'),
      event(5, 499_000, 'b fails'),
      event(4, 498_000, 'a fails'),
      event(3, 490_000, null),
      event(2, 450_000, 'a fails'),
      event(1, 10_000, 'a fails'),
    ];
    expect(linesOf(events).map(({ text, times, since }) => [text, times, since])).toEqual([
      ['A fails', 3, 450_000],
      ['B fails', 1, 499_000],
      ['A fails', 1, 10_000],
    ]);
  });

  it('of many backends of a pool are one line, if the cause is the same', () => {
    const down = (id: number, subject: string, cause: string) => ({
      ...event(id, 1_000 - id, `backend ${subject} is unhealthy: ${cause}`),
      type: 'backend-unhealthy',
      subject,
    });
    const changed = { ...event(5, 1, 'configuration 7'), type: 'config-changed', detail: { version: 7 } };
    const events = [
      down(1, 'web/a', 'refused'),
      down(2, 'api/a', 'refused'),
      down(3, 'web/b', 'refused'),
      down(4, 'web/c', 'timeout'),
      changed,
    ];
    expect(linesOf(events).map(({ backends, version }) => [[...backends], version])).toEqual([
      [['web/a', 'web/b'], null],
      [['api/a'], null],
      [['web/c'], null],
      [[], 7],
    ]);
  });

  it('stay known when newer ones fill the page', () => {
    const known = [event(2, 2, 'x'), event(1, 1, 'x')];
    expect(joinEvents([event(-1, 3, 'x')], [event(3, 3, 'x')]).map(({ id }) => id)).toEqual([3]);
    expect(joinEvents(known, [event(3, 3, 'x'), event(2, 2, 'x')]).map(({ id }) => id)).toEqual([3, 2, 1]);
  });
});

describe('an explanation', () => {
  const candidate = (backend: string, order: number, reason: string) => ({
    backend,
    order,
    score: null,
    accepted: reason === 'healthy',
    reason,
  });
  const explained: Explained = {
    configVersion: 2,
    healthEpoch: 0,
    passedOver: [],
    rules: [],
    slot: null,
    tiers: [],
    route: 'api',
    cacheKey: null,
    shard: null,
    cache: { decision: 'off', reason: 'caching is off for this route' },
    pool: 'api',
    poolPath: [{ pool: 'api', reason: 'route' }],
    candidates: [candidate('a', 1, 'unhealthy'), candidate('b', 2, 'healthy'), candidate('c', 3, 'disabled')],
    chosen: 'b',
    plan: null,
  };
  const line = (one: Explained) => stopsOf(one).map(({ name, what }) => `${name} ${what}`);

  it('names backends that were passed over before the one that takes the request', () => {
    expect(line(explained)).toEqual(['Route api', 'Cache off', 'Pool api', 'Skipped a', 'Goes to b']);
  });

  it('shows a rewrite that was followed before the route, and a possible one after it', () => {
    const candidates = [
      { path: '/a.html', route: 'api' },
      { path: '/b.html', route: null },
    ];
    const rewrite = { route: 'api', onStatus: [404], keepStatus: false, candidates };
    expect(line({ ...explained, rewrite }).slice(0, 3)).toEqual([
      'Route api',
      'Rewrite /a.html (route api), then /b.html (no route)',
      'Cache off',
    ]);
    expect(stopsOf({ ...explained, rewrite })[1]?.why).toContain('404');
    const followed = { ...explained, rewrite: { ...rewrite, route: 'old' }, rewrittenTo: '/a.html' };
    expect(line(followed)).toEqual(['Rewritten to /a.html', ...line(explained)]);
    expect(stopsOf(followed)[0]?.why).toContain('old');
  });

  it('counts the candidates by reason', () => {
    const many = Array.from({ length: 200 }, (_, i) =>
      candidate(`b${i}`, i, i % 8 === 0 ? 'unhealthy' : 'healthy'),
    );
    expect(candidateSummary(many, 0)).toBe('200 backends: 175 healthy, 25 unhealthy.');
    expect(candidateSummary(many.slice(1, 3), 198)).toBe('200 backends: 2 healthy, 198 not recorded.');
  });

  it('ends where the request ends', () => {
    expect(line({ ...explained, route: null })).toEqual(['Route none']);
    expect(line({ ...explained, cache: { decision: 'hit', reason: '' } }).at(-1)).toBe('Served by the cache');
    expect(line({ ...explained, chosen: null }).at(-1)).toBe('Goes to none');
  });

  it('names what is removed, and the rule that responds or refuses', () => {
    const removed = { cookies: ['_ga'], query: ['utm_a'] };
    expect(line({ ...explained, removed })[1]).toBe('Removed cookie _ga, parameter utm_a');
    const rules = [{ rule: 'respond', passes: false, reason: 'the edge answers 301' }];
    expect(line({ ...explained, rules })).toEqual(['Route api', `Served by ${RULES.respond}`]);
    expect(line({ ...explained, rules, location: '/new' })).toEqual(['Route api', 'Location /new']);
    const refusal = { rule: 'basic-auth', passes: false, reason: 'no password' };
    expect(line({ ...explained, rules: [refusal] })).toEqual(['Route api', `Ends at ${RULES['basic-auth']}`]);
  });

  it('shows the attempts of a live request', () => {
    const attempt = { kind: 'first', startedAt: 0, endedAt: 1, next: { type: 'last', because: 'good' } };
    const live = {
      ...explained,
      id: 'x',
      at: 0,
      request: { method: 'GET', url: '/' },
      status: 200,
      tookMs: 2,
      attempts: [
        { ...attempt, backend: 'b', outcome: 'origin-unreachable', status: null },
        { ...attempt, backend: 'c', outcome: 'answered', status: 200 },
      ],
    };
    expect(line(live).slice(-2)).toEqual(['Tried b', 'Served by c']);
    const retried = { ...live.attempts[1], status: 503, next: { type: 'retry', because: 'status' } };
    const afterRetry = { ...live, attempts: [retried, live.attempts[1]] };
    expect(line(afterRetry).slice(-2)).toEqual(['Tried c', 'Served by c']);
  });

  it('shows the queue, and the error with which the edge ended a request', () => {
    const waited = { ahead: 2, ms: 50, end: 'waited-in-vain' };
    const live = { ...explained, attempts: [], waited, error: 'overloaded' };
    expect(stopsOf(live).slice(-2)).toMatchObject([
      { why: QUEUE_ENDS['waited-in-vain'], isProblem: true },
      { why: EDGE_ERROR_TERMS.overloaded, isProblem: true },
    ]);
    const whys = (one: Explained) => stopsOf(one).map(({ why }) => why);
    const refused = (reason: string) => ({ ...explained, cache: { decision: 'refused', reason } });
    expect(whys(refused('loop')).slice(1)).toEqual([EDGE_ERROR_TERMS.loop]);
    expect(whys({ ...refused('bad-target'), route: null })).toEqual([EDGE_ERROR_TERMS['bad-target']]);
  });

  it('has words for every error of the edge', () => {
    expect(Object.keys(EDGE_ERROR_TERMS).sort()).toEqual(Object.keys(EDGE_ERRORS).sort());
  });

  it("translates the cache's codes, and shows unknown ones as they are", () => {
    const stopFor = (code: string) => stopsOf({ ...explained, cache: { decision: code, reason: code } })[1];
    expect(stopFor('uri-miss')).toMatchObject({
      what: CACHE_DECISIONS['uri-miss'],
      why: CACHE_REASONS['uri-miss'],
    });
    expect(stopFor('constructor')).toMatchObject({ what: 'constructor', why: 'constructor' });
  });

  it('takes headers as they are written down', () => {
    expect(parseHeaders('Cookie: a=1:2\n\nAccept: x\naccept: y')).toEqual({
      fields: { cookie: 'a=1:2', accept: 'x, y' },
      problem: '',
    });
    expect(parseHeaders('a: 1\nno field').problem).toContain('Line 2');
  });
});

it('a purge selects what was written, and never all by an empty field', () => {
  expect(purgeRequest('tags', ' a \n\nb', true)).toEqual({ tags: ['a', 'b'], soft: true });
  expect(purgeRequest('namespaces', 'x', true)).toEqual({ namespaces: ['x'] });
  expect(purgeRequest('urls', '', false)).toEqual({ urls: [] });
  expect(purgeRequest('all', 'ignored', false)).toEqual({ all: true });
});

it('a purge with a wildcard is offered the prefix before it', () => {
  const prefixOf = (text: string) => intendedPrefix({ selector: 'urls', text });
  expect([' https://a.test/p/* ', 'https://a.test/*/b*', 'https://a.test/p', '*'].map(prefixOf)).toEqual([
    'https://a.test/p/',
    'https://a.test/',
    null,
    null,
  ]);
  expect(intendedPrefix({ selector: 'tags', text: 'p*' })).toBeNull();
});

describe('the most requested URLs', () => {
  it('are each listed once with their reasons, also if others are not cached more often', () => {
    const reasons = [{ reason: 'private', header: null, cause: '', remedy: '', requests: 1, lastAt: 0 }];
    const demand = { requests: 9, hits: 0, missedMax: 0 };
    const urls = [
      { ...demand, url: '/rarely', notCached: reasons },
      { ...demand, url: '/cached' },
      { ...demand, url: '/often', notCached: reasons },
    ];
    const notCached = { since: 0, routes: [], urls: [{ route: 'site', url: '/often', reasons }] };
    expect(notCachedUrls({ urls, notCached }).map(({ url }) => url)).toEqual(['/often', '/rarely']);
  });

  it('leaves out the origin that all URLs share', () => {
    expect(sharedOrigin(['https://a.test/', 'https://a.test/b?c=http://d/'])).toBe('https://a.test');
    expect(sharedOrigin(['https://a.test/', 'http://a.test/'])).toBeNull();
    const urls = ['https://a.test/', 'https://a.test/b', 'https://a.test.example/'];
    expect(urls.map((url) => withoutOrigin(url, sharedOrigin(urls)))).toEqual(['/', '/b', urls[2]]);
    expect([sharedOrigin([]), sharedOrigin(['…'])]).toEqual([null, null]);
  });

  it('shows where the edge left out values, which a purge needs', () => {
    expect(withGaps('/a=/b?c=&d=1&e&f=')).toBe('/a=/b?c=…&d=1&e&f=…');
    expect(['/?a=', '/?a=1&b=', '/?a=1', '/?a==', '/a='].map(lacksValues)).toEqual([
      true,
      true,
      false,
      false,
      false,
    ]);
    expect([isTruncated('https://a.test/long…'), isTruncated('https://a.test/')]).toEqual([true, false]);
  });

  it('indicates where there may be clearly more requests', () => {
    const words = (missedMax: number) => requestsText({ requests: 1_000, hits: 0, missedMax });
    expect([0, 50, 51].map(words)).toEqual(['1,000', '1,000', '1,000+']);
  });
});

describe('the outcomes of the cache', () => {
  it('leave requests without a cache out of the ratio', () => {
    expect([hitRatio({ cache: { hit: 3, stale: 1, none: 96 } }), hitRatio({ cache: { none: 5 } })]).toEqual([
      0.75,
      null,
    ]);
    expect(outcomesOf({ cache: { stale: 1, hit: 3 } }).map(({ line, ratio }) => [line, ratio])).toEqual([
      ['hit', 0.75],
      ['stale', 0.25],
    ]);
  });

  it('count a miss as not cacheable if it has a reason, and every request once', () => {
    const cache = { hit: 10, 'uri-miss': 50, stale: 20, bypass: 15, none: 5 };
    const counts = { requests: 100, cache, notCached: { 'uri-miss': 45, stale: 30, bypass: 15 } };
    expect(outcomesOf(counts).map(({ line, requests }) => [line, requests])).toEqual([
      ['not cacheable', 80],
      ['hit', 10],
      ['not cacheable', 5],
      ['miss', 5],
    ]);
    expect(notCacheableRatio(counts)).toBe(0.85);
  });

  it('move a miss to the line of those not cacheable, also if its reason comes seconds later', () => {
    const idle = { requests: 0, statuses: {}, cache: {}, pools: {}, p50Ms: null, p99Ms: null };
    const seconds = [
      { ...idle, second: 5, requests: 30, cache: { 'uri-miss': 30 }, notCached: { 'uri-miss': 10 } },
      { ...idle, second: 7, notCached: { 'uri-miss': 10 } },
    ];
    const [, miss, , notCacheable] = outcomeLines({ seconds }, [5, 7, 15]);
    expect([miss?.points, notCacheable?.points]).toEqual([
      [2, 1, 0],
      [1, 2, 0],
    ]);
  });

  it('are the same four lines whatever is frequent, smoothed, and count every request', () => {
    const cache = { 'uri-miss': 30, 'vary-miss': 10, hit: 20, none: 5, method: 5 };
    const stats = {
      seconds: [{ second: 5, requests: 70, statuses: {}, cache, pools: {}, p50Ms: 1, p99Ms: 1 }],
    };
    expect(outcomeLines(stats, [4, 5, 14, 15])).toEqual([
      { name: 'hit', points: [null, 2, 2, 0] },
      { name: 'miss', points: [null, 4, 4, 0] },
      { name: 'stale', points: [null, 0, 0, 0] },
      { name: 'not cacheable', points: [null, 1, 1, 0] },
    ]);
  });
});

describe('shards', () => {
  const replica = (state: ShardReplica['state']): ShardReplica => ({
    id: state,
    region: 'weur',
    role: 'backup',
    state,
    lagOps: 0,
  });
  const shard = (...states: ShardReplica['state'][]): Shard => ({
    id: 0,
    holds: 'pairs',
    groupId: 'g',
    view: 1,
    primary: null,
    op: 0,
    commit: 0,
    members: states.map(replica),
    refusesWrites: states.filter((state) => state === 'lost').length > 1 ? 'majority-lost' : null,
    entries: 0,
    bytes: 0,
  });

  it('show regions only where they are real locations', () => {
    const replicas = ['enam', 'weur', 'weur'].map((region, i) => ({
      ...replica('normal'),
      id: `m${i}`,
      region,
    }));
    const table = (isSingleHost: boolean) =>
      replicaColumns([{ members: replicas }, shard('normal')], isSingleHost).map(
        ({ title, replicasOf }) => `${title}: ${replicasOf({ members: replicas }).map(({ id }) => id)}`,
      );
    expect(table(false)).toEqual(['enam: m0', 'weur: m1,m2']);
    expect(table(true)).toEqual(['Replica 0: m0', 'Replica 1: m1', 'Replica 2: m2']);
  });

  it('offer only the repairs that the edge would accept', () => {
    expect(checkResync(shard('normal', 'normal', 'normal'), 0).refusal).toBeNull();
    expect(checkResync(shard('normal', 'normal', 'unreachable'), 2).refusal).toBeNull();
    expect(checkResync(shard('normal', 'normal', 'unreachable'), 0).refusal).toContain('only 1');
    expect(checkResync(shard('normal'), 0).refusal).toContain('none');
    expect(checkReset(shard('normal', 'normal', 'lost')).refusal).toContain('2 of 3');
    expect(checkReset(shard('normal', 'lost', 'lost')).refusal).toBeNull();
  });
});
