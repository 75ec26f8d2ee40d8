// What a dry run predicts about shares and moved keys.
import { describe, expect, it } from 'vitest';
import {
  newPreviewBudget,
  type PreviewedPool,
  previewPool,
  sharesOf,
} from '../../../../../core/load-balancing/selection/preview-shares.ts';
import { rendezvous } from '../../../../../core/load-balancing/strategies/rendezvous.ts';
import { seededRandom } from '../../../../../core/random.ts';

type Backends = PreviewedPool['backends'];
type Strategy = PreviewedPool['strategy'];

const backends = (count: number, weight = 1): Backends =>
  Array.from({ length: count }, (_, i) => ({ id: `b${i}`, weight, state: 'active' as const }));

const pool = (of: Backends, strategy: Partial<Strategy> = {}): PreviewedPool => ({
  backends: of,
  strategy: { type: 'consistent-hash', key: ['client-ip'], maxShare: 1.1, hashSeed: 0, ...strategy },
});

describe('shares of a pool', () => {
  it('follow the weights if the strategy does', () => {
    const weighted = [3, 1, 0].map((weight, i) => ({ id: `b${i}`, weight, state: 'active' as const }));
    expect(Object.fromEntries(sharesOf(pool(weighted, { type: 'weighted-random' })))).toEqual({
      b0: 0.75,
      b1: 0.25,
    });
    expect(Object.fromEntries(sharesOf(pool(weighted, { type: 'round-robin' })))).toEqual({
      b0: 0.5,
      b1: 0.5,
    });
  });

  it('come from the arcs of the ring for consistent hashing', () => {
    const shares = [...sharesOf(pool(backends(10))).values()];
    expect(shares.reduce((sum, share) => sum + share, 0)).toBeCloseTo(1, 12);
    for (const share of shares) expect(Math.abs(share - 0.1)).toBeLessThan(0.008);
  });

  it('count only backends that take new keys', () => {
    const some = backends(4).map((backend, i) =>
      i === 0 ? { ...backend, state: 'draining' as const } : backend,
    );
    expect([...sharesOf(pool(some)).keys()]).toEqual(['b1', 'b2', 'b3']);
  });
});

