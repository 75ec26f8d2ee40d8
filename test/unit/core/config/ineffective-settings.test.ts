// Settings that are accepted and do nothing cause one warning each. Every case has a control that causes none.

import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { mergePatch } from '../../../../core/config/merge-patch.ts';
import { parseConfig } from '../../../../core/config/validate/parse-config.ts';
import { warningsAbout } from '../../../../core/config/warnings/warnings.ts';
import { createBalancer } from '../../../../core/load-balancing/strategies/create-balancer.ts';
import { seededRandom } from '../../../../core/random.ts';
import { buildHashRing } from '../../../../core/ring/hash-ring.ts';
import { STRATEGY_TYPES } from '../../../../core/strategy-traits.ts';
import { partsOf, ROWS } from '../../../migration/rows.ts';

function warningsOf(document: unknown, env: object = {}): string[] {
  const parsed = parseConfig(document);
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
  return warningsAbout(parsed, env).map(({ path, message }) => `${path} ${message}`);
}

const backends = (...each: object[]) => ({
  backends: each.map((more, i) => ({ id: `b${i}`, url: `http://b${i}.example`, ...more })),
});
const site = (pool: object, route: object) => ({
  pools: {
    web: { ...backends({}, {}), ...pool },
    other: backends({}),
    sticky: { ...backends({}), affinity: { type: 'cookie' } },
    empty: {},
  },
  routes: [{ id: 'site', ...('respond' in route ? {} : { pool: 'web' }), ...route }],
});

/** `repair` is a merge patch for `settings`. */
type Case = readonly [warning: string, settings: object, repair: object];

function check(documentOf: (settings: object) => object, cases: readonly Case[]): void {
  it.each(cases)('%s: %j', (warning, settings, repair) => {
    expect(warningsOf(documentOf(settings))).toEqual([expect.stringContaining(warning)]);
    expect(warningsOf(documentOf(mergePatch(settings, repair) as object))).toEqual([]);
  });
}

describe('match', () => {
  check(
    (match) => site({}, { match }),
    [
      ['write "*.a.example"', { hosts: ['.a.example'] }, { hosts: ['*.a.example', 'A.example.:443'] }],
      ['hosts[0] never', { hosts: ['a.example:70000'] }, { hosts: ['*:8080*', 'a.example:*'] }],
      ['hosts[0] never', { hosts: ['::1'] }, { hosts: ['[::1]:8080', '[fd00:*]'] }],
      ['paths[0] never', { paths: ['/a/../*'] }, { paths: ['/.*', '*/.git/*', '*..*'] }],
      ['get 400', { paths: ['*\\.php'] }, { paths: ['*.php'] }],
      ['":id" literally', { paths: ['/users/:id'] }, { paths: ['/wiki/Special:*', '/v1/*:run'] }],
      ['"{js,css}" literally', { paths: ['*.{js,css}'] }, { paths: ['/chunks/(shop)/[id]/*'] }],
      ['"(a|b)" literally', { paths: ['/(a|b)/*'] }, { paths: ['/odata/$metadata'] }],
      ['methods[0] is not', { methods: ['ANY'] }, { methods: ['get', 'P*', 'PURGE', 'PROPFIND'] }],
      ['write "a[]"', { query: { 'a%5B%5D': '*' } }, { query: { 'a%5B%5D': null, 'a[]': '*' } }],
      ['ends a cookie', { cookies: { a: '1; b=2' } }, { cookies: { a: '1' }, headers: { a: '1; b' } }],
      ['with a space', { headers: { a: ['1', 'Bearer '] } }, { headers: { a: 'Bearer *' } }],
    ],
  );
});

