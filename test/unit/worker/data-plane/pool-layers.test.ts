// Tiers, slow start and bounded load as the edge uses them: from a configuration, health statuses and ejections to a
// backend. All is kept by backend id across versions.
import { describe, expect, it } from 'vitest';
import type { ConfigDocument } from '../../../../core/config/schema/schema.ts';
import { parseConfig } from '../../../../core/config/validate/parse-config.ts';
import { parseTarget } from '../../../../core/http/url/target.ts';
import { tierStates } from '../../../../core/load-balancing/selection/tiers.ts';
import { seededRandom } from '../../../../core/random.ts';
import type { HealthStatus } from '../../../../durable-objects/interfaces/directory.ts';
import { chooseBackend, selectionInput } from '../../../../worker/data-plane/pools/choose-backend.ts';
import { availabilityOf } from '../../../../worker/isolate/backend-condition.ts';
import type { EdgeSnapshot } from '../../../../worker/isolate/edge-snapshot.ts';
import { PoolRegistry } from '../../../../worker/isolate/pool-registry.ts';

type PoolDocument = NonNullable<ConfigDocument['pools']>[string];

const backend = (id: string, more: object = {}) => ({ id, url: `http://${id}.example`, ...more });
const health = { path: '/up' };

/** An edge with one pool. The test sets its versions, health statuses and clock. */
function edgeOf(pool: PoolDocument, { region = null as string | null, at = 1_000_000 } = {}) {
  const clock = { at };
  const registry = new PoolRegistry({ random: seededRandom(1), now: () => clock.at, region });
  const target = parseTarget('http://h.example/');
  if (target.type !== 'target') throw new Error('That is no target');
  let snapshot: EdgeSnapshot;
  let version = 0;
  const serve = (document: PoolDocument): void => {
    const parsed = parseConfig({ pools: { web: document } });
    if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
    const shardMap = { epoch: 1, slots: [], groups: [] };
    version++;
    snapshot = {
      version,
      healthEpoch: 1,
      boundSince: 0,
      config: parsed.config,
      health: snapshot?.health ?? {},
      shardMap,
    };
  };
  const poolNow = () => {
    const found = registry.get(snapshot, 'web');
    if (!found) throw new Error('There is no pool "web"');
    return found;
  };
  const choose = (clientIp = '', cf?: object) => {
    const ctx = { snapshot, target, received: [], clientIp, ...(cf && { request: { cf } }) };
    const choice = chooseBackend(ctx, poolNow(), [], clock.at);
    return choice.type === 'backend' ? choice.backend.id : choice.detail;
  };
  const setHealth = (id: string, state: HealthStatus['state'], since = clock.at): void => {
    const healthStatus = { state, since, epoch: snapshot.healthEpoch + 1, reason: 'a test' };
    const web = { ...snapshot.health.web, [id]: healthStatus };
    snapshot = { ...snapshot, healthEpoch: healthStatus.epoch, health: { web } };
  };
  /** The backend's share of this many choices. */
  const shareOf = (id: string, picks = 2_000): number => {
    let own = 0;
    for (let i = 0; i < picks; i++) if (choose(`192.0.2.${i}`) === id) own++;
    return own / picks;
  };
  const inputNow = () =>
    selectionInput({ snapshot, target, received: [], clientIp: '' }, poolNow(), [], clock.at);
  serve(pool);
  const ejectEverywhere = (id: string, forMs: number): void => {
    const evidence = { failures: 8, clients: 8, urls: 8, isolates: 8, dataCenters: 8 };
    const ejection = { cause: 'success-rate' as const, at: clock.at, until: clock.at + forMs, evidence };
    snapshot = { ...snapshot, ejections: { [`web/${id}`]: ejection } };
  };
  return {
    clock,
    serve,
    ejectEverywhere,
    choose,
    setHealth,
    shareOf,
    poolNow,
    inputNow,
    snapshotNow: () => snapshot,
  };
}

