// What telemetry counts besides requests: the sums are right, memory is bounded, and encoding loses nothing.
import { describe, expect, it } from 'vitest';
import {
  addSample,
  BOUNDS_SECONDS,
  emptyBuckets,
} from '../../../core/monitoring/metrics/duration-buckets.ts';
import type { AttemptCount, TelemetryBatch } from '../../../durable-objects/interfaces/telemetry.ts';
import {
  type BackendTens,
  countAttempts,
  countNotFound,
  decodeTens,
  encodeTens,
} from '../../../durable-objects/telemetry/backend-tens.ts';
import { InFlightTracker } from '../../../durable-objects/telemetry/in-flight.ts';
import { MeasureRegistry, measureKey } from '../../../durable-objects/telemetry/measures.ts';

const attempts = (change: Partial<AttemptCount> = {}): AttemptCount => ({
  ten: 1,
  pool: 'web',
  backend: 'a',
  kind: 'first',
  outcome: 'answered',
  count: 1,
  durationsMs: [10],
  ...change,
});

describe('the buckets of durations', () => {
  it('count every request, although only a sample was measured', () => {
    const buckets = emptyBuckets();
    addSample(buckets, 1_000, [5, 5.1, 10_000]);
    addSample(buckets, 7, [10_001, 3]);
    const counts = buckets.slice(0, BOUNDS_SECONDS.length + 1);
    expect(counts.reduce((sum, count) => sum + count, 0)).toBe(1_007);
    expect([counts[0], counts[1], counts[10], counts[11]]).toEqual([333 + 4, 333, 334, 3]);
  });
});

describe('MeasureRegistry', () => {
  it('counts all names beyond its limit together, and goes on counting the names that it knows', () => {
    const tracker = new MeasureRegistry();
    const key = (i: number) => measureKey('refusals', [`code-${i}`]);
    for (let i = 0; i < 60; i++) tracker.add(key(i), [1]);
    expect(tracker.add(key(99), [1])).toBe('["refusals","(other)"]');
    expect(tracker.add(key(0), [1])).toBe(key(0));
    expect([tracker.all.size, tracker.all.get(key(0)), tracker.all.get('["refusals","(other)"]')]).toEqual([
      51,
      [2],
      [11],
    ]);
    expect(tracker.add(measureKey('purges', ['all']), [1])).toBe('["purges","all"]');
  });
});

describe('the counters of attempts at backends over ten seconds', () => {
  it('keep the 404s of attempts apart from those that clients got, which is all that earlier releases stored', () => {
    const ten: BackendTens = new Map();
    countAttempts(ten, attempts({ count: 4, isNotFound: true }));
    const responses = { pool: 'web', backend: 'a', status: '404', count: 2 };
    countNotFound(ten, responses as TelemetryBatch['requests'][number]);
    const [stored, earlier] = [encodeTens(ten), '[["web","a",4,0,[],3]]'].map((text) => [
      ...decodeTens(text).values(),
    ]);
    expect(stored).toMatchObject([{ notFound: 2, notFoundAttempts: 4 }]);
    expect(earlier).toMatchObject([{ notFound: 3, notFoundAttempts: 3 }]);
  });

  it('are the same after encoding and decoding, and lose no attempt if there are more backends than the limit', () => {
    const ten: BackendTens = new Map();
    countAttempts(ten, attempts({ count: 3, durationsMs: [1, 300] }));
    countAttempts(ten, attempts({ outcome: 'server-error', pool: '__proto__' }));
    countAttempts(ten, attempts({ outcome: 'given-up' }));
    expect(decodeTens(encodeTens(ten))).toEqual(ten);
    expect([...ten.values()].map(({ attempts: all, failed }) => [all, failed])).toEqual([
      [3, 0],
      [1, 1],
    ]);
    for (let i = 0; i < 400; i++) countAttempts(ten, attempts({ backend: `b${i}` }));
    expect(ten.size).toBe(301);
    expect([...ten.values()].reduce((sum, one) => sum + one.attempts, 0)).toBe(404);
  });
});

describe('the requests in flight', () => {
  it('are the sum over all isolates that reported recently', () => {
    const tracker = new InFlightTracker();
    tracker.report('one', [['web', 'a', 2]], 0);
    tracker.report(
      'two',
      [
        ['web', 'a', 3],
        ['web', 'b', 1],
      ],
      10_000,
    );
    expect(tracker.sum(10_000)).toEqual({ web: { a: 5, b: 1 } });
    expect(tracker.sum(16_000)).toEqual({ web: { a: 3, b: 1 } });
    tracker.report('two', [], 17_000);
    expect(tracker.sum(17_000)).toEqual({});
    tracker.report('slowed down', [['web', 'a', 1]], 20_000, 20_000);
    expect([tracker.sum(45_000), tracker.sum(45_001)]).toEqual([{ web: { a: 1 } }, {}]);
  });
});
