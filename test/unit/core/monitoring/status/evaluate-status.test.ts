// The status report, as a newcomer reads it: what is wrong, why, and a next step that works.

import { spawnSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import type { ConfigDocument } from '../../../../../core/config/schema/schema.ts';
import { parseConfig } from '../../../../../core/config/validate/parse-config.ts';
import type { ShardReplica } from '../../../../../core/control-plane/api/status.ts';
import { OVERFLOW } from '../../../../../core/control-plane/discovery/lookup-state.ts';
import { definitionOf, type StoredEvent } from '../../../../../core/events/event.ts';
import { evictionEvent } from '../../../../../core/events/evictions.ts';
import { failureCause } from '../../../../../core/http/origins/failure-cause.ts';
import { NEW_RECORD } from '../../../../../core/load-balancing/backend/record.ts';
import { withSamples } from '../../../../../core/monitoring/problems/failure-runs.ts';
import { evaluateStatus } from '../../../../../core/monitoring/status/evaluate-status.ts';
import { reportAvailability } from '../../../../../core/monitoring/status/report-availability.ts';
import type {
  BackendSeen,
  ShardSeen,
  StatusInputs,
  StatusReply,
} from '../../../../../core/monitoring/status/status-inputs.ts';
import { statusText } from '../../../../../core/monitoring/status/status-text.ts';
import { seededRandom } from '../../../../../core/random.ts';

const NOW = 1_800_000_000_000;
const CONTROL = 'http://127.0.0.1:8787/_roundel';
const known = <T>(value: T): StatusReply<T> => ({ type: 'known', value });
const silent = { type: 'silent', why: 'Cannot read it: no response within 4000 ms' } as const;

const backends = ['a', 'b', 'c'].map((id, i) => ({ id, url: `http://10.0.0.${i + 1}:8080` }));
const document: ConfigDocument = {
  pools: { web: { backends, health: { path: '/healthz' } } },
  routes: [{ id: 'all', pool: 'web' }],
};

const healthy: BackendSeen = {
  state: 'healthy',
  since: NOW - 3_600_000,
  reason: '2 consecutive health checks passed',
  vantages: { default: { lastProbeAt: NOW - 1_000, lastError: null } },
};
const down: BackendSeen = {
  ...healthy,
  state: 'unhealthy',
  since: NOW - 60_000,
  reason: 'connection refused (3 consecutive health checks failed)',
};

function poolsOf(config: ConfigDocument, seen: Record<string, BackendSeen> = {}): StatusInputs['pools'] {
  const parsed = parseConfig(config);
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
  const shown = Object.entries(parsed.config.pools).map(([name, pool]) => [
    name,
    { backends: Object.fromEntries(pool.backends.map(({ id }) => [id, seen[id] ?? healthy])) },
  ]);
  return known({ config: parsed.config, pools: Object.fromEntries(shown) });
}

function shard(states: readonly ShardReplica['state'][], change: Partial<ShardSeen> = {}): ShardSeen {
  const replicas = states.map((state, i) => ({
    region: ['enam', 'wnam', 'weur'][i] ?? 'oc',
    state,
    lagOps: 0,
  }));
  return { id: 1, holds: 'pairs', primary: 'm', refusesWrites: null, bytes: 0, members: replicas, ...change };
}

const event = (id: number, type: string, subject: string, detail = {}, at = NOW - 2_000): StoredEvent => ({
  id,
  at,
  type,
  subject,
  detail,
});

function second(
  agoS: number,
  statuses: Record<string, number>,
  cache: Record<string, number> = {},
  unpooled = 0,
) {
  const requests = Object.values(statuses).reduce((sum, count) => sum + count, 0);
  return { second: NOW / 1_000 - agoS, requests, statuses, cache, pools: { web: requests - unpooled } };
}
const statsOf = (...seconds: ReturnType<typeof second>[]) =>
  known({ seconds, durations: { all: { p50Ms: 12, p99Ms: 80 } } });

const WELL: StatusInputs = {
  incidents: [],
  nowMs: NOW,
  version: known({ version: 7, createdAt: NOW - 120_000, createdBy: 'admin' }),
  pools: poolsOf(document),
  shards: known([shard(['normal', 'normal', 'normal'])]),
  stats: statsOf(),
  events: known([]),
  purges: known({ oldest: [], total: 0 }),
};
function status(change: Partial<StatusInputs>, control = CONTROL) {
  const report = evaluateStatus(withAvailability({ ...WELL, ...change }), control);
  // An error without a kind would be neither recorded nor alerted.
  for (const { kind = '', what } of report.problems.filter(({ severity }) => severity === 'error'))
    expect([definitionOf(kind).severity, definitionOf(kind).isOptIn], what).toEqual(['error', undefined]);
  return report;
}

/** Adds the state that `GET health` reports for these events. */
function withAvailability(inputs: StatusInputs): StatusInputs {
  if (inputs.pools.type === 'silent') return inputs;
  const { config, pools } = inputs.pools.value;
  const events = inputs.events.type === 'known' ? inputs.events.value : [];
  const completed = Object.entries(pools).map(([name, pool]) => {
    const entries = Object.entries(pool.backends).map(([id, seen]) => {
      const circumstances = { probes: config.pools[name]?.health ? seen : null, shared: seen.sharedEjection };
      const own = events.filter(({ subject }) => subject === `${name}/${id}`);
      return [
        id,
        { availability: reportAvailability(NEW_RECORD, circumstances, own, inputs.nowMs), ...seen },
      ];
    });
    return [name, { ...pool, backends: Object.fromEntries(entries) }];
  });
  return { ...inputs, pools: known({ config, pools: Object.fromEntries(completed) }) };
}

/** What a shell makes of the commands in a sentence: the arguments that curl gets. */
function commandsIn(todo: string): string[][] {
  return [...todo.matchAll(/`(curl .*?)`(?=[.:,;)]? |[.:,;)]?$)/g)].map(([, command]) => {
    const script = `curl() { printf '%s\\0' "$@"; }; TOKEN=secret; EDGE=https://www.example.com; ${command}`;
    const { stdout, stderr } = spawnSync('sh', ['-c', script], { encoding: 'utf8' });
    expect(stderr).toBe('');
    return stdout.split('\0').slice(0, -1);
  });
}

