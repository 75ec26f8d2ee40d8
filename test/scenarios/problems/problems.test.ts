// The whole product in simulated time, with production's timers and hibernation: what the webhook hears while nobody
// polls, and what the status says then and the next morning.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Status } from '../../../core/control-plane/api/status.ts';
import { definitionOf, EVENT_TYPES, type EventType } from '../../../core/events/event.ts';
import { statusText } from '../../../core/monitoring/status/status-text.ts';
import type { ObjectFault } from '../../../tools/world/world-protocol.ts';
import { FOR_RELEASE, forReleaseUnless } from '../../support/runner/tiers.ts';
import { wordOf } from '../harm/generate/audience.ts';
import { generateSite } from '../harm/generate/generate-site.ts';
import { times } from '../harm/generate/traits.ts';
import {
  type ApiCall,
  type Fault,
  isWithin,
  type Site,
  type Visit,
  WEBHOOK_URL,
} from '../harm/model/site.ts';
import { openNodePlayer, type Player } from '../harm/run.ts';
import {
  A,
  B,
  BACKENDS,
  cachedFor,
  failing,
  faultsOf,
  patchAt,
  ROUTES,
  type Story,
  siteOf,
  span,
  statusAt,
} from './sites.ts';

const SLOW = { tags: ['slow'] };
const TWO_POOLS = { web: { backends: BACKENDS.slice(0, 1) }, other: { backends: BACKENDS.slice(1) } };
const splitOf = (weight: number) => ({
  routes: [{ id: 'site', pool: 'web', split: [{ pool: 'other', weight }] }],
});

let player: Player;
beforeAll(async () => {
  player = await openNodePlayer({ usesSockets: true });
});
afterAll(() => player.close());

async function playSite(site: Site, on = player) {
  const { owner = expect.unreachable(), answers, events } = await on.play(site);
  const { alerts: messages, replies, startedAt } = owner;
  const alerts = messages.filter(({ isUpdate }) => !isUpdate);
  return {
    messages,
    /** The first message that names it. */
    naming: (name: string, state = 'began') =>
      messages.find((one) => one.state === state && one.what.includes(name)),
    alerts,
    heard: alerts.map(({ state, type }) => `${state} ${type}`),
    statuses: replies.filter((_, i) => site.calls?.[i]?.path === 'status') as Status[],
    failures: answers.flatMap((one) => (one && one.status >= 500 ? one.atMs : [])),
    secondOf: (epochMs: number | null = null) => ((epochMs ?? Number.NaN) - startedAt) / 1_000,
    events,
  };
}
const play = (story: Story) => playSite(siteOf(story));