describe('a route', () => {
  const keyed = (key: object) => ({ cache: { enabled: true, key } });
  const without = (name: string) => ({ request: { removeHeaders: [name] } });
  const strip = (stripPathPrefix: string) => ({ request: { stripPathPrefix } });
  const sends = (setHeaders: object) => ({ request: { setHeaders } });
  const redirect = (Location: string) => ({ respond: { headers: { Location } } });
  const limit = (...key: string[]) => ({ rateLimit: { requests: 1, key } });
  const only = (...methods: string[]) => ({ match: { methods } });
  const basicAuth = { users: { user: `$pbkdf2-sha256$10000$${'A'.repeat(22)}$${'A'.repeat(43)}` } };
  check(
    (route) => site({}, route),
    [
      [
        'routes[0].allow is empty, so the route rejects all clients',
        { allow: [] },
        { allow: ['::1'], deny: [] },
      ],
      [
        'allow[1] has no',
        { allow: ['::1', '10.0.0.0/8'], deny: ['9.0.0.1', '0.0.0.0/0'] },
        { deny: ['10.0.0.0/9'] },
      ],
      ['allow[0] has no', { allow: ['10.0.0.1'], deny: ['10.0.0.1'] }, { deny: ['10.0.0.0'] }],
      ['users is empty', { basicAuth: { users: {} } }, { basicAuth }],
      ['key[1] is not used', limit('client-ip', 'path'), limit('header:a', 'client-ip')],
      ['key[0] has no', { basicAuth, ...limit('header:Authorization') }, { basicAuth: null }],
      ['literal "*"', sends({ 'X-*': 'a' }), sends({ 'X-*': null, Accept: '*/*' })],
      ['"$remote_addr" literally', sends({ A: '$remote_addr' }), sends({ A: '{"price":"$5"}' })],
      ['"{id}" literally', { response: { setHeaders: { A: '{id}' } } }, { response: null }],
      ['write { template', sends({ A: '{client-ip}' }), sends({ A: { template: '{"ip":"{client-ip}"}' } })],
      ['"{cache}" literally', sends({ A: { template: '{cache}' } }), sends({ A: { template: '{host}' } })],
      [
        'top-level domain',
        { cors: { origins: ['https://*.com'] } },
        { cors: { origins: ['https://*.a.com'] } },
      ],
      ['cors has no', { ...only('OPTIONS'), cors: { origins: ['*'] } }, only('PUT')],
      [
        '`cors` decides',
        { cors: { origins: ['*'] }, response: { setHeaders: { 'Access-Control-Allow-Origin': '*' } } },
        { cors: null },
      ],
      ['only headers have it', { respond: { body: '{hostname}' } }, { respond: { body: '{host}' } }],
      [
        'prevents all hits',
        { ...keyed({ headers: ['A'] }), ...sends({ a: { template: '{id}' } }) },
        sends({ a: { template: '{client-ip}' } }),
      ],
      ['literal "*"', strip('/api/*'), strip('/api/')],
      ['stripPathPrefix has no', { match: { paths: ['/apiary/*'] }, ...strip('/api') }, strip('/apiary/v1')],
      ['all traffic to "web"', { split: [{ pool: 'web', weight: 5 }] }, { pool: 'other' }],
      ['copies nothing', { ...only('P*'), mirror: { pool: 'other' } }, { mirror: { unsafeMethods: true } }],
      ['pools.empty.backends is empty', { mirror: { pool: 'empty' } }, { mirror: { pool: 'other' } }],
      ['admin API', { match: { paths: ['/_roundel/*'] } }, { match: { paths: ['/roundel/*'] } }],
      ['purgeMethod has no', { ...only('POST'), cache: { purgeMethod: true } }, only('purge')],
      ['purgeMethod has no', { ...only('POST'), cache: { purgeMethod: true } }, only('GET')],
      ['removes X-A', { ...keyed({ headers: ['X-A'] }), ...without('x-*') }, without('x-b')],
      ['removes Cookie', { ...keyed({ cookies: ['a'] }), ...without('Cookie') }, without('x-b')],
      [
        'replaces User-Agent',
        { ...keyed({ device: true }), ...sends({ 'user-agent': 'a' }) },
        { request: null },
      ],
      ['removes Authorization', { ...keyed({ headers: ['Authorization'] }), basicAuth }, { basicAuth: null }],
      ['cookies[0] has no', keyed({ cookies: ['roundel-affinity'] }), keyed({ cookies: ['a'] })],
      ['include[0] should', keyed({ query: { include: ['?a'] } }), keyed({ query: { include: ['a'] } })],
      ['sortQuery has no', keyed({ query: 'none', sortQuery: true }), keyed({ query: 'all' })],
      [
        'revalidated',
        { cache: { enabled: true, statusTtlSeconds: { 304: 1, 404: 1 } } },
        { cache: { statusTtlSeconds: { 304: null } } },
      ],
      [
        'ranges are served',
        { cache: { enabled: true, statusTtlSeconds: { 206: 1 } } },
        { cache: { statusTtlSeconds: { 206: null } } },
      ],
      [
        'not affect the cache',
        { ...keyed({}), response: { setHeaders: { 'Roundel-Cache-Tag': 'a' } } },
        { cache: null },
      ],
      ['cache.enabled has no', { respond: {}, ...keyed({}) }, { respond: null }],
      ['stripPathPrefix has no', { respond: {}, ...strip('/a') }, { respond: null }],
      ['errorPages has no', { respond: { status: 403 }, errorPages: { 403: {} } }, { allow: ['::1'] }],
      [
        'Location has no',
        { ...redirect('/a'), response: { setHeaders: { location: '/b' } } },
        { response: null },
      ],
      ['redirects nowhere', { respond: { status: 301 } }, redirect('/')],
      ['205 has no body', { respond: { status: 205, body: 'a' } }, { respond: { status: 200 } }],
      ['"{uri}" literally', redirect('/a{uri}'), redirect('https://b.example{path}{query}')],
      ['"$1" literally', redirect('/a/$1'), redirect('/a/$metadata')],
      [
        '"{path.2}" empty',
        { match: { paths: ['/*'] }, ...redirect('/{path.2}') },
        { match: { paths: ['/*/*'] } },
      ],
      ['"{ip}" literally', { respond: { body: '{ip}' } }, { respond: { body: '<script>f({ip})</script>' } }],
      [
        'this Content-Type',
        { respond: { headers: { 'Content-Type': 'text/csv' }, body: '{id}' } },
        { respond: { headers: null } },
      ],
      ['is never used', { errorPages: { 404: {} } }, { errorPages: { origin: true } }],
      ['is never used', { errorPages: { 420: {} } }, { rateLimit: { requests: 1, status: 420 } }],
      ['there are no pages', { errorPages: { origin: true } }, { errorPages: { '5xx': {} } }],
      [
        'ignore the Location',
        { errorPages: { 502: redirect('/').respond } },
        { errorPages: { 502: { status: 302 } } },
      ],
    ],
  );
});