describe('a shared ejection', () => {
  const pool = { backends: [backend('a'), backend('b', { priority: 1 })], health, panic: { threshold: 0 } };

  it('moves requests to the next tier until it ends', () => {
    const edge = edgeOf(pool);
    expect(edge.choose()).toBe('a');
    edge.ejectEverywhere('a', 30_000);
    expect(edge.choose()).toBe('b');
    edge.clock.at += 30_000;
    expect(edge.choose()).toBe('a');
  });

  it.each(['unhealthy', 'ejected here'])('does not apply while the other backend is %s', (how) => {
    const edge = edgeOf(pool);
    edge.ejectEverywhere('a', 30_000);
    expect(edge.choose()).toBe('b');
    if (how === 'unhealthy') edge.setHealth('b', how);
    else edge.poolNow().state.outliers.eject('b', edge.clock.at);
    expect(edge.choose()).toBe('a');
  });

  it('is followed by a slow start', () => {
    const edge = edgeOf({ backends: [backend('a'), backend('b')], slowStart: { windowMs: 60_000 } });
    edge.ejectEverywhere('a', 30_000);
    edge.clock.at += 31_000;
    expect(edge.shareOf('a')).toBeLessThan(0.2);
    edge.clock.at += 60_000;
    expect(edge.shareOf('a')).toBeCloseTo(0.5, 1);
  });
});

it.each([
  [{ url: 'http://new.example' }, false],
  [{ state: 'draining' }, false],
  [{ weight: 2 }, true],
])('after a version with %j, and its rollback, an ejection holds: %s', (change, holds) => {
  const edge = edgeOf({ backends: [backend('a'), backend('b')] });
  edge.poolNow().state.outliers.eject('a', edge.clock.at);
  for (const more of [change, {}]) {
    edge.serve({ backends: [backend('a', more), backend('b')] });
    edge.poolNow();
  }
  expect(edge.shareOf('a', 10) === 0).toBe(holds);
});

it('dates an outage by the health status, which a new isolate has too, or by its own connections', () => {
  const edge = edgeOf({ backends: [...'abcde'].map((id) => backend(id)), health }, { at: 50_000 });
  const pool = edge.poolNow();
  const { records } = pool.state;
  for (const id of 'bcd') edge.setHealth(id, 'unhealthy', 2_000);
  for (const at of [1_000, 25_000])
    records.apply('c', { type: 'connect-failed', at, isSkipped: false, restart: null }, at);
  records.apply('d', { type: 'responded', sentAt: 40_000, status: 200 }, 40_000);
  pool.state.outliers.eject('e', 50_000);
  const since = pool.backends.map((one) => availabilityOf(edge.snapshotNow(), pool, one, 50_000).downSince);
  expect(since).toEqual([50_000, 2_000, 1_000, 40_000, -Infinity]);
});

