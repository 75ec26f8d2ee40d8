// The world lab: its traffic, distances, caches and counts match its description. Time is simulated, so waits are
// exact.
// @module-tag slow
// @module-tag release

import { beforeAll, describe, expect, it } from 'vitest';
import { cpuTimesOf } from '../../../../tools/bench/world/cpu-time.ts';
import { establishedRunOf } from '../../../../tools/bench/world/established-traffic.ts';
import { requestsWithinQuotas } from '../../../../tools/bench/world/free-plan-scenarios.ts';
import { play, type WorldRunResult } from '../../../../tools/bench/world/play.ts';
import { runOf, type Site } from '../../../../tools/bench/world/traffic.ts';
import { MEASURED_CONFIG, page } from '../../../../tools/cost/measure/events.ts';
import {
  CACHE_MS,
  GRAIN_MS,
  REGION_NAMES,
  regionOf,
  roundTripMs,
} from '../../../../tools/world/geography.ts';
import { startMeter, TOKEN } from '../../../../tools/world/node/testbed.ts';
import type { WorldResult, WorldRun } from '../../../../tools/world/world-protocol.ts';

const PAGE = { maxAge: 3_600, bytes: 100, takesMs: 0 };
const SITE: Site = {
  rps: 20,
  dataCenters: 12,
  pages: [PAGE, PAGE],
  preloaded: 2,
  postShare: 0,
  warmUpSeconds: 10,
  seconds: 4,
};

describe('the simulated world', () => {
  it('has the same round trip in both directions, in whole steps each way', () => {
    for (const from of REGION_NAMES) {
      for (const to of REGION_NAMES) {
        expect(roundTripMs(from, to)).toBe(roundTripMs(to, from));
        expect(roundTripMs(from, to) % (2 * GRAIN_MS)).toBe(0);
      }
    }
  });

  it('has traffic at the stated rate, from data centers of unequal size, that its seed decides', () => {
    const site = { ...SITE, rps: 1_000, dataCenters: 50, postShare: 0.01, seconds: 20 };
    const { visits: requests, centers, targets, fromMs } = runOf(site, 1);
    const counted = requests.filter(([atMs]) => atMs >= fromMs);
    const shareOf = (center: number) =>
      counted.filter(([, isolate]) => centers[isolate] === center).length / counted.length;
    expect(counted.length / 20_000).toBeCloseTo(1, 1);
    expect([new Set(centers).size, centers.length]).toEqual([50, 108]);
    expect(shareOf(0) / shareOf(1)).toBeCloseTo(2, 0);
    const posts = counted.filter(([, , target]) => targets[target]?.method === 'POST');
    expect(posts.length / counted.length).toBeCloseTo(0.01, 2);
    expect(runOf(SITE, 1)).toEqual(runOf(SITE, 1));
    expect(runOf(SITE, 2).visits).not.toEqual(runOf(SITE, 1).visits);
  });

  it.each([1, 5])('replaces an isolate after %i requests, within its data center', (isolateRequests) => {
    const site = { ...SITE, preloaded: 0 };
    const run = runOf({ ...site, isolateRequests }, 1);
    const counts = run.centers.map((_, i) => run.visits.filter(([, isolate]) => isolate === i).length);
    expect(Math.max(...counts)).toBe(isolateRequests);
    expect(counts.filter((count) => count < isolateRequests).length).toBeLessThanOrEqual(SITE.dataCenters);
    const centersOf = ({ visits, centers }: WorldRun) => visits.map(([, isolate]) => centers[isolate]);
    expect(centersOf(run)).toEqual(centersOf(runOf(site, 1)));
  });

  it.each([false, true])('ends all isolates only at a release (%s)', (hasRelease) => {
    const { visits, fromMs } = runOf({ ...SITE, hasRelease }, 1);
    const old = new Set(visits.filter(([atMs]) => atMs < fromMs).map(([, isolate]) => isolate));
    const areNew = visits.filter(([atMs]) => atMs >= fromMs).map(([, isolate]) => !old.has(isolate));
    expect(new Set(areNew)).toEqual(new Set([hasRelease]));
  });

  it('extrapolates to the first quota of the Free plan that is spent', () => {
    const low = {
      requests: 10_000,
      'object calls': 40_000,
      'rows written': 70_000,
      'rows read': 9,
      'GB-s': 5,
    };
    const high = { ...low, requests: 20_000, 'object calls': 70_000, 'rows written': 80_000, 'rows read': 8 };
    expect(requestsWithinQuotas(low, high)).toBe(30_000);
    expect(requestsWithinQuotas(low, { ...high, 'rows written': 130_000 })).toBe(15_000);
  });
});