describe('a TTL above the maximum', () => {
  check(
    (cache) => site({}, { cache: { enabled: true, maxTtlSeconds: 60, ...cache } }),
    [
      ['defaultTtlSeconds is capped', { defaultTtlSeconds: 61 }, { defaultTtlSeconds: 60 }],
      ['is capped', { statusTtlSeconds: { 404: 61 } }, { statusTtlSeconds: { 404: 60 } }],
    ],
  );
});

it.each(STRATEGY_TYPES)('weights either apply or cause a warning: %s', (type) => {
  const idle = { inFlight: () => 0, latencyMs: () => null };
  const picksOfFirst = (weight: number): number => {
    const weighted = [
      { id: 'a', weight },
      { id: 'b', weight: 1 },
    ];
    const balancer = createBalancer({ type, maxShare: 1.25, hashSeed: 0 }, weighted, seededRandom(1));
    const picks = Array.from({ length: 400 }, (_, i) => {
      const [first] = balancer.order(`key-${i}`, idle);
      return first;
    });
    return picks.filter((index) => index === 0).length;
  };
  const isIgnored = picksOfFirst(9) - picksOfFirst(1) < 80;
  const warnings = warningsOf(site({ ...backends({ weight: 9 }, {}), strategy: { type } }, {}));
  expect(warnings).toEqual(isIgnored ? [expect.stringContaining("ignores the backends' weights")] : []);
});