describe('slow start at an edge', () => {
  const backends = ['a', 'b', 'c', 'd'].map((id) => backend(id));
  const slow = { backends, health, slowStart: { windowMs: 10_000 } };
  /** Five binomial deviations of 2,000 choices, at most 5.6 %. */
  const near = (share: number, expected: number): void => {
    const deviation = Math.sqrt((expected * (1 - expected)) / 2_000);
    expect(Math.abs(share - expected)).toBeLessThan(5 * deviation);
  };

  it.each(['round-robin', 'weighted-random', 'least-requests', 'consistent-hash'] as const)(
    'begins with the healthy status and ends with the window: %s',
    (type) => {
      const edge = edgeOf({ ...slow, strategy: { type } });
      edge.choose();
      edge.setHealth('d', 'unhealthy');
      expect(edge.shareOf('d')).toBe(0);
      edge.clock.at += 60_000;
      edge.choose();
      edge.setHealth('d', 'healthy');
      const own =
        type === 'consistent-hash' ? (ratio: number) => ratio / 4 : (ratio: number) => ratio / (3 + ratio);
      // The ring's own arcs are at most 7 % off.
      const arcs = type === 'consistent-hash' ? 0.02 : 0;
      for (const [passedMs, ratio] of [
        [0, 0.1],
        [5_000, 0.55],
        [5_000, 1],
      ] as const) {
        edge.clock.at += passedMs;
        const share = edge.shareOf('d');
        if (arcs === 0) near(share, own(ratio));
        else expect(Math.abs(share - own(ratio))).toBeLessThan(0.056 + arcs);
      }
    },
  );

  it('continues by backend id in a new version, with another index and address', () => {
    const edge = edgeOf(slow);
    edge.setHealth('d', 'unhealthy');
    edge.choose();
    edge.clock.at += 60_000;
    edge.setHealth('d', 'healthy');
    edge.choose();
    edge.clock.at += 5_000;
    const moved = [{ ...backend('d'), url: 'http://elsewhere.example' }, ...backends.slice(0, 3)];
    edge.serve({ ...slow, backends: moved });
    near(edge.shareOf('d'), 0.55 / 3.55);
    edge.clock.at += 5_000;
    near(edge.shareOf('d'), 0.25);
  });

  it('starts a backend that a version adds or enables, without a health status', () => {
    const edge = edgeOf({ backends: backends.slice(0, 3), slowStart: slow.slowStart });
    edge.choose();
    edge.clock.at += 60_000;
    edge.serve({ backends, slowStart: slow.slowStart });
    near(edge.shareOf('d'), 0.1 / 3.1);
    edge.clock.at += 10_000;
    near(edge.shareOf('d'), 0.25);
    const drained = backends.map((one) => (one.id === 'a' ? { ...one, state: 'draining' as const } : one));
    edge.serve({ backends: drained, slowStart: slow.slowStart });
    expect(edge.shareOf('a')).toBe(0);
    edge.serve({ backends, slowStart: slow.slowStart });
    near(edge.shareOf('a'), 0.1 / 3.1);
  });

  it('starts a backend whose ejection ends by time or by a health status', () => {
    const edge = edgeOf(slow);
    const eject = () => {
      const { outliers } = edge.poolNow().state;
      for (let i = 0; i < 5; i++)
        outliers.record('d', 'gateway-error', edge.clock.at, () => true, null, true);
      const until = outliers.ejectedUntil('d', edge.clock.at);
      if (until === null) throw new Error('d was not ejected');
      return until;
    };
    const until = eject();
    expect(edge.shareOf('d')).toBe(0);
    edge.clock.at = until;
    near(edge.shareOf('d'), 0.1 / 3.1);
    edge.clock.at += 10_000;
    near(edge.shareOf('d'), 0.25);
    eject();
    edge.clock.at += 100;
    edge.setHealth('d', 'healthy');
    near(edge.shareOf('d'), 0.1 / 3.1);
  });

  it('has no effect if all backends return at once, and refuses no request', () => {
    const edge = edgeOf(slow);
    for (const { id } of backends) edge.setHealth(id, 'unhealthy');
    edge.choose();
    edge.clock.at += 60_000;
    for (const { id } of backends) edge.setHealth(id, 'healthy');
    for (const { id } of backends) near(edge.shareOf(id), 0.25);
  });

  it('can be switched on while a backend warms up', () => {
    const { slowStart, ...off } = slow;
    const edge = edgeOf(off);
    for (const id of ['a', 'b', 'c']) edge.setHealth(id, 'healthy', edge.clock.at - 60_000);
    edge.setHealth('d', 'unhealthy');
    edge.choose();
    edge.setHealth('d', 'healthy');
    edge.clock.at += 5_000;
    near(edge.shareOf('d'), 0.25);
    edge.serve({ ...off, slowStart });
    near(edge.shareOf('d'), 0.55 / 3.55);
  });
});