describe('the preview of a change', () => {
  it('uses the first tier that takes traffic', () => {
    const tiered = (firstState: 'active' | 'disabled') => [
      ...backends(2).map((backend) => ({ ...backend, state: firstState })),
      ...['c', 'd', 'e'].map((id) => ({ id, weight: 1, state: 'active' as const, priority: 1 })),
    ];
    expect([...sharesOf(pool(tiered('active'))).keys()]).toEqual(['b0', 'b1']);
    expect([...sharesOf(pool(tiered('disabled'))).keys()]).toEqual(['c', 'd', 'e']);
    expect(previewPool(pool(tiered('active')), pool(backends(2))).keysMovedRatio).toBe(0);
    expect(previewPool(pool(tiered('active')), pool(tiered('disabled'))).keysMovedRatio).toBe(1);
  });

  it('predicts that about 1/n of the keys move when a backend comes or goes', () => {
    const leaves = previewPool(pool(backends(10)), pool(backends(9)));
    // 10 % of 32,768 sampled keys, deviation 0.17 %, and an arc of 1.8 % of 10 %: five of both.
    expect(Math.abs(leaves.keysMovedRatio - 0.1)).toBeLessThan(0.018);
    expect(previewPool(pool(backends(9)), pool(backends(10))).keysMovedRatio).toBe(leaves.keysMovedRatio);
    expect(leaves.maxShareBefore).toBeGreaterThan(1);
    expect(leaves.maxShareBefore).toBeLessThan(1.06);
  });

  it('treats a backend that is drained or disabled like one that is removed', () => {
    const drained = backends(10).map((backend, i) =>
      i === 9 ? { ...backend, state: 'disabled' as const } : backend,
    );
    expect(previewPool(pool(backends(10)), pool(drained))).toEqual(
      previewPool(pool(backends(10)), pool(backends(9))),
    );
  });

  it('predicts that nothing moves when nothing about the keys changes', () => {
    const reversed = [...backends(5)].reverse();
    expect(previewPool(pool(backends(5)), pool(reversed)).keysMovedRatio).toBe(0);
    expect(previewPool(pool(backends(5)), pool(backends(5, 7))).keysMovedRatio).toBe(0);
  });

  it('predicts that nothing moves if no key is pinned', () => {
    const preview = previewPool(
      pool(backends(4), { type: 'round-robin' }),
      pool(backends(3), { type: 'weighted-random' }),
    );
    expect(preview).toEqual({ keysMovedRatio: 0, maxShareBefore: 1, maxShareAfter: 1 });
  });

  it.each([
    ['path', 'path,url', false],
    ['cookie:a,client-ip,path', 'cookie:a,client-ip', false],
    ['header:X-User', 'header:x-user,header:X-USER', false],
    ['path', 'url,path', true],
    ['cookie:a', 'cookie:a,path', true],
    ['cookie:a', 'cookie:A', true],
  ])('compares only the key sources that are used: %s and %s', (from, to, moves) => {
    for (const type of ['consistent-hash', 'maglev', 'rendezvous']) {
      const keyed = (key: string) => pool(backends(2), { type, key: key.split(',') });
      expect(previewPool(keyed(from), keyed(to)).keysMovedRatio > 0, type).toBe(moves);
    }
  });

  it('predicts that most keys move when the seed, the kind of key or the strategy changes', () => {
    const before = pool(backends(4));
    for (const strategy of [{ hashSeed: 1 }, { key: ['path'] }, { type: 'random' }]) {
      // Two independent choices among four differ three times in four.
      expect(previewPool(before, pool(backends(4), strategy)).keysMovedRatio).toBeCloseTo(0.75, 1);
    }
  });

  it('follows the weights for rendezvous, and only moves the keys of the backend that leaves', () => {
    const type = 'rendezvous';
    const leaves = previewPool(pool(backends(10), { type }), pool(backends(9), { type }));
    expect(leaves).toMatchObject({ maxShareBefore: 1, maxShareAfter: 1 });
    // 10 % of 32,768 sampled keys, deviation 0.17 %: five of it.
    expect(Math.abs(leaves.keysMovedRatio - 0.1)).toBeLessThan(0.0085);
    const other = previewPool(pool(backends(4)), pool(backends(4), { type }));
    expect(other.keysMovedRatio).toBeCloseTo(0.75, 1);
  });

  it('sends everything to the first backend of the list for first-available', () => {
    const strategy = { type: 'first-available' };
    const now = pool(backends(3), strategy);
    expect(Object.fromEntries(sharesOf(now))).toEqual({ b0: 1, b1: 0, b2: 0 });
    expect(previewPool(now, pool(backends(2), strategy))).toEqual({
      keysMovedRatio: 0,
      maxShareBefore: 3,
      maxShareAfter: 2,
    });
    expect(previewPool(now, pool([...backends(3)].reverse(), strategy)).keysMovedRatio).toBe(1);
  });

  it('handles pools that are new, removed or empty', () => {
    expect(previewPool(null, pool(backends(2), { type: 'random' }))).toEqual({
      keysMovedRatio: 0,
      maxShareBefore: null,
      maxShareAfter: 1,
    });
    expect(previewPool(pool(backends(2)), null)).toMatchObject({ keysMovedRatio: 1, maxShareAfter: null });
    expect(previewPool(pool(backends(2)), pool([]))).toMatchObject({
      keysMovedRatio: 1,
      maxShareAfter: null,
    });
    expect(previewPool(pool([]), pool(backends(2)))).toMatchObject({
      keysMovedRatio: 0,
      maxShareBefore: null,
    });
    expect(previewPool(null, null)).toEqual({ keysMovedRatio: 0, maxShareBefore: null, maxShareAfter: null });
  });

  it('compares the largest share to the weights', () => {
    const weighted = [1, 2, 4].map((weight, i) => ({ id: `b${i}`, weight, state: 'active' as const }));
    const largest = (type: string) => previewPool(null, pool(weighted, { type })).maxShareAfter ?? 0;
    expect(largest('weighted-random')).toBeCloseTo(1, 12);
    expect(largest('rendezvous')).toBeCloseTo(1, 12);
    // The ring's arcs are nearly so long as they should be.
    expect(largest('consistent-hash')).toBeGreaterThan(1);
    expect(largest('consistent-hash')).toBeLessThan(1.06);
  });
});

