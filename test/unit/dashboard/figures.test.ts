// The lines of the plots, and the rows of backends, from what the control plane counted.
import { describe, expect, it } from 'vitest';
import type { BackendHealth } from '../../../core/control-plane/api/status.ts';
import type { ApiEvent, Stats, StatsSecond } from '../../../core/control-plane/api/telemetry.ts';
import { joinStats, knownUntil } from '../../../dashboard/api/join-stats.ts';
import { backendRows, inOrderOf, nameOf } from '../../../dashboard/parts/backend-rows.ts';
import { countByState, filterBackends } from '../../../dashboard/parts/filter-backends.ts';
import { backendSeries, isolatedPoints, scaleOf, seriesOf } from '../../../dashboard/plots/series.ts';
import { foldBackends } from '../../../dashboard/views/overview/fold-backends.ts';
import { poolTraffic } from '../../../dashboard/views/pools/traffic-shares.ts';

const NOW_S = 1_800_000_000;
const second = (ago: number, requests: number, failed = 0, hits = 0): StatsSecond => ({
  second: NOW_S - ago,
  requests,
  statuses: { 200: requests - failed, 503: failed },
  cache: { hit: hits, none: requests - hits },
  pools: {},
  p50Ms: 1,
  p99Ms: 2,
  minute: { p50Ms: 1, p99Ms: 10 * requests },
});
const statsOf = (seconds: readonly StatsSecond[], more: Partial<Stats> = {}): Stats => ({
  at: NOW_S * 1_000,
  since: 0,
  totals: { requests: 0, statuses: {}, cache: {}, routes: {}, pools: {} },
  shards: {
    operations: 0,
    objectCalls: 0,
    rowsWritten: 0,
    objectCallsPerOperation: null,
    rowsWrittenPerOperation: null,
  },
  durations: { all: { p50Ms: null, p90Ms: null, p95Ms: null, p99Ms: null, maxMs: null }, pools: {} },
  tens: [],
  inFlight: {},
  seconds,
  ...more,
});

describe('the lines', () => {
  it('have a point a second: none before the first request, 0 in a pause', () => {
    const { seconds, requests, p99Ms } = seriesOf(statsOf([second(10, 4), second(8, 6)]), NOW_S * 1_000);
    expect([seconds.length, seconds.at(-1)]).toEqual([300, NOW_S - 2]);
    expect(requests.slice(-10)).toEqual([null, 4, 0, 6, 0, 0, 0, 0, 0, 0]);
    expect(p99Ms.slice(-9, -6)).toEqual([40, null, 60]);
  });

  it('have the ratios of the minute before each point, as the status has', () => {
    const { errorRatio, hitRatio } = seriesOf(
      statsOf([second(70, 10, 10), second(30, 10, 1, 5), second(5, 10)]),
      NOW_S * 1_000,
    );
    expect(errorRatio.at(1 - 30)).toBeCloseTo(11 / 20);
    expect(errorRatio.at(1 - 5)).toBeCloseTo(1 / 20);
    expect(hitRatio.at(1 - 30)).toBe(1);
    expect(seriesOf(statsOf([]), NOW_S * 1_000).errorRatio.at(-1)).toBeNull();
  });

  it('count truncated responses as errors, also after their requests, but never above 100 %', () => {
    const ratio = (...seconds: StatsSecond[]) =>
      seriesOf(statsOf(seconds), NOW_S * 1_000).errorRatio.at(1 - 5);
    expect(ratio({ ...second(5, 10, 1), truncated: 3 })).toBe(0.4);
    expect(ratio(second(30, 10), { ...second(5, 0), truncated: 5 })).toBe(0.5);
    expect(ratio(second(90, 10), { ...second(5, 1), truncated: 10 })).toBe(1);
  });

  it('have gaps where there were no requests, and a dot for a single second', () => {
    const series = seriesOf(statsOf([second(200, 4), second(199, 4), second(100, 6)]), NOW_S * 1_000);
    for (const line of [series.errorRatio, series.p99Ms]) {
      expect(series.seconds.filter((_, i) => line[i] !== null).map((at) => NOW_S - at)).toEqual([
        200, 199, 100,
      ]);
      expect(isolatedPoints(line).map((i) => series.seconds[i])).toEqual([NOW_S - 100]);
    }
  });

  it('change their scale by steps', () => {
    const marks = [0, 10, 13, 30, 55, 61, 1_284].map((value) => scaleOf([[value, null]], 10).mark);
    expect(marks).toEqual([10, 10, 20, 50, 50, 100, 2_000]);
  });
});

