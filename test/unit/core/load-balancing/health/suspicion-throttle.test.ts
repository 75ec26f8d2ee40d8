// How often an edge requests a probe of a suspected backend, and how many such requests share one probe.
import { describe, expect, it } from 'vitest';
import {
  type SuspicionReply,
  SuspicionThrottle,
} from '../../../../../core/load-balancing/health/suspicion-throttle.ts';
import { SuspicionGate } from '../../../../../durable-objects/health-monitor/suspicion-gate.ts';

describe('the pace of an edge’s suspicions', () => {
  /** The times at which the edge requests a probe, given a failure every 100 ms and immediate replies. */
  const reportTimes = (reply: SuspicionReply, untilMs: number, isOutlier = false): number[] => {
    const pacer = new SuspicionThrottle();
    const times: number[] = [];
    for (let nowMs = 0; nowMs <= untilMs; nowMs += 100) {
      if (!pacer.tryReport('a', isOutlier, nowMs)) continue;
      times.push(nowMs);
      pacer.recordReply('a', reply);
    }
    return times;
  };

  it('requests a probe at the first failure, and then less and less often while probes succeed', () => {
    expect(reportTimes('refuted', 130_000)).toEqual([
      0, 1_000, 3_000, 7_000, 15_000, 31_000, 63_000, 123_000,
    ]);
  });

  it('requests a probe twice a second while there is no reply, or after several failed requests', () => {
    expect(reportTimes('pending', 2_000)).toEqual([0, 500, 1_000, 1_500, 2_000]);
    expect(reportTimes('refuted', 2_000, true)).toEqual([0, 500, 1_000, 1_500, 2_000]);
  });

  it('is separate for each backend, and starts again after two quiet minutes', () => {
    const pacer = new SuspicionThrottle();
    const report = (backend: string, nowMs: number) => {
      const may = pacer.tryReport(backend, false, nowMs);
      if (may) pacer.recordReply(backend, 'refuted');
      return may;
    };
    expect([report('a', 0), report('b', 0), report('a', 999), report('a', 1_000)]).toEqual([
      true,
      true,
      false,
      true,
    ]);
    expect([report('a', 121_000), report('a', 122_000)]).toEqual([true, true]);
    pacer.keepOnly(['b']);
    expect([report('a', 122_100), report('b', 100)]).toEqual([true, false]);
  });
});

describe('the gate before a monitor’s probes', () => {
  const gateWithProbes = () => {
    const gate = new SuspicionGate();
    const ends: ((reply: SuspicionReply) => void)[] = [];
    const suspect = (backend: string, nowMs: number) =>
      gate.verify(backend, nowMs, () => new Promise((resolve) => ends.push(resolve)));
    return { suspect, ends };
  };

  it('serves all requests that arrive during a probe with that probe', async () => {
    const { suspect, ends } = gateWithProbes();
    const replies = Promise.all(Array.from({ length: 1_000 }, (_, index) => suspect('a', index)));
    expect(ends).toHaveLength(1);
    ends[0]?.('confirmed');
    expect(new Set(await replies)).toEqual(new Set(['confirmed']));
  });

  it('probes one backend at most four times a second, and at most six backends at once', async () => {
    const { suspect, ends } = gateWithProbes();
    const first = suspect('a', 0);
    ends[0]?.('refuted');
    expect(await first).toBe('refuted');
    expect(await suspect('a', 249)).toBe('pending');
    for (const backend of 'abcdef') void suspect(backend, 250);
    expect(ends).toHaveLength(7);
    expect(await suspect('g', 250)).toBe('pending');
    ends[1]?.('refuted');
    await suspect('a', 250);
    void suspect('g', 250);
    expect(ends).toHaveLength(8);
  });

  it('opens again after a probe that threw an error', async () => {
    const gate = new SuspicionGate();
    const broken = gate.verify('a', 0, () => Promise.reject(new Error('planted')));
    await expect(broken).rejects.toThrow('planted');
    expect(await gate.verify('a', 250, async () => 'refuted')).toBe('refuted');
  });
});