describe('every error of the status', () => {
  const WHEN = span(30, 120);
  const NO_PROBES = { pools: { web: { backends: BACKENDS } } };
  const callAt = (second: number, method: string, path: string, body: object = {}): ApiCall => ({
    atMs: 1_000 * second,
    method,
    path,
    body,
    mayFail: true,
  });
  const changed = (broken: object, mended: object) => ({
    calls: [patchAt(30, broken), patchAt(120, mended)],
  });
  const withRoute = (change: object) =>
    changed({ routes: [{ ...ROUTES[0], ...change }] }, { routes: ROUTES });
  const withBackends = (...backends: object[]) => changed({ pools: { web: { backends } } }, NO_PROBES);
  const objects = (binding: string, type: ObjectFault['type'], names = '') => ({
    objectFaults: [{ binding, type, names, ...WHEN }],
  });
  const KEY = { 'x-key': { secret: 'HOOK' } };
  const RESTORE = `restores/${'a'.repeat(64)}`;
  const PURGE = callAt(31, 'POST', 'purge', { all: true });

  /** The last field is the type of the alert, if another problem of the outage names it. */
  const CASES: [EventType, string, Omit<Story, 'untilMs'>, EventType?][] = [
    ['high-error-ratio', 'every page gets 500', { faults: faultsOf(500, WHEN) }],
    ['high-error-ratio', 'the same on a quiet site', { faults: faultsOf(500, WHEN), rate: 0.2 }],
    ['high-error-ratio', 'the same without probes', { faults: faultsOf(500, WHEN), config: NO_PROBES }],
    [
      'pool-failing',
      'the cache hides that',
      { faults: faultsOf(500, WHEN), ...cachedFor(2) },
      'high-error-ratio',
    ],
    [
      'url-down',
      'a rare checkout fails',
      { rate: 8, visit: (i) => i % 30 === 0 && failing('/checkout', WHEN) },
    ],
    ['pool-down', 'both servers die', { faults: faultsOf('killed', WHEN) }, 'request-failed'],
    [
      'pool-down',
      'the same without probes',
      { faults: faultsOf('killed', WHEN), config: NO_PROBES },
      'request-failed',
    ],
    ['pool-down', 'the same without visitors', { faults: faultsOf('killed', WHEN), rate: 0 }],
    ['backend-unhealthy', 'one server dies', { faults: faultsOf('stopped', WHEN, [A]) }],
    ['backend-failing', 'one server answers 502', { faults: faultsOf(502, WHEN, [A]), rate: 2 }],
    ['requests-unrouted', 'a host is misspelled', withRoute({ match: { hosts: ['shpo.test'] } })],
    ['config-unusable', 'the routes are removed', changed({ routes: [] }, { routes: ROUTES })],
    [
      'config-unusable',
      'all backends are disabled',
      withBackends(...BACKENDS.map((one) => ({ ...one, state: 'disabled' }))),
    ],
    [
      'secret-missing',
      'a header needs one',
      {
        withoutSecret: WHEN,
        config: { routes: [{ id: 'site', pool: 'web', request: { setHeaders: KEY } }] },
      },
    ],
    [
      'secret-missing',
      'only the probes need one',
      {
        withoutSecret: WHEN,
        rate: 0.07,
        config: { pools: { web: { backends: BACKENDS, health: { path: '/healthz', headers: KEY } } } },
      },
    ],
    [
      'binding-missing',
      'a backend needs one',
      withBackends(...BACKENDS, { id: 'c', url: 'http://c.test', binding: 'APP' }),
    ],
    ['object-unresponsive', 'the Directory fails', objects('DIRECTORY', 'failing')],
    ['object-unresponsive', 'the Directory hangs', objects('DIRECTORY', 'absent')],
    [
      'object-unresponsive',
      'the purge coordinator fails',
      { ...objects('PURGE_COORDINATOR', 'failing'), calls: [PURGE] },
    ],
    [
      'shard-unavailable',
      'a write fails',
      { ...objects('SHARD_REPLICA', 'failing'), calls: [callAt(30, 'PUT', 'kv/n/key')] },
    ],
    [
      'purge-stuck',
      'the shards fail',
      { ...objects('SHARD_REPLICA', 'failing'), calls: [PURGE] },
      'shard-unavailable',
    ],
    [
      'restore-needed',
      'a restore is interrupted',
      { calls: [callAt(30, 'PUT', RESTORE, { fence: 0 }), callAt(120, 'POST', `${RESTORE}/finish`)] },
    ],
  ];

  /** The check that finds these has an event for its input. test/unit/core/monitoring/problems has their table. */
  const FROM_EVENTS: EventType[] = ['majority-lost'];
  /** These need routes that the API refuses, or a GiB of keys. evaluate-status.test.ts has them. */
  const OUT_OF_REACH: EventType[] = ['access-rule-hidden', 'shard-full'];

  it('has a case here', () => {
    const kinds = EVENT_TYPES.filter(
      (type) => definitionOf(type).check && definitionOf(type).severity === 'error',
    );
    const covered = [...CASES.map(([kind]) => kind), ...FROM_EVENTS, ...OUT_OF_REACH];
    expect(new Set(covered)).toEqual(new Set(kinds));
  });

  for (const [index, [kind, name, { calls = [], ...story }, type = kind]] of CASES.entries()) {
    const isFirstOfKind = index === CASES.findIndex(([other]) => other === kind);
    it(
      `is one alert within 30 s, and so is its end: ${kind}, when ${name}`,
      index === 0 ? {} : forReleaseUnless(isFirstOfKind),
      async () => {
        const polls = times(50, (i) => 32 + 5 * i);
        const watched = await play({ ...story, untilMs: 280_000, calls: [...calls, ...polls.map(statusAt)] });
        const errors = watched.statuses.map(({ problems }) =>
          problems.filter(({ severity }) => severity === 'error'),
        );
        expect(errors.flat().map((one) => one.kind)).toContain(kind);
        const { since } = errors.flat().findLast((one) => one.kind === kind) ?? {};
        expect(watched.secondOf(since)).toBeLessThan(90);
        const shown = polls.filter((_, i) => errors[i]?.length);

        const { alerts, heard, statuses, failures } = await play({
          ...story,
          untilMs: 280_000,
          calls: [...calls, statusAt(280)],
        });
        // A missing secret is alerted by itself, so the requests that it fails are a second alert.
        const own = heard.filter((line) => kind !== 'secret-missing' || line.endsWith(type));
        expect(own).toEqual([`began ${type}`, `ended ${type}`]);
        if (kind === 'pool-down')
          expect(statuses[0]?.history).toMatchObject([
            { failedRequests: expect.closeTo(failures.length, -1) },
          ]);
        // An ejected backend gets no requests for 30 s, until which it looks like one that was deployed.
        const limitS = kind === 'backend-failing' ? 60 : 30;
        expect(alerts[0]?.atMs).toBeLessThanOrEqual(1_000 * (Math.min(...shown) + limitS));
        expect(alerts.at(-1)?.atMs).toBeGreaterThan(WHEN.untilMs);
        expect(alerts.at(-1)?.atMs).toBeLessThanOrEqual(1_000 * (Math.max(...shown) + 5 + 30));
        expect(
          statuses[0]?.history?.flatMap((one) => [one, ...one.related]).map((one) => one.kind),
        ).toContain(kind);
      },
    );
  }

  // A deployment that is down as a whole cannot report that either.
  it.for<[string, Omit<Story, 'untilMs'>]>([
    [
      "the webhook's secret is missing",
      { withoutSecret: span(30, 200), config: { alerts: [{ url: { secret: 'HOOK' } }] } },
    ],
    ['Telemetry fails too', { ...objects('TELEMETRY', 'failing'), faults: faultsOf('killed', WHEN) }],
    ['nothing uses the shards that fail', objects('SHARD_REPLICA', 'failing')],
  ])('cannot be reported if %s', SLOW, async ([, story]) => {
    const { alerts, statuses } = await play({ ...story, untilMs: 100_000, calls: [statusAt(100)] });
    expect([statuses[0]?.ok, alerts.filter(({ atMs }) => atMs < 100_000)]).toEqual([false, []]);
  });
});