describe('a preview that may not build its tables', () => {
  const uneven = (count: number, step: number): Backends =>
    backends(count).map((one, i) => ({ ...one, weight: 1 + ((i * step) % 7) }));

  it.each<[string, PreviewedPool, PreviewedPool]>([
    ['a backend leaves', pool(backends(10)), pool(backends(9))],
    ['weights and backends change', pool(uneven(12, 3)), pool(uneven(15, 2).slice(1))],
    ['maxShare changes', pool(backends(10)), pool(backends(12), { maxShare: 1.15 })],
    ['the seed changes', pool(backends(4)), pool(backends(4), { hashSeed: 1 })],
    ['the strategy changes', pool(backends(4)), pool(backends(4), { type: 'maglev' })],
    [
      'a Maglev table changes',
      pool(uneven(10, 3), { type: 'maglev' }),
      pool(uneven(12, 3), { type: 'maglev' }),
    ],
    [
      'a Maglev table grows',
      pool(backends(655), { type: 'maglev' }),
      pool(backends(656), { type: 'maglev' }),
    ],
  ])('is near the measured one if %s', (_name, before, after) => {
    const measured = previewPool(before, after);
    const estimated = previewPool(before, after, { left: 0 });
    expect([measured.isEstimate, estimated.isEstimate]).toEqual([undefined, true]);
    expect(Math.abs(estimated.keysMovedRatio - measured.keysMovedRatio)).toBeLessThan(0.02);
    expect(Math.abs((estimated.maxShareAfter ?? 0) - (measured.maxShareAfter ?? 0))).toBeLessThan(0.04);
  });

  it('needs no sample for rendezvous hashing', () => {
    const [before, after] = [uneven(12, 3), uneven(15, 2)];
    const { strategy } = pool([], { type: 'rendezvous' });
    const [from, to] = [before, after].map((list) => rendezvous(list, strategy, seededRandom(0)));
    const idle = { inFlight: () => 0 };
    const keys = Array.from({ length: 20_000 }, (_, i) => `key ${i}`);
    const moved = keys.filter((key) => from?.first?.(key, idle) !== to?.first?.(key, idle));
    const preview = previewPool(pool(before, strategy), pool(after, strategy), { left: 0 });
    expect(preview.isEstimate).toBeUndefined();
    expect(Math.abs(preview.keysMovedRatio - moved.length / keys.length)).toBeLessThan(0.015);
  });

  it.each<[string, PreviewedPool]>([
    ['a small maxShare', pool(backends(600), { maxShare: 1.01 })],
    ['many backends', pool(backends(5_000))],
    ['unequal weights', pool(uneven(250, 3))],
  ])('is what a ring with %s gets', (_name, large) => {
    const reordered = { ...large, backends: large.backends.toReversed() };
    expect(previewPool(null, large)).toMatchObject({
      isEstimate: true,
      keysMovedRatio: 0,
      maxShareBefore: null,
    });
    expect(previewPool(large, reordered)).toMatchObject({ isEstimate: true, keysMovedRatio: 0 });
    expect(previewPool(large, null)).toMatchObject({
      isEstimate: true,
      keysMovedRatio: 1,
      maxShareAfter: null,
    });
  });

  it('is what the last of many pools get, with work left for a changed one', () => {
    const budget = newPreviewBudget();
    const small = pool(backends(4), { type: 'maglev' });
    const previews = Array.from({ length: 40 }, () => previewPool(small, small, budget));
    expect([previews[0]?.isEstimate, previews.at(-1)?.isEstimate]).toEqual([undefined, true]);
    expect(previewPool(pool(backends(4)), pool(backends(5)), budget).isEstimate).toBeUndefined();
  });
});