/** "POST /v1/pools/web/probe". */
function callOf(curl: readonly string[], control = CONTROL): string {
  expect(curl).toContain('Authorization: Bearer secret');
  const method = curl.includes('-X') ? curl[curl.indexOf('-X') + 1] : 'GET';
  const url = curl.find((argument) => argument.startsWith(control)) ?? '';
  return `${method} ${url.slice(control.length)}`;
}
const callsIn = (todo: string): string[] => commandsIn(todo).map((curl) => callOf(curl));

it('reports when all is well, with the figures of the last minute', () => {
  const stats = statsOf(
    second(300, { 500: 9 }),
    second(30, { 200: 59, 404: 1 }, { none: 20, hit: 30, miss: 10 }),
  );
  expect(status({ stats })).toEqual({
    ok: true,
    summary: 'All is well',
    problems: [],
    traffic: { requestsPerSecond: 1, errorRatio: 0, hitRatio: 0.75, p50Ms: 12, p99Ms: 80 },
    fiveMinutes: { requestsPerSecond: 69 / 300, errorRatio: 9 / 69, hitRatio: 0.75, p50Ms: 12, p99Ms: 80 },
    pools: { web: { backends: 3, usable: 3 } },
    shards: { total: 1, working: 1 },
    config: { version: 7, createdAt: NOW - 120_000, createdBy: 'admin' },
  });
});

describe('after a clock that was ahead is corrected', () => {
  const AHEAD = NOW + 7_200_000;
  const timeout = (id: number, at: number) => event(id, 'origin-timeout', 'web/a', { detail: 'slow' }, at);
  const problemsOf = (...events: StoredEvent[]) => status({ events: known(events) }).problems;

  it('a failure from that time is not recent, and hides no new one', () => {
    expect(problemsOf(timeout(1, AHEAD))).toEqual([]);
    expect(problemsOf(timeout(2, NOW), timeout(1, AHEAD))).toMatchObject([{ event: 2 }]);
  });

  it('it does not return when its time comes', () => {
    const correction = event(2, 'clock-set-back', 'clock', {}, NOW - 7_200_000);
    expect(problemsOf(correction, timeout(1, NOW))).toEqual([]);
    expect(problemsOf(timeout(3, NOW), correction)).toMatchObject([{ event: 3 }]);
  });

  it('a configuration from that time hides no dropped alert', () => {
    const events = known([event(1, 'alert-failed', 'chat.example', { isGivenUp: true })]);
    const version = known({ version: 7, createdAt: AHEAD, createdBy: 'admin' });
    expect(status({ events, version }).problems).toMatchObject([{ subject: 'alerts' }]);
  });

  it('a pending purge from that time is reported, with no date in the future', () => {
    const purges = known({ oldest: [{ purgeId: 'p', createdAt: AHEAD, missing: [1] }], total: 1 });
    expect(status({ purges }).problems).toMatchObject([{ subject: 'p', since: null }]);
  });
});