describe('the memory of hash rings', () => {
  type Each = (n: number) => { weight?: number; region?: string };
  const pool = (length: number, maxShare: number, each: Each = () => ({})) => ({
    ...backends(...Array.from({ length }, (_, n) => each(n))),
    strategy: { type: 'consistent-hash', maxShare },
  });
  const warnings = (web: object) => warningsOf(site(web, {}));
  const containing = (text: string) => [expect.stringContaining(text)];

  it.each<[string, Each]>([
    ['equal', () => ({})],
    ['unequal', (n) => ({ weight: n % 2 ? 100 : 1 })],
  ])('is reported as it is with %s weights', { tags: 'slow' }, (_, each) => {
    const backends = Array.from({ length: 200 }, (_, n) => ({ id: `b${n}`, weight: 1, ...each(n) }));
    const [warning = ''] = warnings(pool(200, 1.01, each));
    const reported = /maxShare is 1.01, so the hash ring of 200 backends takes about (\d+) MB/.exec(warning);
    const { bytes } = buildHashRing(backends, { maxShare: 1.01, seed: 0 });
    expect((Number(reported?.[1]) * 1e6) / bytes).toBeCloseTo(1, 1);
  });

  it('names the lowest `maxShare` that is enough', () => {
    expect(warnings(pool(400, 1.01))).toEqual(containing('raise it to 1.05, or'));
    expect([warnings(pool(400, 1.04)).length, warnings(pool(400, 1.05))]).toEqual([1, []]);
  });

  it('counts only backends that are on a ring', () => {
    expect(warnings(pool(200, 1.01, (n) => ({ weight: n < 100 ? 1 : 0 })))).toEqual([]);
    const maglev = { ...pool(200, 1.01), strategy: { type: 'maglev', maxShare: 1.01 } };
    expect(warnings(maglev)).toEqual(containing('has no effect'));
  });

  it('counts the rings of regions', () => {
    const regional = pool(100, 1.01, (n) => ({ region: n % 2 ? 'weur' : 'enam' }));
    expect(warnings({ ...regional, preferRegion: true })).toEqual(containing('about 22 MB'));
    expect(warnings({ ...regional, preferRegion: false })).toEqual([]);
  });

  it('adds up the pools, and warns at the largest', () => {
    const both = (maxShare: number) =>
      warningsOf({
        pools: { a: pool(90, maxShare), b: pool(150, maxShare) },
        routes: ['a', 'b'].map((id) => ({ id, match: { paths: [`/${id}/*`] }, pool: id })),
      });
    expect(both(1.01)).toEqual([
      expect.stringMatching(/^pools\.b\..* rings of 2 pools take about 27 MB .* to 1.04 in each pool/),
    ]);
    expect(both(1.04)).toEqual([]);
  });
});

