// Which requests a distant data center serves by itself, and which wait: the real edge in the world lab.
// @module-tag slow
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ConfigDocument } from '../../core/config/schema/schema.ts';
import type { Bundle } from '../../local/bundle/build-bundle.ts';
import { repository } from '../../local/support/repository.ts';
import { WORLDWIDE_RECIPE } from '../../tools/bench/world/new-project.ts';
import { purgeOf } from '../../tools/cost/measure/purge-target.ts';
import { CACHE_MS } from '../../tools/world/geography.ts';
import { startMeter, TOKEN } from '../../tools/world/node/testbed.ts';
import type { WorldResult, WorldRun, WorldTarget } from '../../tools/world/world-protocol.ts';
import { bundleWorld, EXPIRY_MUTANT, VARIANT_MUTANT } from './purges/edge-mutants.ts';

/** Isolates: one beside the shard, and two in Sydney. */
const [HOME, FAR, NEIGHBOR] = [0, 1, 2];
const CENTERS = [0, 8, 8];

const route = { id: 'site', pool: 'web', cache: { enabled: true, requestDirectives: true } };
const SITE = {
  pools: { web: { backends: [{ id: 'a', url: 'http://origin.test' }] } },
  routes: [{ ...route, id: 'staff', match: { paths: ['/staff'] }, allow: ['2001:db8::/32'] }, route],
  shards: { cache: { replicas: 1 } },
} satisfies ConfigDocument;
const STALE = { ...SITE, routeDefaults: { cache: { staleWhileRevalidateSeconds: 3_600 } } };
const RECIPE = { ...SITE, ...WORLDWIDE_RECIPE };

const get = (path: string, query = 'maxAge=86400', headers = {}): WorldTarget => ({
  method: 'GET',
  url: `https://shop.test/${path}?${query}&bytes=1`,
  headers,
});
const put = (config: ConfigDocument): WorldTarget => ({
  method: 'PUT',
  url: 'https://shop.test/_roundel/v1/config',
  headers: { authorization: `Bearer ${TOKEN}`, 'content-type': 'application/json', 'if-match': '*' },
  body: JSON.stringify(config),
});
const PAGE = get('page', 'maxAge=86400&changesAt=3000');
const SHORT = get('short', 'maxAge=10&changesAt=3000');
const GROWING = get('growing', 'maxAge=10&changesAt=3000&growsBy=300000');
const STRICT = { ...purgeOf({ urls: [PAGE.url], guarantee: 'strict' }), keepsText: true };

let scratch: string;
let bundle: Bundle;
beforeAll(async () => {
  scratch = mkdtempSync(join(tmpdir(), 'roundel-local-hits-'));
  bundle = await bundleWorld(scratch, []);
});
afterAll(() => rmSync(scratch, { recursive: true, force: true }));

/** `expected` is "local" or "remote", followed by a page's version, a purge's guarantee or an error's status. */
type Step = readonly [second: number, isolate: number, target: WorldTarget, expected?: string];

async function check(
  config: ConfigDocument,
  steps: readonly Step[],
  more: Partial<WorldRun> = {},
  world = bundle,
) {
  const run: WorldRun = {
    seed: 1,
    centers: CENTERS,
    targets: steps.map(([, , target]) => target),
    visits: steps.map(([second, isolate], i) => [1_000 * second, isolate, i, 0]),
    fromMs: 0,
    untilMs: 1_000 * Math.ceil((steps.at(-1)?.[0] ?? 0) + 2),
    ...more,
  };
  const meter = await startMeter(world, config);
  const result = await meter.post<WorldResult>('world', run).finally(meter.stop);
  const seen = result.answers.map(([outcome, waitMs], i) => {
    const { status, versions = [], text = '{}' } = result.contents[i] ?? {};
    if (outcome !== 'failed' && steps[i]?.[3] === undefined) return undefined;
    const detail = outcome === 'failed' ? status : (versions[0] ?? JSON.parse(text).guarantee ?? '');
    // A variant takes two reads of the data center's cache.
    return `${waitMs <= 2 * CACHE_MS ? 'local' : 'remote'} ${detail}`.trim();
  });
  expect(seen).toEqual(steps.map(([, , , expected]) => expected));
  return result;
}