describe('a newcomer reads what is wrong and what to do when', () => {
  it('one origin is down', () => {
    const events = known([
      event(3, 'backend-unhealthy', 'web/b', {}, NOW - 900_000),
      event(9, 'backend-unhealthy', 'web/b', {}, NOW - 60_000),
      event(10, 'backend-unhealthy', 'web/c'),
    ]);
    const { ok, summary, problems, pools } = status({ pools: poolsOf(document, { b: down }), events });
    expect(ok).toBe(false);
    expect(summary).toBe(
      'Backend web/b is unhealthy: connection refused (3 consecutive health checks failed)',
    );
    expect(problems).toEqual([
      {
        availability: { state: 'unhealthy', cause: down.reason, until: null, wayBack: expect.any(String) },
        kind: 'backend-unhealthy',
        impact: 'none',
        severity: 'error',
        subject: 'web/b',
        since: NOW - 60_000,
        what: summary,
        todo: expect.stringMatching(
          /^Start or repair the server at http:\/\/10\.0\.0\.2:8080\. If it is running, run the health check: /,
        ),
        event: 9,
      },
    ]);
    expect(callsIn(problems[0]?.todo ?? '')).toEqual(['POST /v1/pools/web/probe']);
    expect(pools).toEqual({ web: { backends: 3, usable: 2 } });
  });

  it.each([
    ['origin-timeout', 'no response within 2000 ms', false],
    ['origin-unreachable', 'connection refused', true],
  ])('a server is to be started only if it is not merely slow: %s', (type, reason, isStopped) => {
    const events = known([event(1, type, 'web/a', { detail: reason })]);
    const probed = { lastProbeAt: NOW, lastError: reason, ...(!isStopped && { isTimeout: true as const }) };
    for (const [health, a] of [
      [{ health: { path: '/' } }, { ...down, vantages: { default: probed } }],
      [{}, down],
      [
        {},
        {
          ...healthy,
          availability: { state: 'ejected', cause: 'failure-ratio', until: NOW + 1_000, wayBack: null },
        },
      ],
      [{}, healthy],
    ] as const) {
      const pools = poolsOf(
        { ...document, pools: { web: { backends: backends.slice(0, 1), ...health } } },
        { a },
      );
      const advice = status({ pools, events }).problems.map(({ todo }) => todo.startsWith('Start'));
      expect(new Set(advice)).toEqual(new Set([isStopped]));
    }
  });

  it('all origins are down', () => {
    const { summary, problems } = status({ pools: poolsOf(document, { a: down, b: down, c: down }) });
    const none = 'Pool web has no healthy backends (0 of 3)';
    const tried = 'requests are sent to the unhealthy ones (panic mode), and fail if those are down';
    expect(summary).toBe(`${none}: ${tried} (and 3 more problems)`);
    expect(problems.map(({ subject }) => subject)).toEqual(['web', 'web/a', 'web/b', 'web/c']);
    expect(problems[0]?.todo).toMatch(
      /^Start the servers\. If they are running, look for a common cause: the network/,
    );
    expect(callsIn(problems[0]?.todo ?? '')).toEqual(['POST /v1/pools/web/probe']);

    const whatOf = (change: object) => {
      const web = { ...document.pools?.web, ...change };
      const pools = poolsOf(
        { ...document, pools: { web, spare: { backends } } },
        { a: down, b: down, c: down },
      );
      return status({ pools }).problems[0]?.what;
    };
    expect(whatOf({ panic: { threshold: 0 } })).toBe(
      `${none}: clients get errors, unless a cached response can be served`,
    );
    expect(whatOf({ fallbackPool: 'spare' })).toBe(`${none}: its requests fail over to pool spare`);
  });

  it.each([
    [11, '1 more backend of pool web is failing: b10'],
    [12, '2 more backends of pool web are failing: b10 and b11'],
  ])('%i backends are down, of which ten get a problem of their own', (length, what) => {
    const many = Array.from({ length }, (_, i) => ({ id: `b${i}`, url: `http://10.0.0.${i + 1}:8080` }));
    const web = { ...document.pools?.web, backends: many };
    const seen = Object.fromEntries(many.map(({ id }) => [id, down]));
    const { problems } = status({ pools: poolsOf({ ...document, pools: { web } }, seen) });
    expect(problems.filter(({ subject }) => subject.startsWith('web/'))).toHaveLength(10);
    expect(problems).toContainEqual(expect.objectContaining({ severity: 'error', what }));
  });

  it('backends without `health` are down, long after their last request', () => {
    const unchecked = { ...document, pools: { web: { backends } } };
    const dead = { ...down, since: null, reason: '5 consecutive requests got no response' };
    const some = status({ pools: poolsOf(unchecked, { a: dead, b: dead }) });
    expect([some.pools, some.problems.map(({ severity, subject }) => `${severity} ${subject}`)]).toEqual([
      { web: { backends: 3, usable: 1 } },
      ['warning web/a', 'warning web/b'],
    ]);
    expect(some.problems[0]?.what).toBe(`Backend web/a is unhealthy: ${dead.reason}`);
    expect(status({ pools: poolsOf(unchecked, { a: dead, b: dead, c: dead }) })).toMatchObject({
      ok: false,
      summary: expect.stringContaining('no healthy backends (0 of 3): requests are still sent to them'),
    });
  });

  it('a webhook rejects its alerts', () => {
    const failed = (id: number, isGivenUp: boolean, agoMs: number) =>
      event(id, 'alert-failed', 'chat.example', { reason: 'status 404', isGivenUp }, NOW - agoMs);
    const events = known([failed(1, true, 90_000), failed(2, true, 80_000)]);
    expect(status({ events }).problems).toMatchObject([
      { severity: 'warning', what: 'An alert to chat.example was dropped: status 404', event: 2 },
    ]);
    expect(status({ events, nowMs: NOW + 3_600_000 }).problems).toEqual([]);
    // One is retried, the other is older than the configuration.
    expect(status({ events: known([failed(1, false, 1_000), failed(2, true, 130_000)]) }).problems).toEqual(
      [],
    );
  });

  it('a shard has lost its majority', () => {
    const change = { primary: null, refusesWrites: 'majority-lost' } as const;
    const lost = (holds: ShardSeen['holds']) =>
      status({
        shards: known([shard(['normal', 'lost', 'lost'], { ...change, holds })]),
        events: known([
          event(4, 'majority-lost', 'm', { shard: 0 }),
          event(5, 'majority-lost', 'm', { shard: 1 }),
        ]),
      });
    const { summary, problems, shards } = lost('pairs');
    expect(summary).toBe('Shard 1 rejects writes: 2 of 3 replicas lost their storage');
    expect(problems).toMatchObject([{ severity: 'error', subject: 'shard-1', event: 5 }]);
    expect(problems[0]?.todo).toMatch(
      /^Reset the shard, keeping the surviving replica's keys; .*"keep":true/,
    );
    expect(callsIn(problems[0]?.todo ?? '')).toEqual(['POST /v1/shards/1/rebirth']);
    expect(shards).toEqual({ total: 1, working: 0 });
    const none = status({ shards: known([shard(['lost', 'lost', 'lost'], { ...change, holds: 'pairs' })]) });
    expect(none.problems[0]?.todo).toMatch(/^No replica has its data/);
    // Cached responses are not worth saving.
    expect(lost('responses').problems[0]?.todo).toMatch(/^Reset the shard to empty; its cached responses/);
  });

  it('a majority of a shard does not respond, which is no reason to give up its data', () => {
    const { problems } = status({ shards: known([shard(['normal', 'unreachable', 'unreachable'])]) });
    expect(problems).toMatchObject([
      {
        severity: 'error',
        what: 'Shard 1 has no majority and rejects writes: 2 of 3 replicas did not respond',
      },
    ]);
    expect(problems[0]?.todo).toMatch(/^Wait a minute/);
    expect(callsIn(problems[0]?.todo ?? '')).toEqual(['GET /v1/shards']);
  });

  it.each<[string, ConfigDocument, number, boolean]>([
    ['only stores keys', {}, 100, true],
    ['has no keys either', {}, 0, false],
    ['has pools', { pools: document.pools }, 100, false],
  ])('a deployment without routes that %s', (_, config, bytes, ok) => {
    const shards = known([shard(['normal', 'normal', 'normal'], { bytes })]);
    expect(status({ pools: poolsOf(config), shards }).ok).toBe(ok);
  });

  it.each<[string, ConfigDocument, string, string[]]>([
    ['no route', { pools: document.pools }, 'has no routes, so every request gets 404', ['PUT /v1/config']],
    [
      'an empty pool',
      { pools: { web: {} }, routes: [{ id: 'all', pool: 'web' }] },
      'Pool web has no available backend: it is empty',
      ['PUT /v1/config'],
    ],
    [
      'nobody but drained and disabled backends',
      {
        pools: {
          web: {
            backends: [
              { id: 'a', url: 'http://a', state: 'draining' },
              { id: 'b', url: 'http://b', state: 'disabled' },
            ],
          },
        },
        routes: [{ id: 'all', split: [{ pool: 'web', weight: 1 }] }],
      },
      'no available backend: a is draining and b is disabled',
      ['POST /v1/pools/web/backends/a/enable'],
    ],
    [
      'weights of 0',
      {
        pools: { web: { backends: [{ id: 'a', url: 'http://a', weight: 0 }] } },
        routes: [{ id: 'all', pool: 'web' }],
      },
      'no available backend: a has weight 0',
      ['PATCH /v1/pools/web/backends/a'],
    ],
  ])('the configuration sends traffic nowhere: %s', (_title, config, what, calls) => {
    const { ok, problems } = status({ pools: poolsOf(config) });
    expect(ok).toBe(false);
    expect(problems).toMatchObject([
      { severity: 'error', since: NOW - 120_000, what: expect.stringContaining(what) },
    ]);
    expect(callsIn(problems[0]?.todo ?? '')).toEqual([...calls, 'POST /v1/config/rollback']);
    expect(commandsIn(problems[0]?.todo ?? '')[1]).toContain('{"version":6}');
  });

  it('the routes are for other hosts than clients request', () => {
    const none = status({ stats: statsOf(second(3, { 404: 5 }, { none: 5 }, 5)) });
    expect(none.summary).toBe('No route matched any request in the last minute: all got 404');
    expect(callsIn(none.problems[0]?.todo ?? '')).toEqual(['POST /v1/explain']);
    const stats = statsOf(second(3, { 404: 5 }, { none: 5 }, 5));
    expect(status({ pools: poolsOf({}), stats }).problems).toHaveLength(1);
    expect(commandsIn(none.problems[0]?.todo ?? '')[0]).toContain('{"url":"http://127.0.0.1:8787/"}');
    const most = status({ stats: statsOf(second(3, { 200: 2, 404: 5 }, { none: 7 }, 5)) });
    expect([most.ok, most.problems[0]?.what]).toEqual([
      true,
      'No route matched 5 of 7 requests in the last minute: they got 404',
    ]);
    // An origin's own 404, fetched or cached.
    const own = [second(3, { 404: 5 }, { none: 5 }), second(2, { 404: 5 }, { hit: 5 }, 5)];
    expect(status({ stats: statsOf(...own) }).problems).toEqual([]);
  });

  it('a purge hangs', () => {
    const purge = (purgeId: string, ageMs: number) => ({ purgeId, createdAt: NOW - ageMs, missing: [1, 3] });
    const oldest = [purge('release-5', 200_000), purge('just-sent', 1_000)];
    const { summary, problems } = status({ purges: known({ oldest, total: 2 }) });
    expect(summary).toBe('Purge release-5 is not complete after 3 min: shards 1 and 3 did not confirm it');
    expect(problems).toMatchObject([{ severity: 'error', subject: 'release-5', since: NOW - 200_000 }]);
    expect(problems[0]?.todo).toMatch(
      /^Do not resend the purge: .* completes as soon as shards 1 and 3 respond\./,
    );
    expect(callsIn(problems[0]?.todo ?? '')).toEqual(['GET /v1/shards']);
  });
});