describe('tiers at an edge', () => {
  it('lose traffic after health status changes and ejections, and get it back', () => {
    const backends = [backend('a'), backend('b'), backend('spare', { priority: 1 })];
    const edge = edgeOf({ backends, health });
    expect(edge.shareOf('spare')).toBe(0);
    edge.setHealth('a', 'unhealthy');
    // Half of the tier is healthy, so 70 % of the requests stay; five deviations of 1 %.
    expect(Math.abs(edge.shareOf('spare') - 0.3)).toBeLessThan(0.052);
    edge.setHealth('b', 'unhealthy');
    expect(edge.shareOf('spare')).toBe(1);
    edge.setHealth('a', 'healthy');
    edge.setHealth('b', 'healthy');
    expect(edge.shareOf('spare')).toBe(0);
    const { outliers } = edge.poolNow().state;
    for (let i = 0; i < 5; i++) outliers.record('a', 'local-error', edge.clock.at, () => true, null, true);
    expect(Math.abs(edge.shareOf('spare') - 0.3)).toBeLessThan(0.052);
  });

  it('take as much traffic as overprovisioning specifies', () => {
    const backends = [backend('a'), backend('b'), backend('spare', { priority: 1 })];
    const edge = edgeOf({ backends, health, overprovisioning: 2 });
    edge.setHealth('a', 'unhealthy');
    expect(edge.shareOf('spare')).toBe(0);
  });
});

describe('a preferred region', () => {
  const backends = [
    backend('paris', { region: 'weur' }),
    backend('oregon', { region: 'wnam' }),
    backend('rack', { region: 'rack-7' }),
  ];
  const pool = { backends, preferRegion: true };
  const paris = { continent: 'EU', latitude: '48.85', longitude: '2.35' };
  const tokyo = { continent: 'AS', latitude: '35.7', longitude: '139.7' };

  it('is the client’s region, if the platform reports it', () => {
    const edge = edgeOf(pool);
    expect(edge.choose('', paris)).toBe('paris');
    expect(edge.choose('', { continent: 'EU' })).toBe('paris');
    expect(edge.choose('', tokyo)).toBe('oregon');
  });

  it('is the edge’s own region, if the platform reports none', () => {
    expect(edgeOf(pool, { region: 'enam' }).choose()).toBe('oregon');
    expect(edgeOf(pool, { region: 'rack-7' }).choose()).toBe('rack');
    expect(edgeOf(pool, { region: 'rack-7' }).choose('', paris)).toBe('paris');
  });

  it('has no effect if no region is known, or the pool does not use it', () => {
    for (const edge of [edgeOf(pool), edgeOf({ backends }, { region: 'weur' })]) {
      const chosen = new Set(Array.from({ length: 6 }, () => edge.choose('', {})));
      expect(chosen.size).toBe(3);
    }
    expect(edgeOf({ backends }, { region: 'weur' }).poolNow().layers).toBeNull();
  });

  it('loses its traffic to the next region when it is unhealthy', () => {
    const edge = edgeOf({ ...pool, health });
    edge.setHealth('paris', 'unhealthy');
    expect(edge.choose('', paris)).toBe('oregon');
  });
});

describe('bounded load at an edge', () => {
  it('counts requests in flight by backend id across versions', () => {
    const backends = ['a', 'b', 'c', 'd'].map((id) => backend(id));
    const strategy = { type: 'maglev' as const, boundedLoad: 1.25 };
    const edge = edgeOf({ backends, strategy });
    const hot = edge.choose('192.0.2.1');
    const found = edge.poolNow().backends.find(({ id }) => id === hot);
    const releases = Array.from({ length: 10 }, () => found?.state.inFlight.acquire(0, Infinity));
    const next = edge.choose('192.0.2.1');
    expect(next).not.toBe(hot);
    edge.serve({ backends: [...backends].reverse(), strategy });
    expect(edge.choose('192.0.2.1')).toBe(next);
    for (const release of releases) release?.();
    expect(edge.choose('192.0.2.1')).toBe(hot);
  });

  it('works together with limits, draining and disabled backends', () => {
    const backends = [
      backend('a', { maxInFlight: 1 }),
      backend('b', { state: 'draining' as const }),
      backend('c', { state: 'disabled' as const }),
      backend('d'),
    ];
    const edge = edgeOf({ backends, strategy: { type: 'rendezvous', boundedLoad: 1.05 } });
    for (let i = 0; i < 20; i++) {
      const id = edge.choose(`192.0.2.${i}`);
      expect(['a', 'd']).toContain(id);
      const chosen = edge.poolNow().backends.find((one) => one.id === id);
      if (chosen) chosen.state.inFlight.acquire(0, Infinity);
    }
    // Backend a has the one request that it may have. All others went to d, whatever its bound.
    expect(edge.poolNow().backends.map(({ state }) => state.inFlight.count(0))).toEqual([1, 0, 0, 19]);
  });
});

