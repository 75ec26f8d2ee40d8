// The replica that an edge reads from.
import { describe, expect, it } from 'vitest';
import { NearestReplica } from '../../../../core/sharding/nearest-replica.ts';

function chosen(latencies: Record<number, number>, primary = 0): number {
  const nearest = new NearestReplica();
  for (const [replica, ms] of Object.entries(latencies)) {
    for (let i = 0; i < 20; i++) nearest.recordReply('g', Number(replica), ms);
  }
  return nearest.choose('g', primary, 3);
}

describe('NearestReplica', () => {
  it('chooses the primary if nothing is known, or the others are hardly faster', () => {
    expect(chosen({}, 2)).toBe(2);
    expect(chosen({ 0: 20, 1: 15, 2: 200 })).toBe(0);
    expect(chosen({ 0: 3, 1: 1 })).toBe(0);
  });

  it('chooses the fastest replica if it is clearly faster than the primary', () => {
    expect(chosen({ 0: 90, 1: 30, 2: 12 })).toBe(2);
  });

  it('tries each of the other replicas occasionally', () => {
    const nearest = new NearestReplica();
    const tried = Array.from({ length: 640 }, () => nearest.choose('g', 0, 3));
    expect(new Set(tried)).toEqual(new Set([0, 1, 2]));
    expect(tried.filter((replica) => replica !== 0).length).toBeLessThanOrEqual(10);
  });

  it('follows recent times', () => {
    const nearest = new NearestReplica();
    for (let i = 0; i < 20; i++) {
      nearest.recordReply('g', 0, 90);
      nearest.recordReply('g', 1, 10);
    }
    expect(nearest.choose('g', 0, 3)).toBe(1);
    for (let i = 0; i < 40; i++) nearest.recordReply('g', 1, 200);
    expect(nearest.choose('g', 0, 3)).toBe(0);
  });
});

describe('NearestReplica with distances', () => {
  function located(...distancesKm: number[]): NearestReplica {
    const nearest = new NearestReplica();
    nearest.locate('g', () => distancesKm);
    return nearest;
  }

  it.each([
    [[6_000, 9_000, 0], 2],
    [[15_500, 12_300, 16_500], 1],
    [[6_000, 5_000, 9_000], 0],
    [[Number.POSITIVE_INFINITY, 0, 0], 0],
  ])('begins at %j km with replica %i', (distancesKm, replica) => {
    expect(located(...distancesKm).choose('g', 0, 3)).toBe(replica);
  });

  it('stays with a near replica after one detour, and leaves it if they continue', () => {
    const nearest = located(6_000, 9_000, 0);
    nearest.recordReply('g', 2, 160);
    expect(nearest.choose('g', 0, 3)).toBe(2);
    for (let i = 0; i < 5; i++) nearest.recordReply('g', 2, 160);
    nearest.locate('g', () => [6_000, 9_000, 0]);
    expect(nearest.choose('g', 0, 3)).toBe(0);
  });

  it('leaves a replica that fails, however quickly', () => {
    const nearest = located(6_000, 9_000, 0);
    for (let i = 0; i < 8; i++) nearest.recordFailure('g', 2, 0, 1);
    expect(nearest.choose('g', 0, 3)).toBe(0);
  });
});