describe('figures that come in parts', () => {
  it('are joined: what is new replaces what was known of a second', () => {
    const known = statsOf([second(4_000, 1), second(400, 1), second(20, 1), second(3, 1)]);
    const joined = joinStats(known, statsOf([second(3, 7), second(1, 2)]));
    expect(joined.seconds.map((one) => [NOW_S - one.second, one.requests])).toEqual([
      [400, 1],
      [20, 1],
      [3, 7],
      [1, 2],
    ]);
    expect([knownUntil(null), knownUntil(known)]).toEqual([null, NOW_S - 25]);
  });

  it("start over after the edge's clock was set back", () => {
    const fresh = statsOf([second(1, 2)]);
    expect(joinStats(statsOf([second(-7_200, 1)], { at: (NOW_S + 7_200) * 1_000 }), fresh)).toEqual(fresh);
  });

  it('start over after a pause that the edge cannot fill', () => {
    const fresh = statsOf([second(1, 2)]);
    expect(joinStats(statsOf([second(400, 1)], { at: (NOW_S - 301) * 1_000 }), fresh)).toEqual(fresh);
  });
});

const healthy: BackendHealth = {
  state: 'healthy',
  administrative: 'active',
  since: null,
  sinceTime: null,
  epoch: 0,
  reason: '',
  ejectedUntil: null,
  vantages: {},
};

describe.each(['draining', 'disabled'] as const)('a backend that is %s', (administrative) => {
  const checked = { ...healthy, since: 7, reason: '2 consecutive health checks passed' };
  const counts = (attempts: Record<string, number>) => ({
    web: Object.fromEntries(
      Object.entries(attempts).map(([id, count]) => [id, { attempts: count, failed: 0, p50Ms: 1, p99Ms: 1 }]),
    ),
  });
  const shown = (
    b: BackendHealth['administrative'],
    fiveMinutes: Record<string, number>,
    tenSeconds: Record<string, number>,
    changedAgoS = b === 'active' ? 600 : 25,
  ) => {
    const stats = statsOf([], {
      backends: counts(fiveMinutes),
      tens: [{ second: NOW_S - 20, backends: counts(tenSeconds) }],
    });
    const health = { pools: { web: { backends: { a: checked, b: { ...checked, administrative: b } } } } };
    const rows = backendRows({ health, stats, problems: [], nowMs: NOW_S * 1_000 });
    const { shares, ...traffic } = poolTraffic(stats, rows, (NOW_S - changedAgoS) * 1_000);
    return { ...traffic, shares: Object.fromEntries(shares), row: rows.find(({ id }) => id === 'b') };
  };

  it('has neither the time nor the reason of its health check', () => {
    expect(shown('active', {}, {}).row).toMatchObject({ since: 7, reason: checked.reason });
    expect(shown(administrative, {}, {}).row).toMatchObject({
      since: null,
      reason: 'set in the configuration',
    });
  });

  it('shows no traffic once it gets none', () => {
    const traffic = [{ a: 900, b: 300 }, { a: 50 }] as const;
    expect(shown('active', ...traffic)).toMatchObject({
      since: null,
      perSecond: 4,
      shares: { a: 0.75, b: 0.25 },
      row: { perSecond: 1 },
    });
    expect(shown(administrative, ...traffic)).toEqual({
      since: (NOW_S - 20) * 1_000,
      perSecond: 5,
      shares: { a: 1, b: 0 },
      row: expect.objectContaining({ perSecond: 0 }),
    });
  });

  it('shows the requests that it still gets', () => {
    expect(shown(administrative, { a: 900, b: 300 }, { a: 45, b: 5 })).toMatchObject({
      shares: { b: 0.1 },
      row: { perSecond: 0.5 },
    });
  });

  it('leaves its pool the steadier figures once they include none of its requests', () => {
    expect(shown(administrative, { a: 900 }, { a: 50 }, 600)).toMatchObject({
      since: null,
      perSecond: 3,
    });
  });
});