describe('a data center', () => {
  it('keeps fills and variants across hibernation and other purges, but not what is protected or purged', async () => {
    const english = get('text', 'maxAge=86400&vary=X-Lang', { 'x-lang': 'en' });
    const german = { ...english, headers: { 'x-lang': 'de' } };
    const personal = get('account', 'maxAge=86400&vary=Cookie', { cookie: 'who=1' });
    await check(
      SITE,
      [
        ...[PAGE, get('file'), get('staff'), english, personal].map((target): Step => [0, FAR, target]),
        [2, FAR, german],
        [20, NEIGHBOR, get('first')],
        [21, NEIGHBOR, get('staff'), 'local'],
        [21, NEIGHBOR, personal, 'local'],
        [21, NEIGHBOR, german, 'local'],
        [30, HOME, purgeOf({ urls: [PAGE.url] })],
        [300, 3, get('second')],
        [301, 3, get('file'), 'local'],
        [301, 3, german, 'local'],
        [301, 3, get('staff'), 'remote'],
        [301, 3, personal, 'remote'],
        [301, 3, PAGE, 'remote 1'],
      ],
      { centers: [...CENTERS, 8] },
    );
  });

  it('keeps its copies through reloads, further variants and the largest purge, unless they change the page', async () => {
    const [file, large] = [
      get('file', 'maxAge=86400&etag=1'),
      get('large', 'maxAge=86400&etag=1&bytes=300000'),
    ];
    const english = get('text', 'maxAge=86400&vary=X-Lang', { 'x-lang': 'en' });
    const names = Array.from({ length: 1_000 }, (_, n) => `other${n}`);
    const urls = names.map((name) => `https://shop.test/${name}/`);
    await check(SITE, [
      ...[file, large, english, PAGE, get('form')].map((target): Step => [0, FAR, target]),
      ...[1, 2, 3].map((second): Step => [second, FAR, large]),
      ...[file, large, PAGE].map(
        (target): Step => [5, HOME, { ...target, headers: { 'cache-control': 'max-age=0' } }],
      ),
      [5, HOME, { ...english, headers: { 'x-lang': 'de' } }],
      [5, HOME, { ...get('form'), method: 'POST' }],
      [6, HOME, purgeOf({ urls, prefixes: urls, tags: names })],
      [6, HOME, purgeOf({ namespaces: names })],
      [60, NEIGHBOR, get('first')],
      [61, NEIGHBOR, file, 'local'],
      [61, NEIGHBOR, english, 'local'],
      [61, NEIGHBOR, PAGE, 'remote 1'],
      [61, NEIGHBOR, get('form'), 'remote'],
      [62, FAR, get('second')],
      [63, FAR, large, 'local'],
    ]);
  });

  it('drops a copy for everybody once the page varies by cookie, which a mutant does not', async () => {
    const page = get('page', 'maxAge=86400&changesAt=3000&laterVary=Cookie');
    const play = (expected: string, world: Bundle) =>
      check(
        SITE,
        [
          [0, FAR, page],
          [5, HOME, { ...page, headers: { 'cache-control': 'no-cache' } }],
          [20, FAR, get('first')],
          [21, FAR, { ...page, headers: { cookie: 'who=1' } }, expected],
        ],
        {},
        world,
      );
    await play('remote 1', bundle);
    await play('local 0', await bundleWorld(join(scratch, 'mutant'), [VARIANT_MUTANT]));
  });

  it('drops a copy that has outlived its row before a write, which a mutant does not', async () => {
    // The row is kept for a day, and the copy for the stale window that is set later. Further fills remove expired rows.
    const longer = { ...SITE, routeDefaults: { cache: { staleWhileRevalidateSeconds: 604_800 } } };
    const fills = Array.from({ length: 40 }, (_, n): Step => [86_500 + n / 10, HOME, get(`other${n}`)]);
    const play = (expected: string, world: Bundle) =>
      check(
        SITE,
        [
          [0, HOME, SHORT],
          // A write makes the shard persist its rows, and only those are scanned for expiry.
          [0.5, HOME, { ...get('form'), method: 'POST' }],
          [1, HOME, put(longer)],
          [8, FAR, SHORT, 'remote 0'],
          ...fills,
          [86_510, HOME, { ...SHORT, method: 'POST' }],
          [86_520, FAR, get('first')],
          [86_521, FAR, SHORT, expected],
        ],
        {},
        world,
      );
    await play('remote 1', bundle);
    await play('local 0', await bundleWorld(join(scratch, 'expiry'), [EXPIRY_MUTANT]));
  });

  it('serves a stale copy, and refreshes it once for everybody', async () => {
    const { originRequests } = await check(STALE, [
      [0, FAR, SHORT],
      [30, FAR, PAGE],
      [31, FAR, SHORT, 'local 0'],
      [32, NEIGHBOR, PAGE],
      [33, NEIGHBOR, SHORT, 'local 1'],
      [33, HOME, SHORT],
    ]);
    expect(originRequests).toEqual({ 'origin.test': 3 });
  });

  it('replaces a stale copy that was refreshed elsewhere, and drops one whose page has become private', async () => {
    const withdrawn = get('withdrawn', 'maxAge=10&privateFrom=3000');
    await check(STALE, [
      [0, FAR, SHORT],
      [0, FAR, withdrawn],
      [25, HOME, SHORT],
      [25, HOME, withdrawn],
      [31, FAR, PAGE],
      [32, FAR, withdrawn, 'remote'],
      [32, FAR, SHORT, 'local 0'],
      [32.5, FAR, SHORT, 'local 1'],
    ]);
  });

  it('drops a stale copy whose successor is too large to take its place, or may not be served stale', async () => {
    const strict = get('strict', 'maxAge=10&changesAt=3000&laterControl=max-age=5,must-revalidate');
    await check(STALE, [
      [0, FAR, GROWING],
      [0, FAR, strict],
      [20, HOME, strict],
      [28, HOME, GROWING],
      [31, FAR, PAGE],
      [32, FAR, GROWING, 'local 0'],
      [32, FAR, strict, 'local 0'],
      [33, FAR, GROWING, 'remote 1'],
      [33, FAR, strict, 'remote 1'],
    ]);
  });

  it('does not go back to a stale copy after a 304, a range or a reload has shown its successor', async () => {
    const ranged = get('ranged', 'maxAge=10&changesAt=3000&bytes=9');
    await check(STALE, [
      ...[SHORT, ranged, GROWING].map((target): Step => [0, FAR, target]),
      [28, HOME, SHORT],
      [28, HOME, ranged],
      [30, FAR, { ...SHORT, headers: { 'if-none-match': '"1"' } }, 'remote 304'],
      [30, FAR, { ...ranged, headers: { range: 'bytes=1-2' } }, 'remote 1'],
      [30, FAR, { ...GROWING, headers: { 'cache-control': 'no-cache' } }, 'remote 1'],
      [32, FAR, PAGE],
      ...[SHORT, ranged, GROWING].map((target): Step => [33, FAR, target, 'remote 1']),
    ]);
  });

  it('serves no copy beyond its stale window, even in grace', async () => {
    const other = get('other', 'maxAge=10&changesAt=3000');
    await check(
      { ...SITE, routeDefaults: { cache: { staleWhileRevalidateSeconds: 20, graceSeconds: 60 } } },
      [
        [0, FAR, SHORT],
        [0, FAR, other],
        [25, FAR, other, 'local 0'],
        [32, FAR, SHORT, 'remote 1'],
      ],
    );
  });
});

