// The arithmetic of `npm run cost`, and its flags.
import { spawnSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { repository } from '../../../../local/support/repository.ts';
import { computeBill } from '../../../../tools/cost/bill.ts';
import type { UnitCosts } from '../../../../tools/cost/measure/unit-costs.ts';
import { ratesOf, type Traffic } from '../../../../tools/cost/traffic.ts';

const group = {
  alone: { calls: 20, rowsWritten: 30, rowsRead: 0, awakeSeconds: 15 },
  awakeSecond: { calls: 2, rowsWritten: 3, rowsRead: 0, awakeSeconds: 3 },
  restSeconds: 5,
};
const one = { calls: 1, rowsWritten: 0, rowsRead: 1 };
const takes: UnitCosts = {
  healthCheck: { calls: 1, rowsWritten: 2, rowsRead: 0 },
  pollSecond: { ...one, calls: 0.5 },
  groupPollSecond: one,
  reportSecond: { calls: 0.1, rowsWritten: 0.3, rowsRead: 0 },
  responses: {
    3: {
      ...group,
      lookup: one,
      fillNew: { calls: 5, rowsWritten: 18, rowsRead: 0 },
      fillAgain: { calls: 5, rowsWritten: 6, rowsRead: 0 },
      renewSeconds: 5,
    },
  },
  pairs: { 3: { ...group, read: one, write: { calls: 3, rowsWritten: 9, rowsRead: 0 } } },
};
const traffic: Traffic = {
  rps: 0,
  cachedShare: 1,
  hitRatio: 0.9,
  urls: 200,
  newUrls: 0,
  storeOnSecondRequest: false,
  crawlThreshold: 0,
  isolates: 1,
  cpuMs: 1.5,
  backends: 0,
  pairReads: 0,
  pairWrites: 0,
  cacheReplicas: 3,
  cacheGroups: 1,
  pairReplicas: 3,
  pairGroups: 1,
};

describe('the estimated bill', () => {
  it('is the price of the plan if there are no requests, health checks included', () => {
    expect(computeBill({ ...traffic, backends: 3 }, takes)).toMatchObject({
      total: 5,
      floor: [{ dollars: 5 }],
    });
  });

  it.each([
    [{}, {}],
    [
      { slicedGb: 1_000, slicedFillGb: 10 },
      { storage: 0, writes: 0, reads: 0 },
    ],
    // 1.19 million writes, 1 included; 25.03 million reads, 10 included; 5,002 GB-months, 10 included.
    [
      { slicedGb: 100_000, slicedFillGb: 5_001.5 },
      { storage: 74.88, writes: 4.5, reads: 5.76 },
    ],
  ])('charges for slices in R2: %o', (slices, due) => {
    const { lines } = computeBill({ ...traffic, ...slices }, takes);
    const ofSlices = lines.filter(({ name }) => name.startsWith('slices: '));
    expect(Object.fromEntries(ofSlices.map(({ name, dollars }) => [name.slice(8), dollars]))).toEqual(due);
  });

  it('charges for what exceeds the included amounts', () => {
    // 259.2 million requests, 10 included, at $0.30; 388.8 million ms, 30 included, at $0.02.
    const { floor } = computeBill({ ...traffic, rps: 100, cachedShare: 0 }, takes);
    expect(floor.map(({ dollars }) => dollars)).toEqual([5, 74.76, 7.18]);
  });

  it.each([
    // One group of three that is always awake takes 995,328 GB-s; 400,000 are included.
    ['GB-s', { rps: 0.01 }, 0],
    ['GB-s', { rps: 10 }, 12.5],
    ['GB-s', { rps: 100, cacheGroups: 2 }, 25],
    // 0.5 calls and 20 rows a second are 1.296 and 51.84 million a month; 1 and 50 million are included.
    ['requests to objects', { backends: 5 }, 0.15],
    ['rows', { backends: 100 }, 2],
  ])('rounds %s of objects up to whole millions: %o', (unit, more, due) => {
    const lines = computeBill({ ...traffic, ...more }, takes).lines.filter((line) => line.unit === unit);
    expect(lines.reduce((sum, { dollars }) => sum + dollars, 0)).toBeCloseTo(due, 6);
  });

  it('adds up, lists the most expensive line first, and splits a charge among its causes', () => {
    const { total, floor, lines } = computeBill({ ...traffic, rps: 50, pairWrites: 2 }, takes);
    const sum = [...floor, ...lines].reduce((all, { dollars }) => all + dollars, 0);
    expect(sum).toBeCloseTo(total, 6);
    expect(lines.map(({ dollars }) => dollars)).toEqual(
      lines.map(({ dollars }) => dollars).toSorted((a, b) => b - a),
    );
    const rows = lines.filter(({ name }) => name.endsWith('rows written'));
    const [first, second] = rows;
    expect((first?.dollars ?? 0) / (second?.dollars ?? 1)).toBeCloseTo(
      (first?.amount ?? 0) / (second?.amount ?? 1),
      1,
    );
  });

  it('grows with URLs that are requested only once, and with the number of isolates', () => {
    const totalOf = (more: Partial<Traffic>) => computeBill({ ...traffic, rps: 20, ...more }, takes).total;
    expect(totalOf({ hitRatio: 0, newUrls: 1 })).toBeGreaterThan(totalOf({ hitRatio: 0 }));
    expect(totalOf({ hitRatio: 0, newUrls: 1, storeOnSecondRequest: true })).toBeLessThan(
      totalOf({ hitRatio: 0 }),
    );
    expect(totalOf({ isolates: 10 })).toBeGreaterThan(totalOf({ isolates: 1 }));
  });

  it('charges a crawl almost as with storeOnSecondRequest, unless it is too slow to be detected', () => {
    const fillRows = (more: Partial<Traffic>) =>
      computeBill({ ...traffic, hitRatio: 0, newUrls: 1, ...more }, takes).lines.find(
        ({ name }) => name === 'stored responses: rows written',
      )?.amount ?? Number.NaN;
    const share = (rps: number) => fillRows({ rps, crawlThreshold: 10_000 }) / fillRows({ rps });
    // The first 10,000 of a day's 864,000 URLs are stored.
    expect(share(10)).toBeCloseTo(10_000 / 864_000, 3);
    expect(share(0.2)).toBe(1);
  });

  it('has fewer rows for a few pages that are stored again and again than for many', () => {
    const rowsOfFill = (urls: number) => {
      const { lines } = computeBill({ ...traffic, rps: 10, isolates: 5, urls }, takes);
      return (
        (lines.find(({ name }) => name === 'stored responses: rows written')?.amount ?? 0) / (30 * 86_400)
      );
    };
    expect([rowsOfFill(245), rowsOfFill(10_000)]).toEqual([4.5, 6]);
  });

  it('is higher worldwide, though less than with as many isolates of equal size', () => {
    const totalOf = (more: Partial<Traffic>) => computeBill({ ...traffic, rps: 10, ...more }, takes).total;
    expect(totalOf({ dataCenters: 1 })).toBe(totalOf({ isolates: 1 }));
    expect(totalOf({ dataCenters: 50 })).toBeGreaterThan(totalOf({ isolates: 1 }));
    expect(totalOf({ dataCenters: 50 })).toBeLessThan(totalOf({ isolates: 50 }));
  });

  it('counts shards as asleep most of the time if requests are rare', () => {
    const awake = ({ rps }: { rps: number }) =>
      computeBill({ ...traffic, rps }, takes).lines.find(({ name }) =>
        name.endsWith('responses: objects awake'),
      );
    const month = 30 * 86_400 * 3 * 0.128;
    expect(awake({ rps: 0.001 })?.amount).toBeLessThan(0.02 * month);
    expect(awake({ rps: 50 })?.amount).toBeGreaterThan(0.95 * month);
  });
});

describe('the estimated rates', () => {
  it('have at most one lookup for each cached request, and none for requests without a cache', () => {
    for (const isolates of [1, 10, 1_000]) {
      const { lookups } = ratesOf({ ...traffic, rps: 100, isolates }, takes, 5);
      expect(lookups).toBeLessThanOrEqual(100);
      expect(lookups).toBeGreaterThanOrEqual(10);
    }
    expect(ratesOf({ ...traffic, rps: 100, cachedShare: 0 }, takes, 5)).toMatchObject({
      lookups: 0,
      fillsNew: 0,
    });
  });

  it('have reports at the pace of a crowd, whose rows a large one shares', () => {
    const of = (isolates: number, each: number) =>
      ratesOf({ ...traffic, isolates, rps: isolates * each }, takes, 5);
    expect(of(21, 1)).toMatchObject({
      reports: expect.closeTo(1),
      reportRows: expect.closeTo(3.9),
      batchingShare: 0,
    });
    expect(of(1_010, 10)).toMatchObject({ reports: expect.closeTo(100), reportRows: expect.closeTo(103, 1) });
    expect(of(1_010, 10).batchingShare).toBeCloseTo(1, 1);
  });

  it('have no more polls and reports from an isolate than it has requests', () => {
    const { polls, reports } = ratesOf({ ...traffic, rps: 0.05, cachedShare: 0 }, takes, 5);
    // One poll in 2 + 20 s: a request that follows a poll within 2 s needs none.
    expect([polls, reports]).toEqual([1 / 22, 0.05 * Math.exp(-0.1)]);
  });
});

describe('npm run cost', () => {
  const run = (...flags: string[]) =>
    spawnSync(process.execPath, [`${repository}tools/cost/main.ts`, ...flags], { encoding: 'utf8' });

  it('prints its result as one JSON value with --json', () => {
    const { stdout, stderr, status } = run('--rps', '100', '--hit-ratio', '0.9', '--json');
    expect([status, stderr]).toEqual([0, '']);
    type Printed = { total: number; lines: Record<string, unknown>[] };
    const { total, lines, worldwide } = JSON.parse(stdout) as Printed & { worldwide: Printed };
    expect(total).toBeGreaterThan(86);
    expect(worldwide.total).toBeGreaterThan(total);
    for (const line of [...lines, ...worldwide.lines]) {
      expect(line).toEqual({
        name: expect.any(String),
        amount: expect.any(Number),
        unit: expect.any(String),
        dollars: expect.any(Number),
      });
    }
  });

  it.each([
    ['--rps', 'many'],
    ['--hit-ratio', '1.1'],
    ['--isolates', '0'],
    ['--data-centers', '0'],
    ['--cache-replicas', '2'],
    ['--colour', 'blue'],
    ['month'],
  ])('refuses %s %s with one line', { tags: 'slow' }, (...flags) => {
    const { stdout, stderr, status } = run(...flags);
    expect([stdout, status]).toEqual(['', 1]);
    expect(stderr).toMatch(/^error: .+\n$/);
  });
});
