// Warnings about a configuration that is accepted.
import { describe, expect, it } from 'vitest';
import { parseConfig } from '../../../../core/config/validate/parse-config.ts';
import { REGIONS } from '../../../../core/config/values/regions.ts';
import { warningsAbout } from '../../../../core/config/warnings/warnings.ts';

/** Returns each warning's path and message. The document needs a route, or there is a warning about that too. */
function warningsOf(document: object): readonly (readonly [path: string, message: string])[] {
  const parsed = parseConfig(document);
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
  return warningsAbout(parsed).map(({ path, message }) => [path, message]);
}

const ROUTED = {
  pools: { fine: { backends: [{ id: 'a', url: 'http://a.example' }] } },
  routes: [{ id: 'all', pool: 'fine' }],
};

function regionWarnings(document: {
  pools?: object;
  shards?: object;
}): readonly (readonly [path: string, regions: string])[] {
  const whole = { ...ROUTED, ...document, pools: { ...ROUTED.pools, ...document.pools } };
  return warningsOf(whole).map(([path, message]) => [path, message.split(' may be')[0] ?? '']);
}

it.each([
  [['enam', 'sam', 'weur'], 'enam and sam'],
  [['afr', 'enam', 'eeur'], 'afr and eeur'],
  [['me', 'enam', 'afr'], 'me and afr'],
  [['apac', 'apac-ne', 'enam'], 'apac and apac-ne'],
  [['sam', 'wnam', 'weur'], null],
  [['apac-ne', 'apac-se', 'enam'], null],
  // An outage of one location leaves three of five.
  [['enam', 'sam', 'wnam', 'weur', 'oc'], null],
  [['weur', 'afr', 'me', 'enam', 'oc'], 'weur and afr and me'],
])('for %j it warns that %j may share a location', (regions, colocated) => {
  const shards = { replicas: regions.length, regions };
  expect(regionWarnings({ shards })).toEqual(colocated === null ? [] : [['shards.regions', colocated]]);
  const pools = { web: { health: { path: '/', vantages: regions } } };
  expect(regionWarnings({ pools })).toEqual(
    colocated === null ? [] : [['pools.web.health.vantages', colocated]],
  );
});

it('does not warn about defaults', () => {
  expect(regionWarnings({ pools: { web: { health: { path: '/' } }, plain: {} } })).toEqual([]);
  for (const replicas of [1, 3, 5]) expect(regionWarnings({ shards: { replicas } })).toEqual([]);
  for (const region of REGIONS)
    expect(regionWarnings({ shards: { replicas: 1, regions: [region] } })).toEqual([]);
});

describe('a configuration that serves no requests', () => {
  it('causes one warning for the whole', () => {
    expect(warningsOf({})).toEqual([['routes', 'is empty: every request gets 404']]);
    expect(warningsOf(ROUTED)).toEqual([]);
  });

  const a = { id: 'a', url: 'http://a.example' };
  const b = { id: 'b', url: 'http://b.example' };
  it.each([
    [
      'all drained or disabled',
      [
        { ...a, state: 'draining' },
        { ...b, state: 'disabled' },
      ],
      true,
    ],
    ['all without weight', [{ ...a, weight: 0 }], true],
    ['no backends', [], true],
    ['one left', [{ ...a, state: 'draining' }, b], false],
  ])('is warned of for a pool with %s', (_what, backends, isWarned) => {
    const routes = [{ id: 'all', pool: 'web' }];
    const warnings = warningsOf({ pools: { web: { backends } }, routes });
    expect(warnings.map(([path]) => path)).toEqual(isWarned ? ['pools.web.backends'] : []);
    const spare = { backends: [{ id: 'c', url: 'http://c.example' }] };
    const helped = { web: { backends, fallbackPool: 'first' }, first: { fallbackPool: 'spare' }, spare };
    expect(warningsOf({ pools: helped, routes })).toEqual([]);
  });

  it('causes no warning while a pool is being built', () => {
    expect(warningsOf({ ...ROUTED, pools: { ...ROUTED.pools, next: {} } })).toEqual([]);
  });
});

describe('routes', () => {
  const paths = (matches: readonly object[]) => {
    const routes = matches.map((match, i) => ({ id: `r${i}`, pool: 'fine', match }));
    return warningsOf({ ...ROUTED, routes }).map(([path]) => path);
  };

  it('cause one warning if no request can reach them', () => {
    expect(paths([{}, { paths: ['/a'] }, { paths: ['/b'] }])).toEqual(['routes[0]']);
    expect(paths([{ hosts: ['*'], paths: ['/*'] }, { paths: ['/a'] }])).toEqual(['routes[0]']);
    expect(paths([{ paths: ['/a', '/b'] }, { paths: ['/b', '/a'], hosts: ['*'] }, {}])).toEqual([
      'routes[1]',
    ]);
    expect(paths([{ paths: ['/a'], methods: ['POST'] }, { paths: ['/a'] }, {}])).toEqual([]);
  });

  it('cause a warning if they match one path and probably should match all below it', () => {
    expect(paths([{ paths: ['/shop/'] }, {}])).toEqual(['routes[0].match.paths[0]']);
    expect(paths([{ paths: ['/shop/', '/shop/*'] }, { paths: ['/'] }, {}])).toEqual([]);
  });
});

