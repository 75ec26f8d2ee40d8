// Outlier detection (passive health checks): what ejects a backend, for how long, and which backends are never ejected.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  type AttemptOutcome,
  outcomeOfStatus,
} from '../../../../../core/load-balancing/attempts/attempt-outcome.ts';
import type { OutlierParameters } from '../../../../../core/load-balancing/health/evidence.ts';
import { OutlierDetector } from '../../../../../core/load-balancing/health/outlier-detector.ts';
import { seededRandom } from '../../../../../core/random.ts';

const DEFAULTS: OutlierParameters = {
  consecutiveGatewayErrors: 5,
  consecutiveLocalErrors: 5,
  failureRatio: 0.85,
  deviation: 1.9,
  minRequests: 100,
  intervalMs: 10_000,
  baseEjectionMs: 30_000,
  maxEjectionMs: 300_000,
  maxEjectedRatio: 0.1,
};

const OUTCOMES: Record<string, AttemptOutcome> = {
  '.': 'success',
  '5': 'server-error',
  g: 'gateway-error',
  l: 'local-error',
  e: 'edge-error',
};

/** Without comparisons, so that the thresholds decide alone. */
function pool(backends: readonly string[], more: Partial<OutlierParameters> = {}) {
  const parameters = { ...DEFAULTS, deviation: 0, ...more };
  const detector = new OutlierDetector(parameters, seededRandom(1));
  detector.reconfigure(parameters, backends, backends);
  const unusable = new Set<string>();
  /** One outcome a character, all at `nowMs`; shows each detection as its index and cause. */
  const play = (backend: string, outcomes: string, nowMs = 0): string[] =>
    [...outcomes].flatMap((letter, index) =>
      detector
        .record(
          backend,
          OUTCOMES[letter] ?? 'success',
          nowMs,
          (id) => !unusable.has(id),
          null,
          'gl'.includes(letter),
        )
        .map(({ backend: found, cause, ejectedUntil }) =>
          ejectedUntil === null ? `${index}:${found}:${cause}:kept` : `${index}:${found}:${cause}`,
        ),
    );
  return {
    detector,
    play,
    unusable,
    until: (backend: string, nowMs: number) => detector.ejectedUntil(backend, nowMs),
  };
}

it.each([
  ['fails', false, 'p', true],
  ['times out', true, 'p', false],
  ['times out', true, 'pq', true],
])(
  'if the retest %s (%s) after the timeouts of the clients %s, ejects: %s',
  (_, isSilent, clients, isEjected) => {
    const { detector, until } = pool(['a', 'b']);
    const actions = [0, 1, 2, 3, 4].flatMap((n) => {
      const client = clients.charAt(n % clients.length);
      const requested = { client, pin: '', method: 'GET', target: { path: '/api', canonicalUrl: '/api' } };
      return detector
        .record(
          'a',
          'gateway-error',
          0,
          () => true,
          () => requested,
        )
        .map(({ action }) => action);
    });
    // A further `test` would repeat the retest for ever.
    const next = detector.recordTestFailed('a', isSilent, 0, () => true).map(({ action }) => action);
    expect([actions, next, until('a', 1) !== null]).toEqual([
      ['test'],
      isEjected ? ['eject'] : [],
      isEjected,
    ]);
  },
);

describe('a pool with a fallback', () => {
  it('may eject its last backend too, unless ejections are off', () => {
    const left = (maxEjectedRatio: number, hasFallback: boolean) => {
      const parameters = { ...DEFAULTS, maxEjectedRatio };
      const { detector, play, until } = pool(['a', 'b'], parameters);
      detector.reconfigure(parameters, ['a', 'b'], ['a', 'b'], { hasFallback });
      for (const backend of ['a', 'b']) play(backend, 'ggggg');
      return ['a', 'b'].filter((backend) => until(backend, 1) === null);
    };
    expect(left(0.1, true)).toEqual([]);
    expect(left(0.1, false)).toEqual(['b']);
    expect(left(0, true)).toEqual(['a', 'b']);
  });
});

describe('the outcome of an attempt', () => {
  it.each([
    [200, 'success'],
    [404, 'success'],
    [429, 'success'],
    [500, 'server-error'],
    [501, 'server-error'],
    [502, 'gateway-error'],
    [503, 'gateway-error'],
    [504, 'gateway-error'],
    [521, 'local-error'],
    [530, 'local-error'],
    [599, 'server-error'],
    [524, 'gateway-error'],
    [527, 'server-error'],
    [529, 'server-error'],
  ])('of status %i is %s', (status, outcome) => expect(outcomeOfStatus(status)).toBe(outcome));

  it.each([520, 521, 524, 529, 530])('of a status %i from the backend itself is a server error', (status) => {
    expect(outcomeOfStatus(status, true)).toBe('server-error');
  });
});