it.each([
  [['slice-store'], 'slicesBytesMax', []],
  [['subrequest-budget'], 'ranges', []],
  [['memory'], 'memory', []],
  [['shard-1', 'shard-2'], 'shards', ['GET /v1/shards']],
  [['slice-store', 'shard-1'], 'ROUNDEL_SLICES', ['GET /v1/shards']],
])('advises on what was unavailable when requests bypass the cache: %j', (subjects, named, calls) => {
  const incidents = subjects.map((subject) => ({
    event: event(1, 'cache-bypassed', subject, { count: 1 }),
    since: NOW,
    receivedAt: NOW,
    count: 1,
  }));
  const todo = status({ incidents }).problems[0]?.todo ?? '';
  expect(todo).toContain(named);
  expect(callsIn(todo)).toEqual(calls);
});

it('reports a failed request only if the backend has not become healthy since', () => {
  const problemsAfter = (failedAt: number) =>
    status({
      pools: poolsOf(
        document,
        Object.fromEntries(backends.map(({ id }) => [id, { ...healthy, since: NOW - 10_000 }])),
      ),
      events: known([event(6, 'origin-unreachable', 'web/b', { detail: 'connection refused' }, failedAt)]),
    }).problems;
  expect(problemsAfter(NOW - 9_000)).toMatchObject([{ subject: 'web/b', event: 6 }]);
  expect(problemsAfter(NOW - 11_000)).toEqual([]);
});

describe('without a health check', () => {
  const unprobed = poolsOf(
    { ...document, pools: { web: { backends } } },
    Object.fromEntries(backends.map(({ id }) => [id, { ...healthy, state: 'unknown', vantages: {} }])),
  );
  const failed = { detail: 'web/b: connection refused' };

  it('a backend is known by its failures, as long as they are new', () => {
    const events = (at: number) => known([event(6, 'origin-unreachable', 'web/b', failed, at)]);
    const { ok, problems } = status({ pools: unprobed, events: events(NOW - 5_000) });
    expect(ok).toBe(true);
    expect(problems).toMatchObject([
      { severity: 'warning', what: 'A request to backend web/b failed: connection refused', event: 6 },
    ]);
    expect(callsIn(problems[0]?.todo ?? '')).toEqual(['PATCH /v1/pools/web']);
    expect(status({ pools: unprobed, events: events(NOW - 90_000) }).problems).toEqual([]);
  });

  it('a backend that an edge has ejected is shown until the ejection ends', () => {
    const ejected = (until: number) =>
      known([event(6, 'backend-ejected', 'web/b', { cause: '5 gateway errors in a row', until })]);
    const { problems, pools } = status({ pools: unprobed, events: ejected(NOW + 1) });
    expect(problems).toMatchObject([
      { subject: 'web/b', what: expect.stringContaining('5 gateway errors in a row') },
    ]);
    expect(pools?.web?.usable).toBe(2);
    expect(status({ pools: unprobed, events: ejected(NOW) }).problems).toEqual([]);
  });

  it.each(['backend-healthy', 'backend-enabled', 'backend-returned'])(
    'an ejection ends with the event %s',
    (type) => {
      const ejected = event(6, 'backend-ejected', 'web/b', { cause: 'unreachable', until: NOW + 1 });
      const problems = (subject: string) =>
        status({ pools: unprobed, events: known([event(7, type, subject, {}, NOW), ejected]) }).problems
          .length;
      expect(['web/a', 'web/b'].map(problems)).toEqual([1, 0]);
    },
  );

  it('failed requests are reported with their cause', () => {
    const events = known([event(8, 'request-failed', 'all', { detail: 'web/b: connection refused' })]);
    const { problems } = status({ stats: statsOf(second(5, { 200: 6, 502: 4 })), events });
    expect(problems).toMatchObject([
      {
        subject: 'traffic',
        what: '40 % of requests failed (4 of 10 requests): web/b: connection refused',
        event: 8,
      },
    ]);
    expect(status({ stats: statsOf(second(5, { 200: 95, 502: 5 })) }).problems).toEqual([]);
  });
});