describe('a pool', () => {
  const strategy = (type: string, more = {}) => ({ strategy: { type, ...more } });
  const expects = (wanted: object) => ({ health: { path: '/', followRedirects: true, expect: wanted } });
  const hedge = { enabled: true };
  const retry = { statuses: [503] };
  check(
    (pool) => site(pool, {}),
    [
      ["ignores the backends' weights", backends({ weight: 9 }, {}), strategy('least-requests')],
      [
        '"random", which ignores',
        { ...backends({ weight: 9 }, {}), ...strategy('random') },
        backends({ weight: 9 }, { weight: 0 }, { priority: 1 }),
      ],
      [
        'attemptMs has no',
        { timeouts: { attemptMs: 90_000, firstByteMs: 30_000 } },
        { timeouts: { firstByteMs: null } },
      ],
      ['key has no', { strategy: { key: ['path'] } }, strategy('maglev')],
      ['hashSeed has no', { strategy: { hashSeed: 1 } }, strategy('rendezvous')],
      ['maxShare has no', strategy('maglev', { maxShare: 1.5 }), strategy('consistent-hash')],
      ['key[1] is not', strategy('maglev', { key: ['path', 'query:a'] }), { strategy: { key: ['url'] } }],
      ['overprovisioning has no', { overprovisioning: 2 }, backends({}, { priority: 1 })],
      ['preferRegion has no', { preferRegion: true }, backends({ region: 'EU' }, {})],
      ['preferRegion is not set', backends({ region: 'EU' }, { region: 'NA' }), { preferRegion: false }],
      [
        'passHost has no',
        { passHost: true, ...backends({ hostHeader: 'a' }) },
        backends({ hostHeader: 'a' }, {}),
      ],
      [
        '"__Host-"',
        { affinity: { type: 'cookie', name: '__Host-a', domain: 'a.example' } },
        { affinity: { name: 'a' } },
      ],
      ['affinity.type is not set', { affinity: { name: 'a' } }, { affinity: { type: 'cookie' } }],
      ['windowMs is not set', { slowStart: { fromRatio: 0.5 } }, { slowStart: { windowMs: 1_000 } }],
      ['pools.empty.backends is empty', { fallbackPool: 'empty' }, { fallbackPool: 'other' }],
      ['allows no retries', { retry: { ...retry, attemptsMax: 1 } }, { retry: { statuses: null } }],
      ['attemptsMax has no', { retry: { attemptsMax: 3, on: [] } }, { hedge }],
      ['retryBudget allows no', { retry, retryBudget: { ratio: 0, min: 0 } }, { fallbackPool: 'other' }],
      ['statuses[0] has no', { retry, refusals: { statuses: [503] } }, { refusals: { field: 'X-Busy' } }],
      ['hedge.max is never', { hedge: { ...hedge, max: 2 } }, { retry: { attemptsMax: 3 } }],
      ['hedge.enabled has no', { hedge, ...backends({}) }, backends({}, {})],
      ['queue.max has no', { queue: { max: 9 } }, backends({ maxInFlight: 1 })],
      ['deviation has no', { outlier: { deviation: 1 } }, { outlier: { deviation: 0 } }],
      ['refuses has no', backends({}, { refuses: false }), { refusals: { statuses: [529] } }],
      ['not a final status', expects({ status: ['1xx'] }), expects({ status: ['100-399'] })],
      ['`followRedirects`', expects({ status: ['302'] }), { health: { followRedirects: false } }],
      ['literal "*"', expects({ header: { A: 'text/*' } }), expects({ header: { A: 'text/html' } })],
      [
        'monitors[0].headers',
        { health: { path: '/', monitors: [{ headers: { Host: '{host}' } }] } },
        { health: { monitors: [] } },
      ],
    ],
  );

  it('needs no hashing strategy for the key of a split', () => {
    const split = (...pools: string[]) =>
      warningsOf(
        site({ strategy: { key: ['path'] } }, { split: pools.map((pool) => ({ pool, weight: 50 })) }),
      );
    expect(split('web', 'other')).toEqual([]);
    expect(split('other', 'web')).toEqual([expect.stringContaining('key has no effect')]);
  });
});

describe('the document', () => {
  const url = 'https://chat.example';
  const alert = (minSeverity: string, ...events: string[]) => ({ alerts: [{ url, minSeverity, events }] });
  const routes = (match: object) => ({
    routes: [
      { id: 'a', pool: 'sticky', match },
      { id: 'b', pool: 'web' },
    ],
  });
  check(
    (rest) => ({ ...site({ affinity: { type: 'cookie' } }, {}), ...rest }),
    [
      ['affinity.name is also', routes({ paths: ['/a'] }), routes({ hosts: ['a.example'] })],
      ['headers[0] never', { accessLog: { headers: ['A, B'] } }, { accessLog: { headers: ['A', 'B-*'] } }],
      ['arrive twice', { alerts: [{ url }, { url }] }, { alerts: [{ url }, { url: `${url}/2` }] }],
      [
        'routingKey is missing',
        { alerts: [{ url, format: 'pagerduty' }] },
        { alerts: ['a', 'b'].map((key) => ({ url, format: 'pagerduty', routingKey: key.repeat(32) })) },
      ],
      [
        'routingKey has 3 characters',
        { alerts: [{ url, format: 'pagerduty', routingKey: 'abc' }] },
        { alerts: [] },
      ],
      ['routingKey is ignored', { alerts: [{ url, routingKey: 'a'.repeat(32) }] }, { alerts: [{ url }] }],
      ['not patterns', alert('warning', 'backend-*'), alert('warning')],
      [
        'list "backend-unhealthy"',
        alert('error', 'backend-healthy'),
        alert('error', 'backend-healthy', 'backend-unhealthy'),
      ],
      [
        'unknown event type; did you mean "backend-unhealthy"?',
        alert('error', 'backend-unhealty'),
        alert('error', 'backend-unhealthy'),
      ],
      ['did you mean "disk-full"?', alert('error', 'DISK_FULL'), alert('error', 'disk-full')],
      ['unknown event type', alert('warning', 'constructor'), alert('warning', 'panic')],
      ['its severity is `info`', alert('warning', 'purged'), alert('warning', 'purge-given-up')],
      ['below `minSeverity`', alert('error', 'circuit-opened'), alert('warning', 'circuit-opened')],
    ],
  );
});