describe('errors in a row', () => {
  it.each([
    ['ggggg', ['4:a:consecutive-gateway-errors']],
    ['lllll', ['4:a:consecutive-local-errors']],
    ['gggg.gggg.gggg', []],
    ['llll5llll', []],
    // Neither kind resets the other's count: a response shows that the connection works, but a failed connection says
    // nothing about responses.
    ['glglglglg', ['8:a:consecutive-gateway-errors']],
    ['gggg5g', []],
    ['llllel', ['5:a:consecutive-local-errors']],
    ['eeeeeeeeee', []],
    ['5555555555', []],
  ])('of the kinds %s detect %j', (outcomes, detections) => {
    expect(pool(['a', 'b', 'c']).play('a', outcomes)).toEqual(detections);
  });

  it('count as often as configured, and never with 0', () => {
    expect(pool(['a', 'b'], { consecutiveGatewayErrors: 1 }).play('a', 'g')).toHaveLength(1);
    const off = { consecutiveGatewayErrors: 0, consecutiveLocalErrors: 0, failureRatio: 0 };
    const { play } = pool(['a', 'b'], off);
    expect(play('a', 'g'.repeat(500))).toEqual([]);
    expect(play('a', 'l'.repeat(500))).toEqual([]);
  });
});

describe('the ratio of failures', () => {
  const loose = { consecutiveGatewayErrors: 0, consecutiveLocalErrors: 0 };

  it('ejects at 85 % of at least 100 requests of one interval', () => {
    const { play } = pool(['a', 'b'], loose);
    expect(play('a', '.'.repeat(15) + 'g'.repeat(84))).toEqual([]);
    expect(play('a', 'g')).toEqual(['0:a:failure-ratio']);
  });

  it('starts again with every interval', () => {
    const { play } = pool(['a', 'b'], loose);
    play('a', 'g'.repeat(99), 0);
    expect(play('a', 'g'.repeat(99), 10_000)).toEqual([]);
    expect(play('a', 'g', 19_999)).toEqual(['0:a:failure-ratio']);
  });

  it('does not count errors that the edge itself caused', () => {
    const { play } = pool(['a', 'b'], loose);
    expect(play('a', 'e'.repeat(1_000))).toEqual([]);
    expect(play('a', 'g'.repeat(99))).toEqual([]);
  });
});

describe('an ejection', () => {
  it('lasts 30 s times its number plus up to a tenth, at most 300 s, and gets shorter after quiet intervals', () => {
    const { play, until } = pool(['a', 'b']);
    let nowMs = 0;
    for (let count = 1; count <= 12; count++) {
      expect(play('a', 'ggggg', nowMs)).toHaveLength(1);
      const end = until('a', nowMs) ?? 0;
      const wholeMs = 30_000 * count;
      expect(end - nowMs).toBeGreaterThanOrEqual(Math.min(wholeMs, 300_000));
      expect(end - nowMs).toBeLessThanOrEqual(Math.min(wholeMs * 1.1, 300_000));
      expect(until('a', end - 1)).toBe(end);
      expect(until('a', end)).toBeNull();
      nowMs = end;
    }
    // Twelve ejections so far; eleven quiet intervals of 10 s leave one, and this makes it two.
    nowMs += 110_000;
    play('a', 'ggggg', nowMs);
    const lastsMs = (until('a', nowMs) ?? 0) - nowMs;
    expect(lastsMs).toBeGreaterThanOrEqual(60_000);
    expect(lastsMs).toBeLessThanOrEqual(66_000);
  });

  it('is not extended by requests that were already in flight', () => {
    const { play, until } = pool(['a', 'b']);
    play('a', 'ggggg');
    const end = until('a', 0);
    expect(play('a', 'gggggggggg', 100)).toEqual([]);
    expect(until('a', 100)).toBe(end);
  });

  it('can affect one backend of a small pool, but at most a tenth of a large pool', () => {
    const small = pool(['a', 'b', 'c', 'd']);
    expect(small.play('a', 'ggggg')).toEqual(['4:a:consecutive-gateway-errors']);
    expect(small.play('b', 'ggggg')).toEqual(['4:b:consecutive-gateway-errors:kept']);
    expect(small.until('b', 0)).toBeNull();
    const ids = Array.from({ length: 39 }, (_, index) => `b${index}`);
    const large = pool(ids);
    const ejected = ids.filter((id) => large.play(id, 'lllll').every((text) => !text.endsWith('kept')));
    expect(ejected).toEqual(['b0', 'b1', 'b2']);
  });

  it('never affects the last backend, or the last one without other problems', () => {
    expect(pool(['a']).play('a', 'ggggg')).toEqual(['4:a:consecutive-gateway-errors:kept']);
    const { play, unusable } = pool(['a', 'b'], { maxEjectedRatio: 1 });
    unusable.add('b');
    expect(play('a', 'ggggg')).toEqual(['4:a:consecutive-gateway-errors:kept']);
    unusable.clear();
    expect(play('a', 'g')).toEqual(['0:a:consecutive-gateway-errors']);
    expect(play('b', 'ggggg')).toEqual(['4:b:consecutive-gateway-errors:kept']);
  });

  it('never happens with maxEjectedRatio 0', () => {
    expect(pool(['a', 'b'], { maxEjectedRatio: 0 }).play('a', 'ggggg')).toEqual([
      '4:a:consecutive-gateway-errors:kept',
    ]);
  });

  it('is kept by id across versions, and ends when its backend is removed', () => {
    const { detector, play, until } = pool(['a', 'b']);
    play('a', 'ggggg');
    const end = until('a', 0);
    detector.reconfigure(DEFAULTS, ['b', 'a', 'c'], ['b', 'a', 'c']);
    expect(until('a', 1)).toBe(end);
    detector.records.keepOnly(['b', 'c']);
    expect(until('a', 1)).toBeNull();
  });

  it('ends with a newer health status, but not with an older one', () => {
    const { detector, play, until } = pool(['a', 'b']);
    play('a', 'ggggg', 1_000);
    detector.records.apply('a', { type: 'renewed', at: 1_000 }, 2_000);
    expect(until('a', 2_000)).not.toBeNull();
    detector.records.apply('a', { type: 'renewed', at: 1_500 }, 2_000);
    expect(until('a', 2_000)).toBeNull();
  });

  it('never affects more backends than allowed, or all of them, whatever happens', () => {
    const outcome = fc.constantFrom<AttemptOutcome>(
      'success',
      'server-error',
      'gateway-error',
      'local-error',
    );
    const event = fc.tuple(fc.nat({ max: 11 }), outcome, fc.nat({ max: 3_000 }));
    fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 12 }),
        fc.double({ min: 0, max: 1, noNaN: true }),
        fc.array(event, { maxLength: 400 }),
        (size, maxEjectedRatio, events) => {
          const ids = Array.from({ length: size }, (_, index) => `b${index}`);
          const { detector } = pool(ids, { maxEjectedRatio, minRequests: 3, consecutiveLocalErrors: 2 });
          let nowMs = 0;
          for (const [at, what, passMs] of events) {
            nowMs += passMs;
            detector.record(ids[at % size] ?? '', what, nowMs, () => true);
            const out = ids.filter((id) => detector.ejectedUntil(id, nowMs) !== null).length;
            expect(out).toBeLessThan(size);
            expect(out).toBeLessThanOrEqual(maxEjectedRatio === 0 ? 0 : Math.max(1, maxEjectedRatio * size));
          }
        },
      ),
      { seed: 3, numRuns: 200 },
    );
  });
});