describe('shards that are active, quiesced or never used', () => {
  it.each([
    ['never used', ['unborn', 'unborn', 'unborn'], { primary: null }, true, undefined],
    [
      'choosing a primary',
      ['changing-view', 'changing-view', 'normal'],
      { primary: null },
      true,
      /no primary/,
    ],
    ['one storage lost', ['normal', 'normal', 'lost'], {}, true, /is degraded: a replica lost its storage/],
    ['one silent', ['normal', 'normal', 'unreachable'], {}, true, /1 replica not responding \(weur\)/],
    ['one behind', ['normal', 'recovering', 'normal'], {}, true, /replication lag on 1 replica \(wnam\)/],
    ['nearly full', ['normal', 'normal', 'normal'], { bytes: 0.9 * 2 ** 30 }, true, /90 % full/],
    ['the only one silent', ['unreachable'], { primary: null }, false, /no majority/],
  ])('%s', (_title, states, change, ok, what) => {
    const found = status({ shards: known([shard(states as ShardReplica['state'][], change)]) });
    expect(found.ok).toBe(ok);
    expect(found.problems.map((one) => one.what)).toEqual(what ? [expect.stringMatching(what)] : []);
  });
});

it('reports a full shard as an error, unless a namespace allows eviction', () => {
  const shards = known([shard(['normal', 'normal', 'normal'], { bytes: 2 ** 30 - 1_000 })]);
  expect(status({ shards })).toMatchObject({
    ok: false,
    problems: [{ kind: 'shard-full', severity: 'error' }],
  });
  const pools = poolsOf({ ...document, redis: { maxmemoryPolicy: { cache: 'volatile-ttl' } } });
  expect(status({ shards, pools })).toMatchObject({ ok: true, problems: [{ severity: 'warning' }] });
});

it('reports each unresponsive object as a problem, and its data as null', () => {
  const all = {
    version: silent,
    pools: silent,
    shards: silent,
    stats: silent,
    events: silent,
    purges: silent,
  };
  const { ok, problems, ...rest } = status(all);
  expect(ok).toBe(false);
  expect(problems.map(({ severity, subject }) => [severity, subject])).toEqual([
    ['error', 'directory'],
    ['error', 'shards'],
    ['error', 'purge coordinator'],
    ['warning', 'telemetry'],
  ]);
  expect(problems[0]?.what).toContain('no response within 4000 ms');
  expect(rest).toMatchObject({ traffic: null, pools: null, shards: null, config: null });
});

describe('untrusted text stays plain text', () => {
  const evil = '\u001b[2J\r\n`$(id)`\u202e\u0007';

  it('in sentences', () => {
    const { summary, problems } = status({
      pools: poolsOf(document, { b: { ...down, reason: evil } }),
      purges: known({ oldest: [{ purgeId: evil, createdAt: 0, missing: [] }], total: 1 }),
    });
    expect(summary).toContain('\\u{1b}[2J\\u{d}\\u{a}');
    for (const { what, todo } of problems) expect(what + todo).not.toMatch(/[\p{Cc}\p{Cf}]/u);
  });

  it('in commands', () => {
    const id = `it's "$(id)" \`id\` a/b`;
    const seen = poolsOf(document);
    if (seen.type === 'silent') throw new Error('unknown');
    const [first] = seen.value.config.pools.web?.backends ?? [];
    if (first === undefined) throw new Error('no backend');
    Object.assign(first, { id, state: 'disabled' });
    seen.value.config.pools.web?.backends.splice(1);
    const todo = status({ pools: seen }).problems[0]?.todo ?? '';
    expect(callsIn(todo)[0]).toBe(
      `POST /v1/pools/web/backends/${encodeURIComponent(id).replaceAll("'", '%27').replace('(', '%28').replace(')', '%29')}/enable`,
    );
    // A request with a suspicious host name gets no command that contains it.
    const strange = status({ pools: poolsOf({}) }, 'http://a$(id)b/_roundel').problems[0]?.todo ?? '';
    expect(callOf(commandsIn(strange)[0] ?? [], 'https://www.example.com/_roundel')).toBe('PUT /v1/config');
  });
});

it('reports the evictions of all shards as one warning, with their namespaces', () => {
  const incidents = ['sessions', 'pages'].map((namespace, id) => {
    const { type, subject, detail } = evictionEvent(id, new Map([[namespace, 21]]), NOW);
    return { event: event(id, type, subject, detail), since: NOW, receivedAt: NOW, count: 21 };
  });
  const what = expect.stringMatching(/42 keys.*shard-0.*shard-1.*sessions.*pages/);
  expect(status({ incidents }).problems).toMatchObject([{ severity: 'warning', subject: 'evictions', what }]);
});

it('reports an ejection in all isolates as an error, with its evidence and the calls that help', () => {
  const evidence = { failures: 77, clients: 6, urls: 5, isolates: 4, dataCenters: 3 };
  const sharedEjection = { cause: 'success-rate', at: NOW - 5, until: NOW + 1, evidence } as const;
  const { problems } = status({
    pools: poolsOf(document, { b: { ...healthy, sharedEjection } }),
    events: known([event(6, 'backend-ejected', 'web/b', sharedEjection)]),
  });
  expect(problems).toMatchObject([
    { severity: 'error', impact: 'none', since: NOW - 5, event: 6, what: expect.stringContaining('77') },
  ]);
  expect(callsIn(problems[0]?.todo ?? '')).toEqual([
    'GET /v1/traffic',
    'POST /v1/pools/web/backends/b/disable',
  ]);
});

it.each([
  [14_999, true],
  [15_000, false],
])('dates an ejection that follows another after %i ms back to that: %s', (gapMs, isDatedBack) => {
  const evidence = { failures: 77, clients: 6, urls: 5, isolates: 4, dataCenters: 3 };
  const sharedEjection = { cause: 'success-rate', at: NOW, until: NOW + 1, evidence } as const;
  const first = { ...event(6, 'backend-ejected', 'web/b', { until: NOW - gapMs }), at: NOW - 45_000 };
  const { problems } = status({
    pools: poolsOf(document, { b: { ...healthy, sharedEjection } }),
    events: known([first]),
  });
  expect(problems).toMatchObject([{ since: isDatedBack ? first.at : NOW }]);
});