describe("the shares of a pool's backends", () => {
  const ten = (ago: number, attempts: Record<string, number>) => ({
    second: NOW_S - ago,
    backends: {
      other: { a: { attempts: 99, failed: 0, p50Ms: 1, p99Ms: 1 } },
      web: Object.fromEntries(
        Object.entries(attempts).map(([id, count]) => [
          id,
          { attempts: count, failed: 0, p50Ms: 1, p99Ms: 1 },
        ]),
      ),
    },
  });
  const stats = statsOf([], {
    tens: [ten(30, { a: 80, gone: 20 }), ten(20, { a: 60, b: 40, gone: 9 }), ten(10, { a: 40, b: 60 })],
  });
  const sharesOf = (configuredAgoS: number, healthyAgoS = 600) => {
    const backends = { a: healthy, b: { ...healthy, since: (NOW_S - healthyAgoS) * 1_000 } };
    const rows = backendRows({
      health: { pools: { web: { backends } } },
      stats,
      problems: [],
      nowMs: stats.at,
    });
    return Object.fromEntries(poolTraffic(stats, rows, (NOW_S - configuredAgoS) * 1_000).shares);
  };

  it('count from the last change, and add up without a removed backend', () => {
    expect(sharesOf(25)).toEqual({ a: 0.5, b: 0.5 });
    expect(sharesOf(600, 25)).toEqual({ a: 0.5, b: 0.5 });
    expect(sharesOf(1)).toEqual({ a: 0.4, b: 0.6 });
  });
});

describe("the time of a backend's state", () => {
  const event = (at: number, type: string, detail = {}, subject = 'web/a') =>
    ({ id: at, at, time: '', type, subject, detail, words: null, isTrouble: false }) satisfies ApiEvent;
  const ejected = (at: number, until: number) => event(at, 'backend-ejected', { until });
  const set = (at: number, a: string) => event(at, 'pool-changed', { states: { a } }, 'web');
  const OUT = { availability: { state: 'ejected', cause: null, until: 150, wayBack: null } } as const;
  const DRAINING = { administrative: 'draining' } as const;

  it.each<[string, Partial<BackendHealth>, ApiEvent[], number | null]>([
    ['ejected in two isolates', OUT, [ejected(90, 150), ejected(80, 140)], 80],
    ['ejected again', OUT, [ejected(90, 150), ejected(20, 50)], 90],
    ['ejected again, before its event is read', OUT, [ejected(20, 50)], null],
    [
      'ejected again after it was enabled',
      OUT,
      [ejected(90, 150), event(30, 'backend-enabled'), ejected(20, 120)],
      90,
    ],
    ['healthy', {}, [], 7],
    ['healthy after an ejection has expired', {}, [ejected(20, 50)], 50],
    ['healthy after an early return', {}, [event(30, 'backend-returned'), ejected(20, 150)], 30],
    ['healthy after a restart', {}, [event(40, 'server-started', {}, 'server'), ejected(20, 150)], 40],
    ['healthy after a drain', {}, [set(60, 'active'), set(10, 'draining')], 60],
    ['draining', DRAINING, [set(70, 'draining'), set(10, 'draining')], 70],
    ['draining again, before its event is read', DRAINING, [set(60, 'active'), set(10, 'draining')], null],
  ])('%s', (_, seen, events, since) => {
    const health = { pools: { web: { backends: { a: { ...healthy, since: 7, ...seen } } } } };
    expect(backendRows({ health, stats: null, problems: [], events, nowMs: 100 })[0]?.since).toBe(since);
  });
});