describe('one alert', SLOW, () => {
  it('is sent for an outage that 20 data centers report late', async ({ onTestFinished }) => {
    const worldwide = await openNodePlayer();
    onTestFinished(worldwide.close);
    const story = {
      rate: 4,
      isolates: 20,
      untilMs: 260_000,
      faults: faultsOf(500, span(60, 150)),
      calls: [statusAt(260)],
    };
    const { heard, alerts, statuses, failures } = await playSite(siteOf(story), worldwide);
    expect(heard).toEqual(['began high-error-ratio', 'ended high-error-ratio']);
    expect(alerts[0]?.atMs).toBeLessThan(90_000);
    expect(statuses[0]?.history?.[0]?.failedRequests).toBeGreaterThan(0.97 * failures.length);
  });

  it('more is sent when an outage first comes back, and none for its later turns', async () => {
    const faults = times(6, (i) => faultsOf(500, span(30 + 180 * i, 70 + 180 * i))).flat();
    const { alerts, statuses, failures } = await play({
      faults,
      rate: 0.5,
      untilMs: 1_400_000,
      calls: [statusAt(1_400)],
    });
    expect(alerts.map(({ state }) => state)).toEqual(['began', 'ended', 'began', 'ended']);
    const outages = statuses[0]?.history?.filter(({ kind }) => kind === 'high-error-ratio') ?? [];
    expect(outages.map((one) => one.times)).toEqual([5, 1]);
    expect(outages.reduce((sum, one) => sum + (one.failedRequests ?? 0), 0)).toBe(failures.length);
    expect(alerts.at(-1)?.what).toContain(`${outages[0]?.failedRequests} failed`);
  });

  it('about a backend does not hide the outage that follows', async () => {
    const faults = [...faultsOf('stopped', span(10, 300), [A]), ...faultsOf(500, span(150, 300), [B])];
    expect((await play({ faults, untilMs: 200_000 })).heard).toEqual([
      'began backend-unhealthy',
      'began high-error-ratio',
    ]);
  });

  it.for([{ backends: BACKENDS.slice(1) }, { health: null }])(
    'about a backend ends when the pool gets %j',
    async (web) => {
      const { heard } = await play({
        faults: faultsOf('stopped', span(10, 999), [A]),
        untilMs: 150_000,
        calls: [patchAt(100, { pools: { web } })],
      });
      // Without its health check, the dead server is found by the requests that it fails.
      const passive = 'health' in web ? ['began backend-down'] : [];
      expect(heard.sort()).toEqual([...passive, 'began backend-unhealthy', 'ended backend-unhealthy']);
    },
  );

  it('about a backend does not hide a checkout that begins to fail with it', async () => {
    const visit = (i: number) => i % 30 === 0 && failing('/checkout', span(37, 999));
    const { naming } = await play({
      visit,
      rate: 4,
      faults: faultsOf('stopped', span(30, 999), [A]),
      untilMs: 100_000,
    });
    expect([naming(A), naming('/checkout')]).toMatchObject([
      { subject: `web/${A}` },
      { subject: `web/${A}`, isUpdate: true },
    ]);
  });

  it('about a partial outage does not hide a complete one, and keeps its own cause', async () => {
    const visit = (i: number) => i % 3 === 0 && failing('/api', span(10, 240));
    const faults = faultsOf('killed', span(150, 240));
    const { alerts, statuses } = await play({
      visit,
      faults,
      untilMs: 340_000,
      calls: [230, 340].map(statusAt),
    });
    expect(alerts.filter(({ state }) => state === 'began').map(({ subject }) => subject)).toEqual([
      'traffic',
      'web',
    ]);
    expect(
      Number(
        /(\d+) %/.exec(statuses[0]?.problems.find(({ kind }) => kind === 'pool-failing')?.what ?? '')?.[1],
      ),
    ).toBeGreaterThan(90);
    expect(statuses[1]?.history?.find(({ subject }) => subject === 'traffic')?.what).toContain('5xx');
  });

  it('about a URL does not hide that its pool goes down while other requests are served', async () => {
    const config = {
      routes: [{ id: 'fixed', match: { paths: ['/fixed'] }, respond: { status: 200 } }, ...ROUTES],
    };
    const visit = (i: number) => [failing('/feed', span(10, 999)), { target: '/fixed' }][i % 3] ?? false;
    const { heard } = await play({
      visit,
      config,
      faults: faultsOf('killed', span(150, 999)),
      untilMs: 190_000,
    });
    expect(heard).toEqual(['began high-error-ratio', 'began pool-down']);
  });

  it('about one pool does not hide the errors of another', async () => {
    const config = {
      pools: { web: { backends: BACKENDS }, api: { backends: BACKENDS } },
      routes: [{ id: 'api', match: { paths: ['/api'] }, pool: 'api' }, ...ROUTES],
    };
    const visit = (i: number) =>
      [failing('/api', span(10, 999)), failing('/cart', span(150, 999))][i % 3] ?? false;
    const { alerts } = await play({ visit, config, untilMs: 220_000 });
    expect(alerts.map(({ subject }) => subject)).toEqual(['api', 'web']);
  });

  it('about a broken feed hides neither a checkout nor a backend, and each keeps its count', async () => {
    const visit = (i: number) =>
      [failing('/feed', span(0, 260)), failing('/checkout', span(120, 200))][i % 5] ?? false;
    const { naming, statuses } = await play({
      visit,
      faults: faultsOf('stopped', span(90, 200), [B]),
      untilMs: 340_000,
      calls: [190, 340].map(statusAt),
    });
    expect(naming(B)?.atMs).toBeLessThan(130_000);
    expect(naming(B)).toMatchObject({ pool: 'web', site: 'shop.test' });
    expect(naming('/checkout')?.atMs).toBeLessThan(180_000);
    expect(statuses[0]?.problems.map(({ what }) => what).join()).toContain('/checkout');
    expect(statuses[1]?.history?.find(({ subject }) => subject.endsWith('/checkout'))?.failedRequests).toBe(
      16,
    );
  });

  it('about a third of the requests does not hide that two thirds fail', async () => {
    const visit = (i: number) =>
      [failing('/feed', span(0, 999)), failing(`/${wordOf(i)}/new`, span(90, 999))][i % 3] ?? false;
    const { heard } = await play({ visit, rate: 3, untilMs: 160_000 });
    expect(heard).toEqual(['began high-error-ratio', 'began pool-failing']);
  });

  it('and few updates are sent for an outage of many URLs, most of which are not requested again', async () => {
    const { heard, messages, statuses } = await play({
      visit: (i, atMs) => ({ target: `/${wordOf(i % (atMs < 200_000 ? 20 : 2))}` }),
      faults: faultsOf(500, span(10, 200)),
      untilMs: 300_000,
      calls: [statusAt(300)],
    });
    expect([heard, statuses[0]?.problems]).toEqual([
      ['began high-error-ratio', 'ended high-error-ratio'],
      [],
    ]);
    expect(messages.length).toBeLessThan(5);
  });

  it('is sent for a broken canary, and names the URLs of its route', async () => {
    const { alerts, naming } = await play({
      config: { pools: TWO_POOLS, ...splitOf(40) },
      faults: faultsOf(500, span(10, 999), [B]),
      rate: 2,
      untilMs: 130_000,
    });
    expect([alerts, naming('https://shop.test/')]).toMatchObject([
      [{ subject: 'other' }],
      { subject: 'other' },
    ]);
  });

  it('names a checkout that is 2 % of the traffic, without its id or query', async () => {
    const visit = (i: number) => i % 50 === 0 && failing(`/checkout/${7_000 + i}?card=1234`, span(0, 90));
    const config = { accessLog: { query: ['card'] } };
    const { alerts, statuses } = await play({
      visit,
      config,
      rate: 5,
      untilMs: 80_000,
      calls: [statusAt(80)],
    });
    expect(statuses[0]?.summary).toMatch(/checkout\/7\d+\?card=1234/);
    expect(alerts).toMatchObject([{ type: 'url-failing', subject: 'https://shop.test/checkout/{id}' }]);
    expect(JSON.stringify(alerts)).not.toMatch(/card|checkout\/7/);
  });
});