it.each([
  [{ rule: 'consecutive-errors' }, 'consecutive-errors'],
  [{}, undefined],
])('names the rule of an ejection, unless an earlier release has recorded it: %j', (named, rule) => {
  const detail = { cause: 'success-rate', until: NOW + 1, ...named };
  const [problem] = status({ events: known([event(6, 'backend-ejected', 'web/b', detail)]) }).problems;
  expect(problem?.availability).toMatchObject({ state: 'ejected', cause: 'success-rate' });
  expect([problem?.availability?.rule, /rule ([\w-]*)/.exec(problem?.what ?? '')?.[1]]).toEqual([rule, rule]);
});

describe('a backend that answers with 404', () => {
  const lacking = (...missingPages: { servedBy: string[]; missingAt: string[] }[]) => ({
    recorded: { open: [], changes: [], runs: [], history: [], missingPages },
  });
  const OF_PEER = lacking(
    { servedBy: ['web/c'], missingAt: ['web/a'] },
    { servedBy: ['web/c'], missingAt: ['web/b'] },
  );

  /** Each row is ten seconds, the oldest first, with the 404s among 20 requests to each backend. */
  function named(rows: readonly number[][], change: Partial<StatusInputs> = {}): string[] {
    const traffic = (notFoundAttempts: number) => ({
      attempts: 20,
      failed: 0,
      notFoundAttempts,
      p50Ms: 1,
      p99Ms: 1,
    });
    const tens = rows.map((row, i) => ({
      second: NOW / 1_000 - 10 * (rows.length - i),
      backends: { web: Object.fromEntries(row.map((count, j) => ['abc'[j], traffic(count)])) },
    }));
    const stats = known({ seconds: [], durations: { all: { p50Ms: 1, p99Ms: 1 } }, tens });
    return status({ stats, ...OF_PEER, ...change }).problems.map(
      ({ severity, subject }) => `${severity} ${subject}`,
    );
  }
  const well = [1, 1, 1];
  const emptied = [20, 1, 1];

  it('is a warning while its peers serve pages, until it does too', () => {
    expect(named([well, [19, 1, 1]])).toEqual(['warning web/a']);
    expect(named([[20, 20, 0]])).toEqual(['warning web/a', 'warning web/b']);
    expect(named([emptied, well])).toEqual([]);
    expect(named([well, [20]])).toEqual([]);
    expect(named([emptied], { stats: silent })).not.toContain('warning web/a');
  });

  it.each([
    [9, []],
    [10, [{ since: NOW - 10_000, impact: 'failures' }]],
  ])('needs ten of them, whatever else has failed: %i', (responses, problems) => {
    const b = { attempts: 7, failed: 2, p50Ms: 1, p99Ms: 1 };
    const idle = { second: NOW / 1_000 - 20, backends: { web: { b } } };
    const busy = {
      second: NOW / 1_000 - 10,
      backends: { web: { a: { ...b, attempts: responses + 2, notFoundAttempts: 10 }, b } },
    };
    const stats = known({ seconds: [], durations: { all: { p50Ms: 1, p99Ms: 1 } }, tens: [idle, busy] });
    expect(status({ stats, ...OF_PEER }).problems).toMatchObject(problems);
  });

  it.each([
    ['no backend has served the pages', lacking()],
    ['only another pool has', lacking({ servedBy: ['api/b'], missingAt: ['web/a'] })],
    ['the page is gone at a peer too', lacking({ servedBy: ['web/b'], missingAt: ['web/a', 'web/b'] })],
  ])('is not named if %s', (_, evidence) => {
    expect(named([well, emptied], evidence)).toEqual([]);
  });

  it('is named for two pages of its own where hashing gives no peer the same ones', () => {
    const pools = poolsOf({ ...document, pools: { web: { backends, strategy: { type: 'rendezvous' } } } });
    const [rows, own] = [[well, ...Array(6).fill(emptied)], { servedBy: ['web/a'], missingAt: ['web/a'] }];
    expect(named(rows, { pools, ...lacking(own, own) })).toEqual(['warning web/a']);
    expect(named(rows, { pools, ...lacking(own) })).toEqual([]);
    expect(named(rows, lacking(own, own))).toEqual([]);
  });

  it.each([0.5, 0.7, 0.9, 1])('is not named if a share of %d of all requests gets 404', (ratio) => {
    const random = seededRandom(1);
    const count = () => Array.from({ length: 20 }).filter(() => random.next() < ratio).length;
    for (let i = 0; i < 200; i++) expect(named([well, well.map(count), well.map(count)])).toEqual([]);
  });

  it.each([{ strategy: { type: 'rendezvous' } }, { affinity: { type: 'cookie' } }] as const)(
    'must have served no page for a minute with %j',
    (sticky) => {
      const pools = poolsOf({ ...document, pools: { web: { backends, ...sticky } } });
      expect(named([well, ...Array(6).fill(emptied)], { pools })).toEqual(['warning web/a']);
      expect(named([well, ...Array(5).fill(emptied)], { pools })).toEqual([]);
      expect(named(Array(9).fill([19, 1, 1]), { pools })).toEqual([]);
    },
  );
});

