// Load-aware strategies over time: a discrete-event simulation of one edge's requests to backends that are normal, slow
// or fail at once; and the load meter that they read.
import { describe, expect, it } from 'vitest';
import { LoadMeter } from '../../../../../core/load-balancing/attempts/load-meter.ts';
import type { PoolView } from '../../../../../core/load-balancing/strategies/balancer.ts';
import { createBalancer } from '../../../../../core/load-balancing/strategies/create-balancer.ts';
import { seededRandom } from '../../../../../core/random.ts';

interface Origin {
  /** The response time in ms: exponentially distributed with this mean, or exactly this value for a failing backend. */
  readonly latencyMs: number;
  readonly isFailing?: boolean;
}

interface Run {
  readonly type: string;
  readonly origins: readonly Origin[];
  readonly requestsPerSecond: number;
  readonly fromMs: number;
  readonly untilMs: number;
  /** Whether failures are recorded as failures; otherwise they count as fast responses. */
  readonly isPenalised?: boolean;
}

/** Requests by origin that came from `fromMs` on: Poisson arrivals, no queue at the origins. */
function simulate({ type, origins, requestsPerSecond, fromMs, untilMs, isPenalised = true }: Run): number[] {
  const random = seededRandom(11);
  const exponentialMs = (meanMs: number): number => -Math.log(1 - random.next()) * meanMs;
  const ids = origins.map((_, i) => ({ id: `b${i}`, weight: 1 }));
  const balancer = createBalancer({ type, maxShare: 1.1, hashSeed: 0 }, ids, random);
  const meters = origins.map(() => new LoadMeter());
  const inFlight = origins.map(() => 0);
  const counts = origins.map(() => 0);
  const viewAt = (nowMs: number): PoolView => ({
    inFlight: (index) => inFlight[index] ?? 0,
    latencyMs: (index) => meters[index]?.latencyMs(nowMs) ?? null,
    failureLoad: (index) => meters[index]?.failureLoad(nowMs) ?? 0,
  });

  const running: { readonly index: number; readonly startedAt: number; readonly endsAt: number }[] = [];
  for (let nowMs = 0; nowMs < untilMs; nowMs += exponentialMs(1_000 / requestsPerSecond)) {
    running.sort((a, b) => a.endsAt - b.endsAt);
    while (running[0] && running[0].endsAt <= nowMs) {
      const { index, startedAt, endsAt } = running.shift() as (typeof running)[number];
      inFlight[index] = (inFlight[index] ?? 0) - 1;
      const isFailure = isPenalised && origins[index]?.isFailing === true;
      meters[index]?.record(endsAt - startedAt, isFailure, endsAt);
    }
    const index = balancer.first?.('', viewAt(nowMs)) ?? -1;
    const { latencyMs = 0, isFailing = false } = origins[index] ?? {};
    inFlight[index] = (inFlight[index] ?? 0) + 1;
    running.push({
      index,
      startedAt: nowMs,
      endsAt: nowMs + (isFailing ? latencyMs : exponentialMs(latencyMs)),
    });
    if (nowMs >= fromMs) counts[index] = (counts[index] ?? 0) + 1;
  }
  return counts;
}

/** Of the first origin, against its fair part: 1 = as much as the others have on average over all. */
function shareOfFirst(counts: readonly number[]): number {
  return ((counts[0] ?? 0) / counts.reduce((sum, count) => sum + count, 0)) * counts.length;
}

describe.each(['least-requests', 'peak-ewma'])('%s', (type) => {
  // Measured without the penalty: 1.2 to 2.0 times the fair share under least-requests, 2.0 under peak-ewma, which is all
  // that two choices can give to one of four. With it: 0.02 to 0.6.
  it.each([5, 20, 50, 200, 1_000])(
    'keeps a backend that fails at once from attracting traffic, beside three that respond in %d ms',
    (latencyMs) => {
      const others = [1, 2, 3].map(() => ({ latencyMs }));
      const origins = [{ latencyMs: 1, isFailing: true }, ...others];
      const run = { type, origins, requestsPerSecond: 200, fromMs: 1_000, untilMs: 11_000 };
      expect(shareOfFirst(simulate(run))).toBeLessThan(0.7);
      // Control: without the penalty, the failing backend gets more traffic, at 5 ms by at least a fifth.
      expect(shareOfFirst(simulate({ ...run, isPenalised: false }))).toBeGreaterThan(1.15);
    },
  );

  it('shares evenly among those that are alike', () => {
    const origins = [1, 2, 3, 4].map(() => ({ latencyMs: 50 }));
    const counts = simulate({ type, origins, requestsPerSecond: 200, fromMs: 1_000, untilMs: 61_000 });
    // 3,000 each; the peaks of 10 s that a backend carries are about six draws in this time: a fifth is far out.
    for (const count of counts) expect(Math.abs(count - 3_000)).toBeLessThan(600);
  });
});

