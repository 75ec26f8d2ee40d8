// Outlier detection across isolates, with the real outboxes of isolates that each serve a few requests.
import { describe, expect, it } from 'vitest';
import { outlierSchema } from '../../../../../core/config/schema/outlier-schema.ts';
import type { ReportedOutcome } from '../../../../../core/load-balancing/shared/protocol.ts';
import { ReportOutbox } from '../../../../../core/load-balancing/shared/report-outbox.ts';
import { SharedOutliers } from '../../../../../core/load-balancing/shared/shared-outliers.ts';
import { seededRandom } from '../../../../../core/random.ts';

interface Visit {
  readonly backend: string;
  readonly client: number;
  readonly url: number;
  readonly dataCenter: string | null;
  readonly second: number;
  /** Uniform in [0, 1). */
  readonly chance: number;
}

interface Site {
  fails(visit: Visit): boolean;
  readonly as?: ReportedOutcome;
  /** Overrides what was drawn. */
  shape?(visit: Visit): Partial<Visit>;
  readonly backends?: string;
  readonly isolateRequests?: number;
  readonly requests?: number;
  /** The URLs differ only in an id. */
  readonly hasOneEndpoint?: boolean;
  readonly gapMs?: number;
  readonly outlier?: object;
  /** Isolates make no regular polls, so they do not know what is watched. */
  readonly isUninformed?: boolean;
}

const SEEDS = [1, 2, 3, 4, 5];

function play(site: Site, seed = 1) {
  const { as = 'server-error', isolateRequests = 5, requests = 300, gapMs = 1_000 } = site;
  const ids = [...(site.backends ?? 'abc')];
  const random = seededRandom(seed);
  const below = (limit: number) => Math.floor(random.next() * limit);
  const members = new Map(ids.map((id) => [id, { address: id, isHealthy: true, rank: 0, renewedAt: 0 }]));
  const parameters = outlierSchema.parse(site.outlier ?? {});
  const outliers = new SharedOutliers();
  const seen = { failed: 0, extraPolls: 0, ejected: new Set<string>(), out: [] as string[], outliers };
  let outbox = new ReportOutbox();
  for (let number = 0; number < requests; number++) {
    const nowMs = 1_000_000 + number * gapMs;
    if (number % isolateRequests === 0) outbox = new ReportOutbox();
    const poll = () => {
      const report = outbox.take(1, Math.floor(number / isolateRequests), nowMs);
      outliers.keepOnly(members, nowMs);
      if (report) outliers.record(report.attempts, report.isolate, members, parameters, nowMs);
      const watched = outliers.watched(nowMs);
      outbox.follow({ watched: watched === 'all' ? ['web'] : watched.map((id) => `web/${id}`) }, nowMs);
    };
    if (!site.isUninformed) poll();
    seen.out = outliers.ejections().flatMap(([id, { until }]) => (until > nowMs ? id : []));
    for (const id of seen.out) seen.ejected.add(id);
    const left = ids.filter((id) => !seen.out.includes(id));
    if (left.length === 0) throw new Error('The pool is empty');
    const drawn: Visit = {
      backend: left[below(left.length)] ?? '',
      client: 1_000 + below(500),
      url: 2_000 + below(200),
      dataCenter: `DC${below(8)}`,
      second: (number * gapMs) / 1_000,
      chance: random.next(),
    };
    const visit = { ...drawn, ...site.shape?.(drawn) };
    const { backend, client, url, dataCenter } = visit;
    const outcome = site.fails(visit) ? as : 'success';
    if (outcome !== 'success') seen.failed++;
    const keys = {
      path: site.hasOneEndpoint ? 0 : url,
      request: 2_000 + url,
      client,
      pin: null,
      isOwnError: outcome === 'server-error',
      isDown: outcome === 'local-error',
      dataCenter,
    };
    const isUrgent = outbox.addAttempt({ version: 1, pool: 'web', backend }, outcome, () => keys, nowMs);
    if (isUrgent && outbox.scheduleExtraPoll(nowMs) === 0) {
      seen.extraPolls++;
      poll();
    }
  }
  return seen;
}

const isA = ({ backend }: Visit) => backend === 'a';
const ejectedIn = (site: Site) =>
  [...new Set(SEEDS.flatMap((seed) => [...play(site, seed).ejected]))].sort().join('');