describe('a backend', SLOW, () => {
  const NO_PROBES = { pools: { web: { backends: BACKENDS } } };
  const setAt = (second: number, verb: string): ApiCall => ({
    atMs: 1_000 * second,
    method: 'POST',
    path: `pools/web/backends/${A}/${verb}`,
  });

  // Attempts are counted in intervals of ten seconds, and this one begins with successes.
  it('that dies late in an interval is named at its second ejection, without probes', async () => {
    const story = { config: NO_PROBES, rate: 2, untilMs: 80_000 };
    const dead = await play({ ...story, faults: faultsOf('stopped', span(17, 999), [A]) });
    expect(dead.naming(A)?.atMs).toBeLessThan(60_000);
    expect((await play({ ...story, faults: faultsOf('stopped', span(17, 32), [A]) })).heard).toEqual([]);
  });

  it('that is enabled before it is healthy gets the time of a restart', async () => {
    const story = { untilMs: 130_000, calls: [setAt(5, 'drain'), setAt(79, 'enable')] };
    expect((await play({ ...story, faults: faultsOf('stopped', span(20, 82), [A]) })).heard).toEqual([]);
    const dead = await play({ ...story, faults: faultsOf('stopped', span(20, 999), [A]) });
    expect(dead.naming(A)?.atMs).toBeLessThan(120_000);
  });

  it('that is dead ends its alert when it is disabled, and the alert says so', async () => {
    const { alerts } = await play({
      untilMs: 100_000,
      faults: faultsOf('stopped', span(10, 999), [A]),
      calls: [setAt(60, 'disable')],
    });
    expect(alerts.map(({ state, what }) => [state, what.includes('disabled')])).toEqual([
      ['began', false],
      ['ended', true],
    ]);
  });
});