describe('examples in the documentation', () => {
  it.each(ROWS.map((row) => [row.there, partsOf(row)] as const))(
    '%s',
    (_, { defaults, routes, pool, backend }) => {
      const document = {
        ...site({ ...backends({}, backend), ...pool }, {}),
        routeDefaults: { pool: 'web', ...defaults },
        routes: routes.map((route, i) => ({ id: `route-${i}`, ...route })),
      };
      // Private DNS is for self-hosting.
      const warnings = warningsOf(document, 'discovery' in pool ? { ROUNDEL_ONE_MACHINE: '1' } : {});
      // The rows leave the users for the reader to fill in.
      expect(warnings.filter((text) => !text.includes('basicAuth.users is empty'))).toEqual([]);
    },
  );

  it.each(['README.md', 'docs/reference/configuration.md'])('%s', (file) => {
    const page = readFileSync(new URL(`../../../../${file}`, import.meta.url), 'utf8');
    expect(warningsOf(JSON.parse(/```json\n([^`]*)/.exec(page)?.[1] ?? ''))).toEqual([]);
  });
});

it('reports when it omits warnings', () => {
  const warningsFor = (length: number) => {
    const events = Array.from({ length }, (_, i) => `unknown-${i}`);
    const alerts = [0, 20, 40].map((at) => ({
      url: `https://a.example/${at}`,
      events: events.slice(at, at + 20),
    }));
    return warningsOf({ ...site({}, {}), alerts });
  };
  expect(warningsFor(50)[49]).toMatch(/unknown event type$/);
  expect(warningsFor(53).slice(49)).toEqual([expect.stringMatching(/\(3 more warnings are not shown\)$/)]);
});

describe('affinity and routes', () => {
  const affinity = { type: 'cookie', domain: 'a.example' };
  check(
    (route) => site({ affinity }, route),
    [
      [
        'covers no host',
        { match: { hosts: ['b.example'] } },
        { match: { hosts: ['b.example', 'WWW.a.example:8443'] } },
      ],
    ],
  );
  check(
    (pool) => site(pool, { split: [{ pool: 'sticky', weight: 5 }] }),
    [['drift to "sticky"', {}, { affinity }]],
  );
  const routes = ['web', 'other'].map((id) => ({ id, pool: id, match: { hosts: [`${id}.a.example`] } }));
  check(
    (other) => ({
      pools: { web: { ...backends({}), affinity }, other: { ...backends({}), ...other } },
      routes,
    }),
    [['affinity.name is also', { affinity }, { affinity: { domain: null } }]],
  );
});

it('warns that `health.port` does not reach another port of a VPC service', () => {
  const warnings = (health: object) => {
    const parsed = parseConfig(
      site({ ...backends({ binding: 'VPC' }), health: { path: '/', ...health } }, {}),
    );
    return parsed.ok && warningsAbout(parsed, { VPC: { fetch } }).map(({ path }) => path);
  };
  expect([warnings({ port: 81 }), warnings({})]).toEqual([['pools.web.health.port'], []]);
});