describe.each([1, 5])('with isolates that serve %i requests', (isolateRequests) => {
  it.each(['server-error', 'gateway-error', 'local-error'] as const)('ejects for %s', (as) => {
    for (const seed of SEEDS) {
      const { failed, ejected } = play({ fails: isA, as, isolateRequests }, seed);
      expect([...ejected]).toEqual(['a']);
      expect(failed).toBeLessThanOrEqual(20);
    }
  });

  it.each<[string, Site, string]>([
    ['two of four', { backends: 'abcd', fails: ({ backend }) => backend < 'c' }, 'ab'],
    [
      'one beside URLs that fail everywhere',
      {
        fails: (visit) => isA(visit) || visit.url < 2,
        shape: ({ chance }) => (chance < 0.25 ? { url: Math.floor(8 * chance) } : {}),
        requests: 150,
      },
      'a',
    ],
    ['one of 26', { backends: 'abcdefghijklmnopqrstuvwxyz', fails: isA, requests: 600 }, 'a'],
    ['one that fails every other request', { fails: (visit) => isA(visit) && visit.chance < 0.5 }, 'a'],
    [
      'a primary that hangs',
      { fails: isA, shape: () => ({ backend: 'a' }), as: 'gateway-error', requests: 40 },
      'a',
    ],
    ['a primary beside an idle standby', { fails: isA, shape: () => ({ backend: 'a' }) }, 'a'],
    [
      'at a request every five minutes',
      { fails: isA, gapMs: 300_000, outlier: { baseEjectionMs: 600_000, maxEjectionMs: 600_000 } },
      'a',
    ],
    ['for 500s in the only data center', { fails: isA, shape: () => ({ dataCenter: 'DC0' }) }, 'a'],
    [
      'for timeouts if self-hosted',
      { fails: isA, as: 'gateway-error', shape: () => ({ dataCenter: null }) },
      'a',
    ],
  ])('ejects %s', (_, site, expected) => {
    for (const seed of SEEDS)
      expect([...play({ ...site, isolateRequests }, seed).ejected].sort().join('')).toBe(expected);
  });

  describe.each([
    ['client', 1],
    ['url', 1],
    ['dataCenter', 'FAR'],
  ] as const)('spares a backend that fails only one %s', (key, value) => {
    it.each(['server-error', 'gateway-error'] as const)(
      'with %s, beside stray errors',
      { tags: 'slow' },
      (as) => {
        const shape = ({ chance }: Visit) => (chance < 0.4 ? { [key]: value } : {});
        const fails = (visit: Visit) => isA(visit) && (visit[key] === value || visit.chance > 0.99);
        expect(ejectedIn({ as, shape, fails, isolateRequests, requests: 600 })).toBe('');
        expect(ejectedIn({ as, shape, fails: isA, isolateRequests })).toBe('a');
      },
    );
  });

  it.each<[string, Site]>([
    ['for silence alone', { fails: isA, as: 'stalled' }],
    [
      'for a pause of a primary',
      { fails: ({ second }) => second < 5, shape: () => ({ backend: 'a' }), as: 'stalled', gapMs: 50 },
    ],
    [
      'for the timeouts of a primary at one endpoint',
      { fails: isA, shape: () => ({ backend: 'a' }), hasOneEndpoint: true, as: 'gateway-error' },
    ],
    [
      'for the timeouts of a primary with four clients',
      { fails: isA, shape: ({ client }) => ({ backend: 'a', client: client % 4 }), as: 'gateway-error' },
    ],
    ['in a total outage', { fails: () => true, as: 'gateway-error' }],
    ['if all fail a third of their requests', { fails: ({ chance }) => chance < 0.33 }],
    ['for rare errors', { fails: (visit) => isA(visit) && visit.chance < 0.03, requests: 3_000 }],
    [
      'for rare errors whose successes go unreported',
      { fails: (visit) => isA(visit) && visit.chance < 0.03, requests: 3_000, isUninformed: true },
    ],
    ['for a restart', { fails: (visit) => isA(visit) && visit.second < 5, as: 'local-error', gapMs: 20 }],
    [
      'for timeouts in the only data center',
      { fails: isA, as: 'gateway-error', shape: () => ({ dataCenter: 'DC0' }) },
    ],
    ['with maxEjectedRatio 0', { fails: isA, outlier: { maxEjectedRatio: 0 } }],
  ])('ejects nothing %s', { tags: 'slow' }, (_, site) =>
    expect(ejectedIn({ ...site, isolateRequests })).toBe(''),
  );
});

it('leaves the failures of a single isolate to that isolate', () => {
  expect(ejectedIn({ fails: isA, isolateRequests: 1_000 })).toBe('');
});

it('ends an ejection when the other backends fail too', () => {
  const outlier = { baseEjectionMs: 3_600_000, maxEjectionMs: 3_600_000 };
  expect(play({ fails: isA, outlier }).out).toEqual(['a']);
  expect(play({ fails: (visit) => isA(visit) || visit.second > 100, outlier }).out).toEqual([]);
});

it('takes the others back when a rolling deploy reaches the last backend', () => {
  const outlier = { baseEjectionMs: 3_600_000, maxEjectionMs: 3_600_000 };
  const fails = ({ backend, second }: Visit) => backend === 'abc'[Math.floor(second / 50)];
  expect([50, 100, 150].map((requests) => play({ fails, outlier, requests }).out.join())).toEqual([
    'a',
    'a,b',
    'c',
  ]);
});

it('does not hold its old failures against a backend that has recovered', () => {
  let served = 0;
  const fails = (visit: Visit) => isA(visit) && (visit.second < 35 || [2, 4].includes(++served));
  const { outliers, ejected } = play({ fails, isolateRequests: 1, requests: 85 });
  expect([ejected.size, served > 4, outliers.watch.suspects[0]?.ejections]).toEqual([1, true, 1]);
  expect(play({ fails }).outliers.watch).toEqual({ suspects: [], attempts: [] });
});

it('costs a healthy pool no poll, and a stray error five', () => {
  expect(play({ fails: () => false }).extraPolls).toBe(0);
  expect(play({ fails: ({ second }) => second === 7 }).extraPolls).toBe(5);
});

it('keeps a bounded log in a total outage', () => {
  expect(play({ fails: () => true, requests: 400 }).outliers.watch.attempts).toHaveLength(256);
});