describe('beside a broken feed on a cached site', SLOW, () => {
  const { config, visit } = cachedFor(999);

  it('an outage pages as soon as other URLs fail', async () => {
    const { alerts } = await play({
      config,
      rate: 3,
      untilMs: 260_000,
      faults: faultsOf(500, span(200, 999)),
      visit: (i, atMs) =>
        i % 30 === 29
          ? failing('/feed', span(0, 999))
          : { ...visit(), ...(atMs > 200_000 && i % 20 === 0 && { target: `/new/${wordOf(i)}` }) },
    });
    const errors = alerts.filter(({ type }) => type !== 'url-failing');
    expect(alerts[0]).toMatchObject({ type: 'url-failing', subject: 'https://shop.test/feed' });
    expect(errors[0]?.atMs).toBeGreaterThan(200_000);
  });

  it('the only page of another pool pages, although its hits outnumber its fetches', async () => {
    const { alerts } = await play({
      config: {
        pools: TWO_POOLS,
        routes: [{ id: 'news', match: { paths: ['/news'] }, pool: 'other' }, ...ROUTES].map((route) => ({
          ...route,
          cache: { enabled: true, staleWhileRevalidateSeconds: 600 },
        })),
      },
      rate: 3,
      untilMs: 90_000,
      faults: faultsOf(500, span(30, 999), [B]),
      visit: (i) => {
        if (i % 30 === 29) return failing('/feed', span(0, 999));
        return i % 3 === 0 ? { ...cachedFor(5).visit(), target: '/news' } : visit();
      },
    });
    expect(alerts.filter(({ type }) => type !== 'url-failing').map(({ subject }) => subject)).toEqual([
      'other',
    ]);
  });
});

describe('the cache does not hide', SLOW, () => {
  it('a pool whose orders have all failed', async () => {
    const { config, visit } = cachedFor(99_999);
    const { heard } = await play({
      config,
      rate: 3,
      untilMs: 200_000,
      faults: faultsOf(500, span(5, 99_999)),
      visit: (i) => (i % 30 === 29 ? { target: '/checkout', method: 'POST' } : visit()),
    });
    expect(heard[0]).toMatch(/^began (pool-failing|high-error-ratio)$/);
  });

  it('a pool whose checkout gets an order every 20 minutes, and last worked over an hour ago', async () => {
    const { config, visit } = cachedFor(99_999);
    const { heard } = await play({
      config,
      rate: 0.025,
      untilMs: 7_400_000,
      faults: faultsOf(500, span(1_300, 99_999)),
      visit: (i) => (i % 30 === 29 ? { target: '/checkout' } : visit()),
    });
    expect(heard).toEqual(['began high-error-ratio']);
  });

  it.for([0, 600])('a pool, with %i s of stale-while-revalidate', async (staleWhileRevalidateSeconds) => {
    const { alerts, statuses, failures } = await play({
      ...cachedFor(2, { staleWhileRevalidateSeconds }),
      faults: faultsOf(500, span(20, 90)),
      untilMs: 180_000,
      calls: [85, 180].map(statusAt),
    });
    expect([failures, statuses[0]?.ok, statuses[1]?.problems]).toEqual([[], false, []]);
    expect(alerts).toMatchObject([{ severity: 'error', subject: 'web' }, { state: 'ended' }]);
    expect(alerts[0]?.atMs).toBeLessThan(80_000);
    for (const text of [alerts[0]?.what, statuses[0]?.summary]) expect(text).toContain('stale');
  });

  it('a recovery after which there are only hits', async () => {
    const { heard, statuses } = await play({
      config: cachedFor(999).config,
      visit: () => ({ ...cachedFor(999).visit(), target: '/' }),
      faults: faultsOf(500, span(0, 45.5)),
      rate: 3,
      untilMs: 60_000,
      calls: [statusAt(200)],
    });
    expect([heard, statuses[0]?.problems]).toEqual([
      ['began high-error-ratio', 'ended high-error-ratio'],
      [],
    ]);
  });

  it('one page among many', async () => {
    const { config, visit } = cachedFor(1);
    const broken = {
      target: '/menu',
      resource: { workMs: 50, ttlSeconds: 1, exception: { ...span(10, 999), status: 500 } },
    };
    const { alerts, failures } = await play({
      config,
      visit: (i) => (i % 25 === 0 ? broken : visit()),
      rate: 3,
      untilMs: 70_000,
    });
    expect([failures, alerts]).toMatchObject([
      [],
      [{ type: 'url-failing', subject: 'https://shop.test/menu' }],
    ]);
  });
});