describe('an established site', () => {
  const established = { historySeconds: 3_600, staleSeconds: 0, hasAssets: false };
  const site = { ...SITE, pages: Array.from({ length: 20 }, () => ({ ...PAGE, maxAge: 86_400 })) };

  it('replays only the copies that would still be there', () => {
    const warmShareOf = (maxAge: number) => {
      const pages = site.pages.map((one) => ({ ...one, maxAge }));
      const { visits, centers, targets } = establishedRunOf({ ...site, pages }, established, 1);
      const copiesOf = (isReplay: boolean) =>
        visits
          .filter(([atMs, , file]) => atMs < 60_000 === isReplay && targets[file]?.method === 'GET')
          .map(([, i, file]) => `${centers[i]} ${targets[file]?.url}`);
      const [left, wanted] = [new Set(copiesOf(true)), [...new Set(copiesOf(false))]];
      return wanted.filter((copy) => left.has(copy)).length / wanted.length;
    };
    expect(warmShareOf(86_400)).toBe(1);
    expect(warmShareOf(1)).toBeLessThan(0.5);
  });

  it('has reloads, variants, forms and purges, in its history and while it is counted', () => {
    const run = establishedRunOf({ ...site, seconds: 120 }, { ...established, purgedTags: 400 }, 1);
    const sentIn = (fromMs: number, untilMs: number) =>
      JSON.stringify(
        run.visits.flatMap(([atMs, , i]) => (atMs >= fromMs && atMs < untilMs ? [run.targets[i]] : [])),
      );
    const [history, counted] = [sentIn(0, 60_000), sentIn(run.fromMs, run.untilMs)];
    for (const sign of ['max-age=0', '"de"', '/carts/'])
      expect([history.includes(sign), counted.includes(sign)], sign).toEqual([true, true]);
    expect(history.match(/archive/g)).toHaveLength(12 * 30);
    expect(counted.match(/archive|tag-/g)).toHaveLength(30 + 400);
  });

  it('pays for the start of each isolate once, and for every asset of a page view', () => {
    const run = establishedRunOf({ ...site, isolateRequests: 5 }, { ...established, hasAssets: true }, 1);
    const times = cpuTimesOf(run);
    expect(times.filter(({ delayMs, billedMs }) => delayMs > billedMs)).toHaveLength(
      new Set(run.visits.map(([, i]) => i)).size,
    );
    expect(times.at(-1)?.requests).toBe(16);
  });
});

it.each([
  ['proxy', [300, 300, 300, 300, 600], 6],
  ['worker', [310, 10, 310, 10, 320], 4],
  ['tiered', [340, 10, 220, 10, 350], 3],
] as const)('has a rival %s with the waits %j', async (type, waits, fetches) => {
  const [url = '', asset = ''] = ['/a', '/b'].map((path) => `${page(path, 5)}&takesMs=100`);
  const run: WorldRun = {
    seed: 1,
    rival: { type, staleSeconds: 60 },
    centers: [8, 20],
    targets: [
      { method: 'GET', url },
      { method: 'GET', url, assets: [asset] },
    ],
    // A miss, a hit, another data center, a stale hit, and a page view.
    visits: [
      [0, 0, 0, 0],
      [1_000, 0, 0, 0],
      [2_000, 1, 0, 0],
      [7_000, 0, 0, 0],
      [8_000, 0, 1, 0],
    ],
    fromMs: 0,
    untilMs: 10_000,
  };
  const meter = await startMeter('tools/world/world-worker.ts', MEASURED_CONFIG);
  const { answers, originRequests } = await meter.post<WorldResult>('world', run).finally(meter.stop);
  expect([answers.map(([, ms]) => ms), Object.values(originRequests)]).toEqual([waits, [fetches]]);
});

it('delivers POSTs to the simulated origin', async () => {
  const site = { ...SITE, postShare: 0.5 };
  const { failed, originRequests } = await play(site, MEASURED_CONFIG, 1);
  expect(failed).toBe(0);
  expect(Object.keys(originRequests).sort()).toEqual(['a.origin.test', 'b.origin.test']);
});

describe('single requests in Oceania', () => {
  const [SYDNEY, AUCKLAND] = [8, 20];
  let result: WorldResult;
  beforeAll(async () => {
    const urls = [page('/cached/a', 3_600), page('/cached/b', 3_600), `${page('/other', 0)}&takesMs=70`];
    const run: WorldRun = {
      seed: 1,
      centers: [0, SYDNEY, SYDNEY, AUCKLAND],
      targets: urls.map((url) => ({ method: 'GET', url })),
      visits: [
        [0, 0, 0, 0],
        [0, 0, 1, 0],
        // One isolate reads the first page. The others get a reply from the shard by reading the second one.
        [3_000, 1, 0, 0],
        [3_000, 2, 1, 0],
        [3_000, 3, 1, 0],
        [4_000, 2, 0, 0],
        [4_000, 3, 0, 0],
        [4_000, 1, 2, 0],
      ],
      fromMs: 0,
      untilMs: 5_000,
    };
    const meter = await startMeter('tools/world/world-worker.ts', MEASURED_CONFIG);
    result = await meter.post<WorldResult>('world', run).finally(meter.stop);
  });

  it('share copies within a data center, and not beyond it', () => {
    expect([regionOf(SYDNEY), regionOf(AUCKLAND)]).toEqual(['oc', 'oc']);
    expect(result.answers.slice(5, 7)).toEqual([
      ['hit', CACHE_MS],
      ['hit', CACHE_MS + roundTripMs('oc', 'wnam')],
    ]);
  });

  it('wait for the trip to the origin, and for its work', () => {
    expect(result.answers[7]).toEqual(['passed', roundTripMs('oc', 'enam') + 70]);
  });

  it('find the objects where their location hints put them', () => {
    const replicas = result.objects.flatMap(({ name, place: location }) => {
      const region = /member-\d\/(\w+)/.exec(name)?.[1];
      return region === undefined ? [] : [`${region} in ${location}`];
    });
    expect(new Set(replicas)).toEqual(new Set(['enam in enam', 'wnam in wnam']));
  });
});