it('backends whose URL probably has a mistake cause a warning', () => {
  const urls = ['http://a.example:443', 'https://b.example:80', 'http://c.example', 'http://d.example'];
  const backends = urls.map((url, i) => ({ id: `b${i}`, url }));
  const warnings = warningsOf({ ...ROUTED, pools: { fine: { backends } } });
  expect(warnings.map(([path]) => path)).toEqual([0, 1].map((i) => `pools.fine.backends[${i}].url`));
  const twice = [...backends.slice(2, 3), { id: 'copy', url: 'http://C.example/' }];
  expect(warningsOf({ ...ROUTED, pools: { fine: { backends: twice } } })).toEqual([
    ['pools.fine.backends[1].url', 'is also the address of "b2": both will fail together'],
  ]);
  const hosts = twice.map((backend, i) => ({ ...backend, hostHeader: `site-${i}.example` }));
  expect(warningsOf({ ...ROUTED, pools: { fine: { backends: hosts } } })).toEqual([]);
});

it('settings of a feature that was never turned on cause a warning, but not if it was turned off', () => {
  const withSettings = (hedge: object, queue: object, cache: object) => ({
    pools: {
      fine: { backends: [...ROUTED.pools.fine.backends, { id: 'b', url: 'http://b.example' }], hedge, queue },
    },
    routes: [{ id: 'all', pool: 'fine', cache }],
  });
  const off = withSettings({ afterMs: 50 }, { timeoutMs: 100 }, { defaultTtlSeconds: 60 });
  expect(warningsOf(off).map(([path]) => path)).toEqual([
    'pools.fine.hedge.enabled',
    'pools.fine.queue.max',
    'routes[0].cache.enabled',
  ]);
  const chosen = { enabled: false, defaultTtlSeconds: 60 };
  expect(
    warningsOf(withSettings({ enabled: true, afterMs: 50 }, { max: 0, timeoutMs: 900 }, chosen)),
  ).toEqual([]);
  expect(warningsOf(withSettings({}, {}, {}))).toEqual([]);
});

it('warns of a limit on requests in flight without an idle timeout', () => {
  const warned = (idleMs: number, maxInFlight: number) =>
    regionWarnings({
      pools: { web: { backends: [{ id: 'a', url: 'http://a.example', maxInFlight }], timeouts: { idleMs } } },
    })
      .map(([path]) => path)
      .includes('pools.web.timeouts.idleMs');
  expect([warned(0, 10), warned(0, 0), warned(1_000, 10)]).toEqual([true, false, false]);
});

it('warns that replicas of cached responses may be in the same location, if their region was chosen', () => {
  expect(regionWarnings({ shards: { cache: { region: 'sam' } } })).toEqual([
    ['shards.cache.region', 'sam and enam'],
  ]);
  for (const cache of [{ region: 'sam', replicas: 1 }, { region: 'weur' }, { count: 2 }]) {
    expect(regionWarnings({ shards: { cache } })).toEqual([]);
  }
});

describe('a route', () => {
  const pathsOf = (...routes: object[]) =>
    warningsOf({ ...ROUTED, routes: routes.map((route, index) => ({ id: `r${index}`, ...route })) }).map(
      ([path]) => path,
    );

  it.each(['Set-Cookie', 'vary'])("is warned of if it replaces the origin's %s", (name) => {
    const setHeaders = { [name]: 'a' };
    expect(pathsOf({ pool: 'fine', response: { setHeaders } })).toEqual([expect.stringContaining(name)]);
    expect(pathsOf({ pool: 'fine', response: { setHeaders, removeHeaders: [name] } })).toEqual([]);
    expect(pathsOf({ respond: { body: 'a' }, response: { setHeaders } })).toEqual([]);
  });

  const LOGIN = '/login?next={path}{query}';
  const redirect = (Location: string, match: object) => ({ match, respond: { headers: { Location } } });
  it.each([
    [LOGIN, {}, true],
    [LOGIN, { hosts: ['*.example.com'], cookies: { session: null } }, true],
    ['/en{path}', {}, true],
    ['{path}/', { paths: ['/docs/*'] }, true],
    ['https://www.{host}{path}', {}, true],
    ['/wait?id={id}', {}, true],
    [LOGIN, { paths: ['/admin/*'] }, false],
    [LOGIN, { query: { next: null } }, false],
    ['/login?next={path}', {}, false],
    ['/{path.1}', { paths: ['/old/*'] }, false],
    ['https://www.{host}{path}', { hosts: ['example.com'] }, false],
    ['https://{host}{path}{query}', { schemes: ['http'] }, false],
  ])('that redirects to %s on %j is warned of a loop: %s', (location, match, isLoop) => {
    const paths = pathsOf(redirect(location, match));
    expect(paths).toEqual(isLoop ? [expect.stringMatching(/respond\.headers$/)] : []);
  });

  it('is not warned of a loop if an earlier route takes its Location', () => {
    expect(pathsOf({ match: { paths: ['/login'] }, pool: 'fine' }, redirect(LOGIN, {}))).toEqual([]);
  });
});