describe('peak-ewma', () => {
  it('sends a slow backend less than its in-flight requests alone would', () => {
    const origins = [{ latencyMs: 200 }, ...[1, 2, 3].map(() => ({ latencyMs: 20 }))];
    const run = { origins, requestsPerSecond: 100, fromMs: 1_000, untilMs: 31_000 };
    const byLatency = shareOfFirst(simulate({ ...run, type: 'peak-ewma' }));
    expect(byLatency).toBeLessThan(0.15);
    expect(byLatency).toBeLessThan(shareOfFirst(simulate({ ...run, type: 'least-requests' })) / 2);
  });

  it('neither floods nor avoids a backend without measurements', () => {
    const backends = ['new', 'b', 'c'].map((id) => ({ id, weight: 1 }));
    const balancer = createBalancer(
      { type: 'peak-ewma', maxShare: 1.1, hashSeed: 0 },
      backends,
      seededRandom(3),
    );
    const picksWith = (load: number): number => {
      const pool: PoolView = {
        inFlight: (index) => (index === 0 ? load : 2),
        latencyMs: (index) => (index === 0 ? null : 30),
      };
      return Array.from({ length: 3_000 }, () => balancer.first?.('', pool)).filter((pick) => pick === 0)
        .length;
    };
    // As loaded as the others: a third, ± five deviations of 26. With one more: only where it is compared with none.
    expect(Math.abs(picksWith(2) - 1_000)).toBeLessThan(130);
    expect(picksWith(3)).toBe(0);
  });

  it('scores by latency and load against the relative weight, the unknown like the average of the others', () => {
    const weights = [3, 1, 2, 0];
    const backends = weights.map((weight, i) => ({ id: `b${i}`, weight }));
    const balancer = createBalancer(
      { type: 'peak-ewma', maxShare: 1.1, hashSeed: 0 },
      backends,
      seededRandom(3),
    );
    const pool: PoolView = {
      inFlight: (index) => [3, 1, 0, 9][index] ?? 0,
      latencyMs: (index) => [10, 30, null, 1][index] ?? null,
      failureLoad: (index) => (index === 2 ? 2 : 0),
    };
    expect(balancer.scores('', pool)).toEqual([10 * (1 + 2), 30 * (1 + 2), 20 * (1 + 2), null]);
  });
});

describe('LoadMeter', () => {
  it('rises at once and falls by e in ten seconds', () => {
    const meter = new LoadMeter();
    expect(meter.latencyMs(0)).toBeNull();
    meter.record(20, false, 1_000);
    meter.record(100, false, 2_000);
    expect(meter.latencyMs(2_000)).toBe(100);
    meter.record(20, false, 7_000);
    expect(meter.latencyMs(7_000)).toBeCloseTo(20 + 80 * Math.exp(-0.5), 9);
  });

  it('decays with time, not with the number of responses', () => {
    const [few, many] = [new LoadMeter(), new LoadMeter()];
    for (const meter of [few, many]) meter.record(100, false, 0);
    few.record(20, false, 5_000);
    for (let at = 10; at <= 5_000; at += 10) many.record(20, false, at);
    expect(many.latencyMs(5_000)).toBeCloseTo(few.latencyMs(5_000) ?? 0, 9);
  });

  it('forgets a latency that nobody has seen for ten seconds', () => {
    const meter = new LoadMeter();
    meter.record(30_000, false, 0);
    expect(meter.latencyMs(9_999)).toBe(30_000);
    expect(meter.latencyMs(10_000)).toBeNull();
    meter.record(20, false, 10_000);
    expect(meter.latencyMs(10_000)).toBe(20);
  });

  it('learns from a failure that took long, and nothing from one that came at once', () => {
    const meter = new LoadMeter();
    meter.record(50, false, 0);
    meter.record(1, true, 100);
    expect(meter.latencyMs(100)).toBe(50);
    meter.record(2_000, true, 200);
    expect(meter.latencyMs(200)).toBe(2_000);
  });

  it('counts failures as requests in flight, which leave by e in two seconds and then altogether', () => {
    const meter = new LoadMeter();
    expect(meter.failureLoad(0)).toBe(0);
    meter.record(1, true, 0);
    meter.record(1, true, 2_000);
    expect(meter.failureLoad(2_000)).toBeCloseTo(1 + Math.exp(-1), 9);
    meter.record(1, false, 2_000);
    expect(meter.failureLoad(4_000)).toBeCloseTo((1 + Math.exp(-1)) * Math.exp(-1), 9);
    // ln(1.37/0.1) times two seconds later.
    expect(meter.failureLoad(2_000 + 5_000)).toBeGreaterThan(0);
    expect(meter.failureLoad(2_000 + 5_300)).toBe(0);
  });
});