describe('faults', () => {
  const TYPES = ['failing', 'hanging', 'slow'] as const;
  const TRIP_MS = roundTripMs('enam', 'enam');
  let result: WorldResult;
  beforeAll(async () => {
    const poolOf = (id: string) => ({
      backends: [{ id, url: `http://${id}.test` }],
      timeouts: { totalMs: 500 },
    });
    const meter = await startMeter('tools/world/world-worker.ts', {
      pools: Object.fromEntries(TYPES.map((id) => [id, poolOf(id)])),
      routes: TYPES.map((id) => ({ id, pool: id, match: { paths: [`/${id}`] } })),
      staleness: { configMs: 60_000 },
    });
    const admin = {
      url: 'https://shop.test/_roundel/v1/events',
      headers: { Authorization: `Bearer ${TOKEN}` },
    };
    const run: WorldRun = {
      seed: 1,
      centers: [0],
      targets: [...TYPES.map((id) => ({ url: `https://shop.test/${id}?takesMs=30` })), admin].map(
        (target) => ({ method: 'GET', ...target }),
      ),
      visits: [0, 1_000].flatMap((atMs) => [0, 1, 2, 3].map((target) => [atMs, 0, target, 0] as const)),
      backendFaults: TYPES.map((type) => ({ host: `${type}.test`, type, fromMs: 1_000 })),
      objectFaults: [{ binding: 'TELEMETRY', type: 'failing', fromMs: 1_000 }],
      fromMs: 1_000,
      untilMs: 2_000,
    };
    result = await meter.post<WorldResult>('world', run).finally(meter.stop);
  });

  it('of backends and objects begin at their time', () => {
    expect(result.contents.map((content) => content?.status)).toEqual([
      200, 200, 200, 200, 500, 504, 200, 503,
    ]);
  });

  it('make a backend fail at once, run into the timeout, or work ten times as long', () => {
    expect(result.answers.slice(4, 7).map(([, waitMs]) => waitMs)).toEqual([TRIP_MS, 500, TRIP_MS + 300]);
    expect(result.originRequests['slow.test']).toBe(1);
  });
});

it('does not let time run ahead of the probes of a site without visitors', async () => {
  const { probes } = await play({ ...SITE, rps: 0, preloaded: 0, seconds: 60 }, MEASURED_CONFIG, 1);
  expect(probes).toBe(12);
});

describe('a site whose hits are all confirmed by a majority', () => {
  const cache = { enabled: true, consistency: 'linearizable' } as const;
  const config = { ...MEASURED_CONFIG, routes: [{ id: 'cached', pool: 'web', cache }] };
  let played: WorldRunResult;
  beforeAll(async () => {
    played = await play(SITE, config, 1);
  });

  it('has hits that wait for the trip to the primary, and for its trip to a backup', () => {
    expect([played.failed, played.hits.count, played.hits.atOnce]).toEqual([0, played.requests, 0]);
    expect(played.hitsByRegion.length).toBeGreaterThan(5);
    for (const { region, p50Ms } of played.hitsByRegion) {
      expect(p50Ms, region).toBeGreaterThanOrEqual(roundTripMs(region, 'enam') + roundTripMs('enam', 'wnam'));
    }
  });

  it('has a lookup at the primary for each request, and a bill for three objects that stay awake', () => {
    const { byMethod = [] } = played.objects.find(({ name }) => name.includes('member-0')) ?? {};
    const lookups = byMethod.reduce((sum, [name, rate]) => sum + (name === 'lookup' ? rate : 0), 0);
    expect((lookups * played.seconds) / played.requests).toBeGreaterThan(0.8);
    expect((lookups * played.seconds) / played.requests).toBeLessThan(1.2);
    const awake = played.bill.lines.find(({ name }) => name === 'ShardReplica: objects awake');
    expect((awake?.amount ?? 0) / (30 * 86_400 * 0.128)).toBeCloseTo(3, 0);
  });

  it('comes out the same with the same seed', async () => {
    expect(await play(SITE, config, 1)).toEqual(played);
  });
});