describe('a backend that fails far more often than its peers', () => {
  /** Ten requests a minute, of which `a` fails all, until `untilS` seconds ago. */
  const tensOf = (untilS = 0, peersFailed = 0) =>
    [120, 100, 80, 60, 40, 20].map((agoS) => ({
      second: NOW / 1_000 - agoS - untilS,
      backends: { web: { a: ten(1), b: ten(peersFailed), c: ten(0) } },
    }));
  const ten = (failed: number) => ({ attempts: 1, failed, p50Ms: 1, p99Ms: 1 });
  const named = (more: object, change: Partial<StatusInputs> = {}) =>
    status({ stats: known({ seconds: [], durations: { all: { p50Ms: 1, p99Ms: 1 } }, ...more }), ...change })
      .problems.filter(({ severity }) => severity === 'error')
      .map(({ subject }) => subject);
  const served = { second: NOW / 1_000 - 10, backends: { web: { a: ten(0) } } };
  const sticky = poolsOf({ ...document, pools: { web: { backends, strategy: { type: 'rendezvous' } } } });

  it('is an error though no isolate has ejected it, until it serves again', () => {
    expect(named({ tens: tensOf() })).toEqual(['web/a']);
    expect(named({ tens: tensOf(100) })).toEqual(['web/a']);
    expect(named({ tens: [...tensOf(100), served] })).toEqual([]);
    expect(named({ tens: tensOf(0, 1) })).toEqual([]);
  });

  it('is dated by its first failure, not by the start of the interval that counts it', () => {
    const stats = known({ seconds: [], durations: { all: { p50Ms: 1, p99Ms: 1 } }, tens: tensOf() });
    const failedAt = (...times: number[]) =>
      known(times.map((at, id) => ({ id, at, type: 'origin-protocol', subject: 'web/a', detail: {} })));
    const sinceOf = (events: StatusInputs['events']) =>
      status({ stats, events }).problems.find(({ kind }) => kind === 'backend-failing')?.since;
    expect(sinceOf(failedAt(NOW - 112_000, NOW - 114_000, NOW - 200_000))).toBe(NOW - 114_000);
    expect(sinceOf(failedAt(NOW - 100_000))).toBe(NOW - 120_000);
  });

  it('is compared only with the peers that serve something', () => {
    const of = (attempts: number, failed: number) => ({ ...ten(failed), attempts });
    const afterTen = (b: object, c: object) =>
      named({ tens: [{ second: NOW / 1_000 - 10, backends: { web: { a: of(15, 15), b, c } } }] });
    expect(afterTen(of(15, 15), of(15, 0))).toEqual(['web/a', 'web/b']);
    expect(afterTen(of(15, 15), of(15, 15))).toEqual([]);
    expect(afterTen(of(15, 13), of(15, 0))).toEqual([]);
  });

  it('is not named for a URL that always fails, or for an outage that is over', () => {
    const failing = [{ route: 'all', url: '/pay', requests: 6, failed: 6, since: NOW }];
    expect(named({ tens: tensOf(), failing })).toEqual([]);
    const events = known([event(1, 'backend-healthy', 'web/a', { before: 'unhealthy' })]);
    expect(named({ tens: tensOf() }, { events })).toEqual([]);
  });

  it('is named in spite of a broken URL of another pool', () => {
    const failing = [{ route: 'api', url: '/pay', requests: 60, failed: 60, since: NOW }];
    const pools = poolsOf({
      pools: { web: { backends }, api: { backends } },
      routes: [
        { id: 'api', match: { paths: ['/pay'] }, pool: 'api' },
        { id: 'all', pool: 'web' },
      ],
    });
    expect(named({ tens: tensOf(), failing }, { pools })).toEqual(['web/a']);
  });

  it('is not named for an ejection after which its peers fail alike', () => {
    const detail = { cause: 'success-rate', until: NOW + 1_000 };
    const events = known([event(1, 'backend-ejected', 'web/a', detail, NOW - 25_000)]);
    const namedIf = (peersFailed: number) => named({ tens: tensOf(0, peersFailed).slice(-2) }, { events });
    expect([namedIf(0), namedIf(1)]).toEqual([['web/a'], []]);
  });

  it('needs an ejection, or no success at all, if requests are hashed', () => {
    const tens = [...tensOf(), ...tensOf(), served];
    const events = known([
      event(1, 'backend-ejected', 'web/a', { cause: 'success-rate', until: NOW - 1_000 }),
    ]);
    expect([named({ tens }), named({ tens }, { pools: sticky })]).toEqual([['web/a'], []]);
    expect(named({ tens }, { pools: sticky, events })).toEqual(['web/a']);
    expect(named({ tens: tensOf() }, { pools: sticky })).toEqual(['web/a']);
  });
});

it('warns of discovered backends beyond the limit', () => {
  const problemsWith = (skipped: string) => {
    const seen = poolsOf(document);
    if (seen.type === 'silent') throw new Error(seen.why);
    const discovery = { lastSuccessAt: NOW, emptySince: null, lastError: null, skipped: [skipped] };
    return status({ pools: known({ ...seen.value, pools: { web: { backends: {}, discovery } } }) }).problems;
  };
  expect([problemsWith(OVERFLOW), problemsWith('a key')]).toMatchObject([
    [{ severity: 'warning', subject: 'web' }],
    [],
  ]);
});

describe('what visitors suffer', () => {
  const durations = { all: { p50Ms: 1, p99Ms: 1 } };
  const latencies = (p50Ms: number, peersMs: number, attempts = 20, meanMs = 200) => {
    const peer = { attempts: 20, failed: 0, meanMs: 100, p50Ms: peersMs, p99Ms: 9_000 };
    return { web: { a: peer, b: { ...peer, attempts, p50Ms, meanMs }, c: peer } };
  };

  it('is not nothing if a backend has no peer left', () => {
    const { problems } = status({ pools: poolsOf(document, { a: down, b: down, c: down }) });
    expect(problems.map(({ impact }) => impact)).toEqual(Array(4).fill(undefined));
  });

  it('leads the summary and the text, while the list keeps its errors first', () => {
    const run = { subject: 'all', url: '/checkout', requests: 5, failed: 5, since: NOW - 9_000, lastAt: NOW };
    const runs = withSamples([], [{ scope: 'url', ...run }], NOW);
    const recorded = { runs, open: [], changes: [], history: [] };
    const seconds = [second(5, { 200: 500, 500: 5 })];
    const stats = known({ seconds, durations, backends: latencies(900, 100) });
    const report = status({ stats, recorded, pools: poolsOf(document, { c: down }) });
    expect(report.summary).toContain('/checkout');
    expect(statusText(report, NOW, { roundel: '', flags: '' })).toMatch(/FAILING.*checkout.*web\/b.*web\/c/s);
    expect([report.ok, report.problems[0]?.subject]).toEqual([false, 'web/c']);
    expect(
      status({ stats, recorded, pools: poolsOf(document, { a: down, b: down, c: down }) }).summary,
    ).toMatch(/^Pool web/);
  });

  it.each([
    [300, 100, 20, 0, 200, ['web/b']],
    [300, 100, 20, 0, 199, []],
    [290, 10, 19, 0, 200, []],
    [190, 10, 20, 0, 200, []],
    [800, 300, 20, 0, 200, []],
    [900, 100, 20, 1, 200, []],
  ])(
    'with %i ms against %i, in %i requests at priority %i and a mean of %i, the slow backends are %j',
    (ms, peersMs, attempts, priority, meanMs, slow) => {
      const web = { backends: backends.map((one) => (one.id === 'b' ? { ...one, priority } : one)) };
      const stats = known({ seconds: [], durations, backends: latencies(ms, peersMs, attempts, meanMs) });
      const { problems } = status({ stats, pools: poolsOf({ ...document, pools: { web } }) });
      expect(problems.map(({ subject }) => subject)).toEqual(slow);
    },
  );

  it.each([
    [30, ['web/b']],
    [100, []],
  ])(
    'if a rarely used backend is fast %i s after its last slow request, the slow ones are %j',
    (laterS, slow) => {
      const ten = (second: number, ms: number) => ({ second, backends: latencies(ms, 100, 20, 200) });
      const slowAt = NOW / 1_000 - 150;
      const tens = [ten(slowAt - 10, 900), ten(slowAt, 900), ten(slowAt + laterS, 100)];
      const stats = known({ seconds: [], durations, backends: latencies(900, 100, 20, 200), tens });
      const { problems } = status({ stats, pools: poolsOf({ ...document, pools: { web: { backends } } }) });
      expect(problems.map(({ subject }) => subject)).toEqual(slow);
    },
  );
});

