// The world lab: its traffic, distances, caches and counts match its description. Time is simulated, so waits are
// exact.
// @module-tag slow
import { beforeAll, describe, expect, it } from 'vitest';
import { play, type WorldRunResult } from '../../../../tools/bench/world/play.ts';
import { runOf, type Site } from '../../../../tools/bench/world/traffic.ts';
import { MEASURED_CONFIG, page } from '../../../../tools/cost/measure/events.ts';
import { startMeter } from '../../../../tools/cost/measure/testbed.ts';
import {
  CACHE_MS,
  GRAIN_MS,
  REGION_NAMES,
  regionOf,
  roundTripMs,
} from '../../../../tools/cost/meter/geography.ts';
import type { WorldResult, WorldRun } from '../../../../tools/cost/meter/world-protocol.ts';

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
    const meter = await startMeter('tools/cost/meter/world-worker.ts', MEASURED_CONFIG);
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
    expect(new Set(replicas)).toEqual(new Set(['enam in enam', 'wnam in wnam', 'weur in weur']));
  });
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
