// What a grace serves while the shard is down, case by case: the real edge in the world lab.
// @module-tag slow
import { describe, expect, it } from 'vitest';
import type { ConfigDocument } from '../../core/config/schema/schema.ts';
import { projectConfig } from '../../tools/bench/world/new-project.ts';
import { purgeOf } from '../../tools/cost/measure/purge-target.ts';
import { startMeter, TOKEN } from '../../tools/world/node/testbed.ts';
import type { WorldRequest, WorldResult, WorldRun, WorldTarget } from '../../tools/world/world-protocol.ts';

const [EDGE, OTHER] = [0, 1];

const siteOf = (cache: object, route = {}): ConfigDocument => ({
  pools: { web: { backends: [{ id: 'a', url: 'http://origin.test' }] } },
  routes: [{ id: 'site', pool: 'web', cache: { enabled: true, ...cache }, ...route }],
  shards: { cache: { replicas: 1 } },
});
const GRACE = { graceSeconds: 60 };
const SITE = siteOf(GRACE);

/** The page changes at the given seconds. */
const get = (path: string, changes = [3], query = 'maxAge=86400'): WorldTarget => ({
  method: 'GET',
  url: `https://shop.test/${path}?${query}&bytes=4&changesAt=${changes.map((second) => 1_000 * second).join('-')}`,
});
const PAGE = get('page');
const put = (config: ConfigDocument): WorldTarget => ({
  method: 'PUT',
  url: 'https://shop.test/_roundel/v1/config',
  headers: { authorization: `Bearer ${TOKEN}`, 'content-type': 'application/json', 'if-match': '*' },
  body: JSON.stringify(config),
});
const purge = ({ url }: WorldTarget) => purgeOf({ urls: [url] });

const period = (from: number, until = 1_000) =>
  ({ type: 'failing', fromMs: 1_000 * from, untilMs: 1_000 * until }) as const;
const down = (from: number, until?: number, binding = 'SHARD_REPLICA') => ({
  binding,
  ...period(from, until),
});
const originDown = (from: number) => [{ host: 'origin.test', ...period(from) }];

async function play(config: ConfigDocument, run: Omit<WorldRun, 'seed' | 'centers'>): Promise<WorldResult> {
  const meter = await startMeter('tools/world/world-worker.ts', config);
  return meter.post<WorldResult>('world', { seed: 1, centers: [0, 1], ...run }).finally(meter.stop);
}

/** `expected` is the version of the page, such as "v0", or "error". */
type Step = readonly [second: number, isolate: number, target: WorldTarget, expected?: string];

async function check(config: ConfigDocument, faults: Partial<WorldRun>, steps: readonly Step[]) {
  const { contents } = await play(config, {
    // A reload gets no grace after a pause, which would hide whether the outage grants one.
    targets: steps.map(([, , target]) => ({ headers: { 'cache-control': 'no-transform' }, ...target })),
    visits: steps.map(([second, isolate], i) => [1_000 * second, isolate, i, 0]),
    fromMs: 0,
    untilMs: 1_000 * Math.ceil((steps.at(-1)?.[0] ?? 0) + 2),
    ...faults,
  });
  const seen = contents.map((content, i) => {
    if (steps[i]?.[3] === undefined) return undefined;
    return content?.versions.length ? `v${content.versions}` : 'error';
  });
  expect(seen).toEqual(steps.map(([, , , expected]) => expected));
}

it.each([
  ['a grace', { ...projectConfig(), routeDefaults: { cache: { graceSeconds: 300 } } }, 0],
  ['no grace', projectConfig(), 600],
])('a new project with %s loses its replica, and then its origins too', async (_, config, failures) => {
  const pages = 60;
  const visits = Array.from(
    { length: 3_000 },
    (_, i): WorldRequest => [25 * i, Math.floor(i / pages) % 2, i % pages, 0],
  );
  const { answers, originRequests } = await play(config, {
    targets: Array.from({ length: pages }, (_, i) => get(`${i}`)),
    visits,
    fromMs: 10_000,
    untilMs: 76_000,
    objectFaults: [down(10)],
    backendFaults: ['a', 'b'].map((name) => ({ host: `${name}.origin.test`, ...period(55) })),
  });
  const failed = answers.filter(([outcome]) => outcome === 'failed').length;
  if (failures === 0) expect({ failed, originRequests }).toEqual({ failed: 0, originRequests: {} });
  else expect(failed).toBeGreaterThan(failures);
});