it('gives the remedy for a self-signed certificate only after a failed handshake', () => {
  const todoFor = (reason: string) =>
    status({ pools: poolsOf(document, { a: { ...down, reason } }) }).problems[0]?.todo;
  expect(todoFor(`${failureCause('internal error', 'open', 'https://a')}`)).toContain('CA:FALSE');
  expect(todoFor(down.reason)).not.toContain('CA:FALSE');
});

describe('a server of a cluster', () => {
  const bucket = { url: 's3://b/p', isReachable: true };
  const cluster = { server: 'a:1', bucket, servers: [] };
  const problemsOf = (change: Partial<StatusInputs>) =>
    evaluateStatus({ ...WELL, cluster, ...change }, CONTROL).problems.map(
      ({ severity, subject, what, todo }) => `${severity} ${subject}: ${what}. ${todo}`,
    );

  it.each<[Partial<NonNullable<StatusInputs['cluster']>>, RegExp]>([
    [{ unreachableFrom: ['b:1', 'c:1'] }, /^error cluster: .*a:1.*b:1.*c:1.*firewall/],
    [{ notReady: 'cut-off' }, /^error cluster: .*a:1.*readiness probe.*another server can.*network/],
    [
      { bucket: { ...bucket, fault: { cause: 'the clock', remedy: 'set it' } } },
      /^error bucket: .*the clock\. Set it/,
    ],
    [
      { bucket: { ...bucket, hasLostData: true } },
      /^error bucket: .*s3:\/\/b\/p has lost data.*lifecycle rule/,
    ],
  ])('reports %j', (change, expected) => {
    expect(problemsOf({ cluster: { ...cluster, ...change } })).toEqual([expect.stringMatching(expected)]);
  });

  it('gives its faults the kinds of the events that alert on them', () => {
    const fault = { cause: 'the clock', remedy: 'set it' };
    const faulty = { ...cluster, bucket: { ...bucket, fault }, unreachableFrom: ['b:1'] };
    expect(status({ cluster: { ...faulty, notReady: 'cut-off' } }).problems.map(({ kind }) => kind)).toEqual([
      'bucket-unreachable',
      'server-unreachable',
      'server-unreachable',
    ]);
  });

  it('reports nothing while it is well, or about to stop', () => {
    expect([problemsOf({}), problemsOf({ cluster: { ...cluster, notReady: 'stopping' } })]).toEqual([[], []]);
  });

  it('reports a lost configuration instead of the empty one that the Directory has', () => {
    const pools = poolsOf({});
    expect(problemsOf({ pools })).toEqual([expect.stringContaining('no routes')]);
    expect(problemsOf({ pools, isConfigLost: true })).toEqual([
      expect.stringMatching(/including the configuration.*reload/),
    ]);
  });

  it('advises waiting in a takeover, but not for replicas that have lost their storage', () => {
    const takeover = { version: silent, shards: known([shard(['unreachable'])]) };
    const ofOthers = (problems: string[]) => problems.map((text) => /wrangler|disaster/.test(text));
    expect(ofOthers(problemsOf(takeover))).toEqual([false, false]);
    expect(ofOthers(problemsOf({ ...takeover, cluster: undefined }))).toEqual([true, true]);
    expect(ofOthers(problemsOf({ shards: known([shard(['lost', 'unreachable', 'normal'])]) }))).toEqual([
      true,
    ]);
  });
});

it('reports a stored access rule that can never apply as an error, until the routes are reordered', () => {
  const all = { id: 'all', pool: 'web' };
  const admin = { id: 'admin', match: { paths: ['/admin/*'] }, pool: 'web', allow: ['10.0.0.0/8'] };
  expect(status({ pools: poolsOf({ ...document, routes: [all, admin] }) }).problems).toMatchObject([
    {
      kind: 'access-rule-hidden',
      severity: 'error',
      subject: 'admin',
      what: expect.stringContaining('"all"'),
    },
  ]);
  expect(status({ pools: poolsOf({ ...document, routes: [admin, all] }) }).problems).toEqual([]);
});

it.each<[string, object, Partial<StatusInputs>, boolean]>([
  ['the cache shard is down', {}, { shards: known([shard(['unreachable'], { holds: 'responses' })]) }, true],
  ['the shards are unknown', {}, { shards: silent }, true],
  ['the configuration is unknown too', {}, { shards: silent, pools: silent }, true],
  ['only the Directory is silent', {}, { pools: silent }, false],
  ['a key-value shard is down', {}, { shards: known([shard(['unreachable'])]) }, false],
  ['the route has a grace', { graceSeconds: 60 }, { shards: silent }, false],
  ['the route keeps no copies', { consistency: 'linearizable' }, { shards: silent }, false],
  ['the route has no cache', { enabled: false }, { shards: silent }, false],
])('names graceSeconds only where it would help: %s', (_, settings, change, isNamed) => {
  const routes = [
    { id: 'all', pool: 'web', cache: { enabled: true, ...settings } },
    { id: 'moved', respond: {} },
  ].toReversed();
  const { problems } = status({ pools: poolsOf({ ...document, routes }), ...change });
  expect(problems.some(({ todo }) => todo.includes('graceSeconds'))).toBe(isNamed);
});