describe('the recipe for a worldwide site', () => {
  it('is the one in the manual', () => {
    const blocks = readFileSync(join(repository, 'docs/cloudflare.md'), 'utf8').matchAll(
      /```json\n(\{.*?)```/gs,
    );
    expect([...blocks].map(([, json = '']) => JSON.parse(json))).toContainEqual(WORLDWIDE_RECIPE);
  });

  it.each([
    ['local', RECIPE],
    ['remote', STALE],
  ])('decides whether hits after a pause are %s, with two shards', async (where, config) => {
    const files = [...'abcd'].map((name) => get(name));
    await check({ ...config, shards: { cache: { replicas: 1, count: 2 } } }, [
      ...[SHORT, get('staff'), ...files].map((target): Step => [0, FAR, target]),
      [60, FAR, SHORT, `${where} 0`],
      [60, FAR, get('staff'), 'remote'],
      ...files.map((file): Step => [60, FAR, file, where]),
      [120, FAR, SHORT, `${where} 1`],
      ...files.map((file): Step => [120, FAR, file, where]),
    ]);
  });

  it('applies a new rule after one round trip, and fetches nothing by the old configuration', async () => {
    const { originRequests } = await check(RECIPE, [
      [0, FAR, SHORT],
      [5, HOME, put({ ...RECIPE, routes: [{ ...route, allow: ['192.0.2.1'] }] })],
      [60, FAR, SHORT, 'local 0'],
      [60, FAR, PAGE, 'remote 403'],
      [60.5, FAR, SHORT, 'local 403'],
    ]);
    expect(originRequests).toEqual({ 'origin.test': 1 });
  });

  it.each([2_000, 60_000])(
    'marks a hit in grace and gives browsers no TTL for it, with a configMs of %i',
    async (configMs) => {
      const page = { ...PAGE, keepsHeaders: ['cache-status', 'cache-control'] };
      const routes = [{ ...route, response: { setHeaders: { 'Cache-Control': 'max-age=600' } } }];
      const { contents } = await check({ ...RECIPE, routes, staleness: { configMs } }, [
        [0, FAR, PAGE],
        [30, FAR, page, 'local 0'],
        [30, FAR, { ...page, headers: { 'if-none-match': '"0"' } }, 'local 304'],
        [30.5, FAR, page, 'local 0'],
      ]);
      const inGrace = [expect.stringMatching(/hit; ttl=\d+; detail=grace$/), 'max-age=0'];
      const checked = [expect.stringMatching(/hit; ttl=\d+$/), 'max-age=600'];
      expect(contents.slice(1).map((one) => one?.headers)).toEqual([inGrace, inGrace, checked]);
    },
  );

  it('gives no grace to a copy whose purge the isolate has heard of', async () => {
    await check(RECIPE, [
      [0, FAR, PAGE],
      [0, FAR, get('file')],
      [5, HOME, purgeOf({ urls: [PAGE.url] })],
      [10, FAR, get('first')],
      [60, FAR, PAGE, 'remote 1'],
      [60, FAR, get('file'), 'local'],
    ]);
  });

  it('warns whoever waits for a change that hits in grace can be later', async () => {
    const waiting = (config: ConfigDocument) => ({
      ...put(config),
      url: `${put(config).url}?wait=1`,
      keepsText: true,
    });
    const disable = 'https://shop.test/_roundel/v1/pools/web/backends/a/disable?wait=1';
    const { contents } = await check(SITE, [
      [0, HOME, waiting({ ...SITE, routeDefaults: { cache: { graceSeconds: 10 } } })],
      [5, HOME, { ...waiting({}), method: 'POST', url: disable }],
      [10, HOME, waiting(SITE)],
      [15, HOME, waiting(SITE)],
      [90, HOME, waiting(SITE)],
    ]);
    expect(contents.map((one) => one?.text?.includes('graceSeconds'))).toEqual([
      false,
      false,
      true,
      true,
      false,
    ]);
  });

  it('learns of a purge after a resize within a round trip', async () => {
    await check(RECIPE, [
      [0, FAR, PAGE],
      [5, HOME, put({ ...RECIPE, shards: { cache: { replicas: 1, count: 3 } } })],
      [200, HOME, purgeOf({ urls: [PAGE.url] })],
      [220, FAR, PAGE, 'local 0'],
      [220.5, FAR, PAGE, 'remote 1'],
    ]);
  });
});