describe('while the shard is down', () => {
  it('a copy lasts for the grace from its last check, and a fetched one from its fetch', async () => {
    const page = get('page', [3, 80]);
    await check(SITE, { objectFaults: [down(15)] }, [
      [0, EDGE, page],
      [10, EDGE, get('other')],
      [68, EDGE, page, 'v0'],
      [71, EDGE, page, 'v1'],
      [129, EDGE, page, 'v1'],
      [133, EDGE, page, 'v2'],
    ]);
  });

  it('a copy from an earlier outage does not bring back a page that has become private since', async () => {
    const page = get('page', [22], 'maxAge=86400&laterControl=private');
    await check(siteOf({ graceSeconds: 600 }), { objectFaults: [down(5, 20), down(50)] }, [
      [0, EDGE, get('other')],
      [10, EDGE, page, 'v0'],
      [40, EDGE, page, 'v1'],
      [60, EDGE, page, 'v1'],
    ]);
  });

  it.each([
    [{ consistency: 'any' }, 'v0'],
    [{ graceSeconds: 600, consistency: 'session' }, 'v1'],
    [{ graceSeconds: 600, consistency: 'linearizable' }, 'v1'],
  ])('a route with %j serves %s', async (cache, expected) => {
    await check(siteOf(cache), { objectFaults: [down(10)] }, [
      [0, EDGE, PAGE],
      [200, EDGE, PAGE, expected],
    ]);
  });

  it('a route at the level any serves what an idle replica has sent, unless that has reported a purge', async () => {
    const purged = get('purged');
    await check(siteOf({ consistency: 'any' }), { objectFaults: [down(400)] }, [
      ...[PAGE, purged].map((page): Step => [0, OTHER, page]),
      ...[PAGE, purged].map((page): Step => [100, EDGE, page, 'v0']),
      [110, OTHER, purge(purged)],
      [300, EDGE, PAGE, 'v0'],
      [500, EDGE, PAGE, 'v0'],
      [500, EDGE, purged, 'v1'],
    ]);
  });

  it('a page that was fetched in an earlier outage stays purged', async () => {
    const [purged, kept] = [get('purged', [12]), get('kept', [12])];
    const faults = { objectFaults: [down(5, 15), down(40)] };
    await check(SITE, faults, [
      [0, EDGE, PAGE],
      [10, EDGE, kept, 'v0'],
      [30, EDGE, PAGE],
      [45, EDGE, kept, 'v0'],
    ]);
    await check(SITE, faults, [
      [0, EDGE, PAGE],
      [10, EDGE, purged, 'v0'],
      [25, OTHER, purge(purged)],
      [30, EDGE, PAGE],
      [45, EDGE, purged, 'v1'],
    ]);
  });

  it('a write drops the page in its own isolate, which keeps the next one', async () => {
    const page = get('page', [3, 25]);
    await check(SITE, { objectFaults: [down(10)] }, [
      [0, EDGE, page],
      [1, OTHER, page],
      [15, EDGE, { ...page, method: 'POST' }],
      [23, EDGE, page, 'v1'],
      [40, EDGE, page, 'v1'],
      [40, OTHER, page, 'v0'],
    ]);
  });

  it('a range leaves the whole page in memory', async () => {
    await check(SITE, { objectFaults: [down(0)], backendFaults: originDown(10) }, [
      [5, EDGE, { ...PAGE, headers: { range: 'bytes=1-2' } }, 'v1'],
      [30, EDGE, PAGE, 'v1'],
    ]);
  });
});

it.each([
  ['failing', 'v0'],
  ['overloaded', 'error'],
] as const)('a shard that is %s gives %s', async (type, expected) => {
  await check(SITE, { objectFaults: [{ ...down(10), type }] }, [
    [0, EDGE, PAGE],
    [20, EDGE, PAGE, expected],
  ]);
});

it('a write whose purge is pending gives no grace once the shard is back', async () => {
  const page = get('page', [3, 25]);
  await check(SITE, { objectFaults: [down(10, 30), down(10, 100, 'PURGE_COORDINATOR')] }, [
    [0, EDGE, page],
    [15, EDGE, { ...page, method: 'POST' }],
    [23, EDGE, page, 'v1'],
    [45, EDGE, page, 'v2'],
  ]);
});

describe('while the origin is down too, an expired page', () => {
  const faults = { objectFaults: [down(10)], backendFaults: originDown(30) };
  const later = (control: string) => get('page', [3], `maxAge=5&laterControl=${control}`);

  it.each([
    ['max-age=5', 'v1'],
    ['max-age=5,must-revalidate', 'error'],
    ['max-age=5,stale-if-error=5', 'error'],
    ['max-age=5,stale-if-error=0,stale-while-revalidate=60', 'v1'],
    ['private', 'error'],
  ])('that was last sent with %s gives %s', async (control, expected) => {
    await check(SITE, faults, [
      [0, EDGE, later(control)],
      [20, EDGE, later(control), 'v1'],
      [40, EDGE, later(control), expected],
    ]);
  });

  it('is served from before the outage, but not after the grace or to a client that refuses it', async () => {
    const page = later('max-age=5');
    await check(siteOf({ ...GRACE, requestDirectives: true }), faults, [
      [0, EDGE, page],
      [40, EDGE, page, 'v0'],
      [41, EDGE, { ...page, headers: { 'cache-control': 'no-cache' } }, 'error'],
      [65, EDGE, page, 'error'],
    ]);
  });
});

describe('a change of the configuration', () => {
  it.each([
    ['keeps the grace if it concerns something else', siteOf(GRACE, { deny: ['192.0.2.1'] }), 'v0'],
    ['keeps the grace if it raises it', siteOf({ graceSeconds: 600 }), 'v0'],
    ['lowers the grace at once', siteOf({ graceSeconds: 20 }), 'v1'],
    ['removes the grace at once', siteOf({}), 'v1'],
    ['applies a new access rule at once', siteOf(GRACE, { allow: ['192.0.2.1'] }), 'error'],
  ])('during an outage %s', async (_, config, expected) => {
    await check(SITE, { objectFaults: [down(10)] }, [
      [0, EDGE, PAGE],
      [15, EDGE, PAGE, 'v0'],
      [20, OTHER, put(config)],
      [30, EDGE, PAGE, expected],
    ]);
  });

  it('that adds a grace covers the copies that are checked afterwards, and undoes no strict purge', async () => {
    const kept = get('kept');
    await check(siteOf({}), { objectFaults: [down(30)] }, [
      [0, EDGE, PAGE],
      [0, OTHER, kept],
      [6, OTHER, purgeOf({ urls: [PAGE.url], guarantee: 'strict' })],
      [15, OTHER, put(SITE)],
      [25, OTHER, get('other')],
      [40, EDGE, PAGE, 'v1'],
      [40, OTHER, kept, 'v0'],
    ]);
  });
});