describe('what is known of a backend', () => {
  const all = () => true;
  const page = (name: string) => () => ({
    method: 'GET',
    target: { path: `/${name}`, canonicalUrl: `/${name}` },
    client: name,
    pin: '',
  });

  it.each<[string, string, (detector: OutlierDetector) => unknown]>([
    ['a comparison has ejected it', 'ab', (detector) => detector.eject('a', 0, 'worse-than-peers')],
    ['an outage has ejected it', 'b', (detector) => detector.eject('a', 0)],
    [
      'it has recovered',
      'b',
      (detector) => [
        detector.eject('a', 0, 'worse-than-peers'),
        detector.records.apply('a', { type: 'renewed', at: 1 }, 1),
      ],
    ],
    ['it has left the pool', 'b', (detector) => detector.reconfigure(DEFAULTS, ['b'], ['b'])],
  ])('after %s, the failures of "%s" are kept as evidence', (_, kept, happen) => {
    const { detector } = pool(['a', 'b']);
    for (const name of 'ghij') detector.record('a', 'server-error', 0, all, page(name));
    happen(detector);
    detector.reconfigure(DEFAULTS, ['a', 'b'], ['a', 'b']);
    for (const name of 'ghijklmnopqrstuvwxyz') detector.record('b', 'success', 60_000, all, page(name));
    expect(detector.record('a', 'server-error', 60_000, all, page('k'))).toHaveLength(kept.length - 1);
  });

  it('includes when its ejection has ended, which later health checks do not change', () => {
    const { detector, play } = pool(['a', 'b', 'c']);
    play('b', '.');
    const until = detector.eject('a', 0);
    expect(detector.ejectionEndedAt('a', until - 1)).toBe(-Infinity);
    for (const id of 'abc') detector.records.apply(id, { type: 'renewed', at: until + 1 }, until + 1);
    expect([...'abc'].map((id) => detector.ejectionEndedAt(id, until))).toEqual([
      until,
      -Infinity,
      -Infinity,
    ]);
  });

  it.each([
    ['', 2],
    ['.', 1],
  ])('shortens its ejections by comparison only if it has served in between: "%s"', (outcomes, times) => {
    const { detector, play } = pool(['a', 'b']);
    play('a', outcomes, detector.eject('a', 0, 'worse-than-peers'));
    expect(Math.floor((detector.eject('a', 100_000, 'worse-than-peers') - 100_000) / 30_000)).toBe(times);
  });

  it.each([
    ['server-error', true],
    ['gateway-error', false],
  ] as const)('includes the kind of error, whose rule may be off: %s', (outcome, isEjected) => {
    const { detector, until } = pool(['a', 'b'], { consecutiveGatewayErrors: 0, deviation: 1 });
    for (const name of 'ghijklmn') detector.record('a', outcome, 0, all, page(name), true);
    expect(until('a', 0) !== null).toBe(isEjected);
  });
});