describe('silence', SLOW, () => {
  const ALWAYS = span(0, 99_999);
  const playVisits = (visits: [second: number, change?: Partial<Visit>][], story: Partial<Story> = {}) =>
    play({
      config: { pools: { web: { backends: BACKENDS } } },
      untilMs: 1_000 * visits.length,
      visit: (i) => {
        const [second = 0, change] = visits.toSorted(([a], [b]) => a - b)[i] ?? [];
        return { atMs: Math.round(1_000 * second), ...change };
      },
      ...story,
    });

  it('does not prolong three errors, however often a crawler causes them', async () => {
    const { heard, failures } = await playVisits(
      times(18, (i) => [
        9.5 + 4_000 * Math.floor(i / 3) + 0.4 * (i % 3),
        failing(`/${wordOf(i % 3)}`, ALWAYS),
      ]),
      { calls: [statusAt(21_000)] },
    );
    expect([failures.length, heard]).toEqual([18, []]);
  });

  it.for([500, 'killed'] as const)(
    'does not end an outage with %s, but the next visitors do',
    async (effect) => {
      const { messages, statuses, secondOf } = await playVisits(
        times(50, (i) => [i < 30 ? i : 20_000 + i]),
        { faults: faultsOf(effect, span(0, 9_000)), calls: [8_000, 20_200].map(statusAt) },
      );
      expect(messages.filter(({ atMs }) => atMs > 100_000 && atMs < 20_000_000)).toEqual([]);
      expect(messages.at(-1)?.state).toBe('ended');
      expect(statuses).toMatchObject([{ ok: false, history: [] }, { problems: [] }]);
      expect(
        secondOf(statuses[1]?.history?.find(({ subject }) => subject === 'traffic')?.endedAt),
      ).toBeLessThan(35);
    },
  );

  it('does not hold the alert of a pool that was removed', async () => {
    const pools = { web: { backends: BACKENDS }, old: { backends: BACKENDS } };
    const routes = [{ id: 'old', match: { paths: ['/old'] }, pool: 'old' }, ...ROUTES];
    const { alerts } = await playVisits(
      times(10, (i) => [3 * i, failing('/old', ALWAYS)]),
      {
        config: { pools, routes },
        calls: [patchAt(600, { pools: { old: null }, routes: ROUTES }), statusAt(700)],
      },
    );
    expect(alerts.map(({ state, subject }) => `${state} ${subject}`)).toEqual(['began old', 'ended old']);
  });

  it.for<[string, Fault['effect'], Partial<Story['config']>, ApiCall[]]>([
    [
      'that a route has left',
      500,
      { routes: [{ id: 'site', pool: 'other' }] },
      [patchAt(60, { routes: ROUTES })],
    ],
    [
      'that is dead, and that a route has left',
      'killed',
      { routes: [{ id: 'site', pool: 'other' }] },
      [patchAt(60, { routes: ROUTES })],
    ],
    ['whose weight was taken away', 500, splitOf(50), [patchAt(60, splitOf(0))]],
    ['that was a fallback', 503, {}, []],
  ])('does not hold the alert of a pool %s', async ([, effect, config, calls]) => {
    const isFallback = calls.length === 0;
    const web = { ...TWO_POOLS.web, ...(isFallback && { fallbackPool: 'other' }) };
    const { alerts, naming, statuses } = await play({
      config: { pools: { ...TWO_POOLS, web }, ...config },
      faults: [...faultsOf(effect, ALWAYS, [B]), ...(isFallback ? faultsOf('killed', span(0, 60), [A]) : [])],
      untilMs: 130_000,
      calls: [...calls, statusAt(600)],
    });
    const keysOf = (state: string) =>
      alerts.flatMap((one) => (one.state === state ? one.subject : [])).sort();
    expect(naming('other')).toBeDefined();
    expect([keysOf('ended'), statuses[0]?.problems]).toEqual([keysOf('began'), []]);
  });

  it('does not hide a checkout that fails every 15 minutes', async () => {
    const { alerts, statuses } = await playVisits(
      times(9 * 6, (i) => [150 * i, i % 6 === 0 ? failing('/checkout', span(0, 7_000)) : {}]),
      { calls: [statusAt(6_200)] },
    );
    expect(alerts.map(({ state, atMs }) => [state, Math.floor(atMs / 60_000)])).toEqual([
      ['began', 60],
      ['ended', 120],
    ]);
    expect(statuses).toMatchObject([{ problems: [{ failedRequests: 7 }], history: [] }]);
  });

  it.for([10, 60])('beside an uptime check every %i s does not hide that all pages fail', async (everyS) => {
    const { heard } = await playVisits([
      ...times(1_800 / everyS, (i): [number, Partial<Visit>] => [everyS * i, { target: '/ping' }]),
      ...times(9, (i): [number, Partial<Visit>] => [5 + 200 * i, failing(`/${wordOf(i)}`, ALWAYS)]),
    ]);
    expect(heard).toEqual(['began url-failing']);
  });
});

it('shows a webhook that keeps failing', async () => {
  const { statuses } = await play({
    withoutSecret: span(0, 100),
    config: { pools: { web: { backends: BACKENDS } }, alerts: [{ url: { secret: 'HOOK' } }] },
    faults: faultsOf(500, span(0, 30)),
    untilMs: 30_000,
    calls: [90, 400].map(statusAt),
  });
  expect(
    statuses.map(({ problems }) =>
      problems.some(({ subject, severity }) => subject === 'alerts' && severity === 'warning'),
    ),
  ).toEqual([true, false]);
});