describe('a pool with only a strategy', () => {
  it('has no layers', () => {
    const backends = [backend('a', { priority: 3, region: 'weur' }), backend('b', { priority: 3 })];
    expect(edgeOf({ backends, health }).poolNow().layers).toBeNull();
  });
});

describe('hot keys at an edge', () => {
  const pool = (maxShare: number): PoolDocument => ({
    backends: ['a', 'b', 'c', 'd'].map((id) => backend(id)),
    strategy: { type: 'consistent-hash', hotKeys: { maxShare } },
  });
  const sharesOf = (edge: ReturnType<typeof edgeOf>) => {
    const counts = new Map<string, number>();
    for (let i = 0; i < 1_000; i++) {
      const id = edge.choose('192.0.2.1');
      counts.set(id, (counts.get(id) ?? 0) + 1);
    }
    return [...counts.values()];
  };

  it('are spread over several backends if the pool enables that', () => {
    expect(sharesOf(edgeOf(pool(0)))).toEqual([1_000]);
    expect(Math.max(...sharesOf(edgeOf(pool(1.25))))).toBeLessThanOrEqual(0.3125 * 1_000 + 8);
  });
});

describe('the shares of tiers', () => {
  const ids = ['a', 'b', 'c', 'd', 'e', 'f'];
  const pool = (weight = 1) => ({
    backends: ids.map((id, i) => backend(id, { priority: i % 2, weight: i === 0 ? weight : 1 })),
    health,
    outlier: { baseEjectionMs: 3_000 },
  });
  const statesOf = (edge: ReturnType<typeof edgeOf>, isRecounted = false) => {
    const input = edge.inputNow();
    if (!input.layers) throw new Error('The pool has no tiers');
    return tierStates(input, isRecounted ? { ...input.layers, knownStates: undefined } : input.layers);
  };

  it('are kept while only requests and time pass', () => {
    const edge = edgeOf(pool());
    const { outliers } = edge.poolNow().state;
    const until = outliers.eject('a', edge.clock.at);
    const first = statesOf(edge);
    edge.choose();
    outliers.record('c', 'success', edge.clock.at, () => true);
    edge.clock.at = until - 1;
    expect(statesOf(edge)).toBe(first);
    edge.clock.at = until;
    expect(statesOf(edge)).not.toBe(first);
  });

  it('equal a recount after any sequence of changes', () => {
    const random = seededRandom(7);
    const below = (count: number) => Math.floor(random.next() * count);
    const edge = edgeOf(pool());
    const { outliers, records } = edge.poolNow().state;
    const changes: ((id: string, nowMs: number) => unknown)[] = [
      (id) => edge.setHealth(id, below(3) === 0 ? 'unhealthy' : 'healthy'),
      (id, nowMs) => outliers.eject(id, nowMs),
      (id, at) => records.apply(id, { type: 'connect-failed', at, isSkipped: true, restart: null }, at),
      (id, nowMs) => records.apply(id, { type: 'responded', sentAt: nowMs, status: 200 }, nowMs),
      (id, nowMs) => outliers.recordUnreachable(id, nowMs, () => true),
      (id, nowMs) => records.apply(id, { type: 'reachable' }, nowMs),
      () => edge.serve(pool(1 + below(3))),
      () => (edge.clock.at += below(5_000)),
      () => (edge.clock.at += below(5_000)),
    ];
    const seen = new Set<string>();
    for (let step = 0; step < 1_500; step++) {
      changes[below(changes.length)]?.(ids[below(ids.length)] ?? '', edge.clock.at);
      const [kept, recounted] = [false, true].map((isRecounted) =>
        statesOf(edge, isRecounted)
          .map(({ healthyRatio, load }) => `${healthyRatio} ${load}`)
          .join(),
      );
      expect(kept, `step ${step}`).toBe(recounted);
      seen.add(kept ?? '');
    }
    expect(seen.size).toBeGreaterThan(20);
  });
});