describe('the rows of backends', () => {
  const health = {
    pools: {
      calm: { backends: { a: healthy, b: { ...healthy, administrative: 'draining' as const } } },
      shop: {
        backends: {
          'a-10': healthy,
          'a-2': healthy,
          out: { ...healthy, ejectedUntil: NOW_S * 1_000 + 1 },
          dead: { ...healthy, state: 'unhealthy' as const },
          constructor: healthy,
        },
      },
    },
  };
  const problem = {
    severity: 'warning',
    subject: 'shop/a-10',
    since: null,
    what: '',
    todo: '',
    event: null,
  } as const;
  const tens = [
    { second: NOW_S - 20, backends: { shop: { dead: { attempts: 40, failed: 4, p50Ms: 1, p99Ms: 9 } } } },
  ];
  const rows = backendRows({
    health,
    stats: statsOf([], {
      backends: tens[0]?.backends,
      since: (NOW_S - 20) * 1_000,
      inFlight: { shop: { dead: 3 } },
    }),
    problems: [problem, { ...problem, subject: 'shop/a-2', impact: 'latency' }],
    nowMs: NOW_S * 1_000,
  });

  it('begin with the worst', () => {
    expect(rows.map((row) => `${nameOf(row)} ${row.state}`)).toEqual([
      'shop/dead unhealthy',
      'shop/out ejected',
      'shop/a-10 failing',
      'shop/a-2 slow',
      'shop/constructor healthy',
      'calm/b draining',
      'calm/a healthy',
    ]);
  });

  it("have the time and reason of a failing backend's problem, not of its health check", () => {
    const failing = backendRows({
      health,
      stats: null,
      problems: [{ ...problem, since: 7, what: 'fails' }],
      nowMs: 0,
    });
    expect(failing.find(({ id }) => id === 'a-10')).toMatchObject({ since: 7, reason: 'fails' });
  });

  it('name the rule of an ejection, also if the status omits its problem', () => {
    const availability = {
      state: 'ejected',
      cause: 'success-rate',
      rule: 'worse-than-peers',
      until: 1,
      wayBack: null,
    } as const;
    const pools = { shop: { backends: { out: { ...healthy, availability } } } };
    const [row] = backendRows({ health: { pools }, stats: null, problems: [], nowMs: 0 });
    expect(row?.reason).toContain('worse-than-peers');
  });

  it('have the figures since counting began', () => {
    expect(rows[0]).toMatchObject({ perSecond: 2, failedRatio: 0.1, p99Ms: 9, inFlight: 3 });
    expect(rows[4]).toMatchObject({ perSecond: 0, failedRatio: null, p99Ms: null, inFlight: 0 });
  });

  it('have no traffic and no latency after their last request', () => {
    const later = statsOf([], { tens, at: (NOW_S + 30) * 1_000 });
    const { perSecond, p99Ms } = backendSeries(later, 'shop', 'dead');
    expect([perSecond.slice(-5), p99Ms.slice(-5)]).toEqual([
      [null, 4, 0, 0, 0],
      [null, 9, null, null, null],
    ]);
    expect(backendRows({ health, stats: later, problems: [], nowMs: 0 })[0]).toMatchObject({
      id: 'dead',
      perSecond: 0,
    });
  });

  it('are filtered by words of their name or URL, and by state', () => {
    const found = (text: string, state: 'slow' | '' = '') =>
      filterBackends(rows, { text, state }, ({ id }) => (id === 'dead' ? 'http://10.0.0.7' : '')).map(nameOf);
    expect(found(' SHOP  a- ')).toEqual(['shop/a-10', 'shop/a-2']);
    expect(found('a-', 'slow')).toEqual(['shop/a-2']);
    expect([found('10.0.0'), found('nowhere')]).toEqual([['shop/dead'], []]);
    expect(found('')).toHaveLength(rows.length);
    expect(countByState(rows).get('healthy')).toBe(2);
  });

  it('keep their order while they are in use', () => {
    const kept = inOrderOf(['calm/a', 'shop/dead'], rows).map(nameOf);
    expect(kept.slice(0, 2)).toEqual(['calm/a', 'shop/dead']);
    expect(kept).toHaveLength(rows.length);
  });

  it('are folded by state in a large pool', () => {
    const seen = (i: number): BackendHealth => {
      if (i === 1) return { ...healthy, administrative: 'draining' };
      return i % 8 === 0 ? { ...healthy, state: 'unhealthy' } : healthy;
    };
    const backends = Object.fromEntries(Array.from({ length: 200 }, (_, i) => [`b${i}`, seen(i)]));
    const folded = foldBackends(
      backendRows({ health: { pools: { big: { backends } } }, stats: null, problems: [], nowMs: 0 }),
    );
    expect(folded.map((one) => (one.type === 'backend' ? one.row.id : `${one.count} ${one.state}`))).toEqual([
      'b0',
      'b8',
      'b16',
      '22 unhealthy',
      'b1',
      '174 healthy',
    ]);
    expect(foldBackends(rows)).toHaveLength(rows.length);
  });
});