describe('nobody is woken by', SLOW, () => {
  const ALWAYS = span(0, 999);
  const rolling = (effect: 'stopped' | 503) => [
    ...faultsOf(effect, span(30, 38), [A]),
    ...faultsOf(effect, span(60, 68), [B]),
  ];

  it.for<[string, Omit<Story, 'untilMs'>]>([
    ['a rolling deploy', { faults: rolling('stopped'), rate: 3 }],
    ['a rolling deploy that answers 503', { faults: rolling(503), rate: 3 }],
    [
      'a rolling deploy without probes',
      { faults: rolling('stopped'), config: { pools: { web: { backends: BACKENDS } } } },
    ],
    [
      'four errors that are all that a cached site fetches',
      {
        ...cachedFor(999),
        visit: (i) => (i % 35 === 30 ? failing(`/old/${wordOf(i)}`, ALWAYS) : cachedFor(999).visit()),
      },
    ],
    ['a restart of all servers', { faults: faultsOf('stopped', span(30, 32)), rate: 3 }],
    [
      'a long deploy of a drained server',
      {
        faults: faultsOf('stopped', span(30, 120), [A]),
        calls: [{ atMs: 20_000, method: 'POST', path: `pools/web/backends/${A}/drain` }],
      },
    ],
    [
      'a scanner',
      { rate: 5, visit: (i) => i % 20 > 0 && { ...failing(`/wp-${i}.php`, ALWAYS, 404), client: 99 } },
    ],
    [
      '1 % of errors',
      { rate: 5, visit: (i) => i % 100 === 50 && failing(`/page-${'x'.repeat(i / 50)}`, ALWAYS) },
    ],
    [
      'three errors in a quiet minute',
      { rate: 0.2, visit: (i) => [6, 10, 15].includes(i) && failing('/odd', ALWAYS) },
    ],
  ])('%s', async ([, story]) => {
    expect((await play({ ...story, untilMs: 150_000 })).heard).toEqual([]);
  });

  it('a lossless restart, which leaves no history either', async () => {
    const { statuses, events } = await play({
      faults: rolling('stopped'),
      untilMs: 150_000,
      calls: [statusAt(150)],
    });
    expect([events.some(({ type }) => type === 'backend-unhealthy'), statuses[0]?.history]).toEqual([
      true,
      [],
    ]);
  });

  it('a burst of errors, which is recorded once', async () => {
    const visit = (i: number) => i >= 100 && i < 110 && failing('/gallery', ALWAYS);
    const { heard, statuses } = await play({ visit, rate: 4, untilMs: 150_000, calls: [statusAt(150)] });
    expect([heard, statuses[0]?.history]).toMatchObject([[], [{ failedRequests: 10 }]]);
  });

  it('a scanner that is the only client, and matches no route', async () => {
    const site = siteOf({
      untilMs: 760_000,
      config: { routes: [{ id: 'site', pool: 'web', match: { hosts: ['www.test'] } }] },
      calls: [statusAt(730)],
    });
    const { heard, statuses } = await playSite({
      ...site,
      visits: site.visits.filter(({ atMs }) => atMs > 700_000),
    });
    expect([statuses[0]?.problems[0]?.kind, heard]).toEqual(['requests-unrouted', []]);
  });

  it('the healthy sites of the harm test', { timeout: 3_600_000, ...FOR_RELEASE }, async ({
    onTestFinished,
  }) => {
    const own = await openNodePlayer();
    onTestFinished(own.close);
    for (const seed of times(Number(process.env.ROUNDEL_TEST_ALERT_SEEDS ?? 20), (i) => i + 1)) {
      const site = generateSite(seed);
      const config = { ...site.config, alerts: [{ url: WEBHOOK_URL }] };
      const visits = site.visits.filter(({ atMs }) => atMs < site.healthyUntilMs);
      const { alerts, failures } = await playSite(
        { ...site, config, visits, calls: [statusAt(site.healthyUntilMs / 1_000 + 40)] },
        own,
      );
      // On some, a provider or a folder is broken for long enough that the owner should hear of it.
      const isBroken =
        /relayed|folder/.test(site.summary) && Math.max(...failures) - Math.min(...failures) > 14_000;
      const needless = alerts.filter(
        ({ type }) => !(isBroken && /^(high-error-ratio|url-failing)$/.test(type)),
      );
      expect
        .soft(
          needless.map(({ what }) => what),
          `site ${seed}: ${site.summary}`,
        )
        .toEqual([]);
    }
  });
});