describe('a strict purge', () => {
  it('is not reported as such while an isolate may grant a grace, even one that was removed', async () => {
    await check({ ...SITE, routeDefaults: { cache: { graceSeconds: 60 } } }, [
      [0, FAR, PAGE],
      [5, HOME, STRICT, 'remote committed'],
      [15, HOME, put(SITE)],
      [20, HOME, STRICT, 'remote committed'],
      [30, FAR, PAGE, 'local 0'],
      [150, HOME, STRICT, 'remote strict'],
    ]);
  });

  it('can count on the end of a grace in an isolate that cannot reach the Directory', async () => {
    await check(
      { ...SITE, routeDefaults: { cache: { graceSeconds: 20 } } },
      [
        [0, FAR, PAGE],
        [1, HOME, PAGE],
        [15, FAR, PAGE, 'local 0'],
        [100, FAR, get('first')],
        [110, FAR, get('second')],
        [112, FAR, PAGE, 'local 0'],
        [112, HOME, { ...PAGE, method: 'POST' }],
        [122, FAR, PAGE, 'remote 1'],
      ],
      { objectFaults: [{ binding: 'DIRECTORY', type: 'failing', fromMs: 20_000 }] },
    );
  });

  it('is not undone by a grace that is added later', async () => {
    const routes = [
      { id: 'ping', match: { paths: ['/ping'] }, pool: 'web', cache: { enabled: false } },
      route,
    ];
    await check({ ...SITE, routes }, [
      [0, FAR, PAGE],
      [5, HOME, STRICT, 'remote strict'],
      [15, HOME, put({ ...RECIPE, routes })],
      // The isolate gets the configuration without hearing from the shard.
      [20, FAR, get('ping')],
      [30, FAR, PAGE, 'remote 1'],
    ]);
  });
});