describe.for([0.2, 20])('after ten healthy minutes at %d requests/s', FOR_RELEASE, (rate) => {
  // Both stories share the healthy minutes, which take most of the time.
  it('a slow backend is marked within a minute, and a failing checkout is counted from its start', {
    timeout: 600_000,
  }, async () => {
    const broken = span(700, 800);
    const { statuses, failures, secondOf, heard } = await play({
      rate,
      untilMs: 795_000,
      faults: [{ server: A, effect: 200, workMs: 600, ...span(600, 660) }],
      visit: (i) => i % 3 === 0 && failing('/checkout', broken),
      calls: [statusAt(599), statusAt(659), patchAt(725, { accessLog: { query: ['q'] } }), statusAt(796)],
    });
    const [healthy, slow, failed] = statuses;
    expect(healthy).toMatchObject({ problems: [], history: [] });
    expect(slow?.problems).toMatchObject([
      { kind: 'backend-slow', subject: `web/${A}`, latencyMs: expect.closeTo(600, -2) },
    ]);
    expect(failed?.problems).toMatchObject([
      {
        kind: 'high-error-ratio',
        failedRequests: failures.length,
        what: expect.stringContaining('https://shop.test/checkout'),
      },
    ]);
    const { since, change, what } = failed?.problems[0] ?? expect.unreachable();
    expect([secondOf(since), change]).toEqual([Math.floor(Math.min(...failures) / 1_000), undefined]);
    const ratio = failed?.sinceFailures?.errorRatio ?? 0;
    expect([ratio, Number.parseInt(what, 10)]).toEqual([expect.closeTo(0.35, 1), Math.round(100 * ratio)]);
    expect(heard).toEqual(['began high-error-ratio']);
    expect(failed?.history?.map(({ kind }) => kind)).toEqual(['backend-slow']);
  });
});

it('counts no failure twice on a site that has minutes without requests', async () => {
  const visit = (i: number) => i % 2 === 1 && failing('/pay', span(0, 300));
  const site = siteOf({ visit, untilMs: 320_000, calls: [statusAt(1_000)] });
  const { statuses, failures } = await playSite({
    ...site,
    visits: site.visits.filter(({ atMs }) => atMs % 150_000 < 20_000),
  });
  expect(statuses[0]?.history?.map(({ failedRequests }) => failedRequests)).toEqual([failures.length]);
});

it('shows an outage of the night the next morning, with the change before it, and forgets it after a day', async () => {
  const when = span(700, 1_300);
  const site = siteOf({
    rate: 0.1,
    untilMs: 1_500_000,
    config: { pools: { web: { backends: BACKENDS } }, alerts: [] },
    faults: faultsOf(500, when),
    calls: [
      patchAt(660, { accessLog: { query: ['q'] } }),
      patchAt(900, { accessLog: { query: [] } }),
      ...[1_200, 30_000, 90_000].map(statusAt),
    ],
  });
  const { statuses, failures, secondOf, events } = await playSite(site);
  const [during, morning = expect.unreachable(), later] = statuses;
  const [first, last] = [Math.min(...failures), Math.max(...failures)].map((ms) => Math.floor(ms / 1_000));
  expect(failures).toHaveLength(site.visits.filter(({ atMs }) => isWithin(atMs, when)).length);
  const open = during?.problems.find(({ subject }) => subject === 'traffic');
  expect([secondOf(open?.since), open?.change?.version]).toEqual([first, 3]);
  expect(morning).toMatchObject({
    ok: true,
    history: [{ kind: 'high-error-ratio', failedRequests: failures.length, change: { version: 3 } }],
  });
  expect([secondOf(morning.history?.[0]?.since), secondOf(morning.history?.[0]?.endedAt)]).toEqual([
    first,
    last,
  ]);
  expect(statusText(morning, 0, { roundel: 'roundel', flags: '' })).toMatch(
    /10 min, 60 failed requests.*configuration 3/s,
  );
  expect(
    events
      .filter(({ subject }) => subject === 'traffic')
      .map(({ type }) => type)
      .sort(),
  ).toEqual(['high-error-ratio', 'problem-ended']);
  expect(later?.history).toEqual([]);
});

it('does not put the URL of later failures beside the cause of the first', async () => {
  const { statuses } = await play({
    faults: faultsOf('killed', span(10, 30)),
    visit: (i) => i > 40 && i % 2 === 0 && failing('/pay', span(40, 130)),
    untilMs: 160_000,
    calls: [125, 260].map(statusAt),
  });
  const [during, after] = [statuses[0]?.problems, statuses[1]?.history].map(
    (all) => all?.find(({ kind, subject }) => kind === 'high-error-ratio' && subject === 'traffic')?.what,
  );
  expect(during).toMatch(/\/pay: .*5xx/);
  expect(after).toMatch(/requests\): .*refused/);
});

it('blames backends for their own 503s, but not for those of a maintenance page', async () => {
  const causeIn = async (story: Partial<Story>) => {
    const { statuses } = await play({ untilMs: 60_000, calls: [statusAt(50)], ...story });
    return statuses[0]?.problems.find(({ kind }) => kind === 'high-error-ratio')?.what;
  };
  const routes = [{ id: 'closed', respond: { status: 503 } }];
  expect(await causeIn({ config: { routes } })).toMatch(/: route closed /);
  expect(await causeIn({ visit: () => failing('/', span(0, 60), 503) })).toMatch(/: the backends /);
});

it('alerts of no backend that only awaits its first probe', SLOW, async () => {
  const config: Story['config'] = {
    pools: { web: { backends: BACKENDS, health: { path: '/healthz', initial: 'unhealthy' } } },
    alerts: [{ url: WEBHOOK_URL, events: ['backend-unhealthy'] }],
  };
  expect((await play({ untilMs: 60_000, config })).heard).toEqual([]);
  const faults = [{ server: B, effect: 500, ...span(0, 60) }] satisfies Fault[];
  expect((await play({ untilMs: 60_000, config, faults })).heard).toContain('began backend-unhealthy');
});
