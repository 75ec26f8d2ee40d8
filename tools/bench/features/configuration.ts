// The features lab's rows on what a configuration can make large: site rules, routes, pools, and the admin API over them.
import assert from 'node:assert/strict';
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import type { ApiClient } from '../../../worker/api/client.ts';
import { sampleSite } from '../harness/sample-site.ts';
import { listing } from './command.ts';
import { BARE, CONSTANT, FACTOR, type Feature, ROUNDEL, type Stage } from './feature.ts';
import { type Exchange, hitting, page, send } from './requests.ts';

type Route = NonNullable<ConfigDocument['routes']>[number];
type Pool = NonNullable<ConfigDocument['pools']>[string];

const ROUTES = { input: 'routes', small: 50 };
const BACKENDS = { input: 'backends', small: 10 };
/** A second address of this machine, which the address lists refuse. */
const STRANGER = '127.0.0.2';
/** What `roundel hash-password` prints for "a password". */
const HASH = '$pbkdf2-sha256$100000$Kq5u6053vw9YFl6mCijHFw$7f0NRU7zEAUWseIKUnKctYM0+Gq7I2HutlIyvuN8gh0';

const each = <T>(count: number, make: (n: number) => T) => Array.from({ length: count }, (_, n) => make(n));
/** With gaps, so that they cannot be merged. */
const networks = (count: number) => each(count, (n) => `10.${n >> 7}.${2 * (n % 128)}.0/24`);

/** Two edges serve all rows, one for each size. */
async function configured(stage: Stage, isSmall: boolean, routes: Route[], backends = 1, pool: Pool = {}) {
  const { plain } = sampleSite(
    await stage.origin(),
    each(backends, (n) => `backend-${n}`),
  ).pools;
  const config = { pools: { web: { ...plain, ...pool } }, routes };
  const edge = await stage.edge(isSmall ? 'small' : 'large');
  await edge.configure(config);
  return { ...edge, name: ROUNDEL, config };
}

const cached = (id: string, more?: Partial<Route>): Route => ({
  id,
  pool: 'web',
  cache: { enabled: true },
  ...more,
});

interface Rule {
  readonly input: string;
  readonly small: number;
  route(size: number): Partial<Route>;
  nginx?(size: number): string;
  /** What an admitted request adds, and a request that shows that the rule is in force. */
  admitted?(size: number): Partial<Exchange>;
  readonly refused?: Partial<Exchange>;
}

/** A hit behind a rule, beside a hit on another route of the same edge. */
const rule = (name: string, { input, small, route, nginx, admitted, refused }: Rule): Feature => ({
  name,
  input,
  small,
  atOnce: 8,
  async sides(stage, size) {
    const open = cached('open', { match: { paths: ['/cached/open/*'] } });
    const edge = await configured(stage, size === small, [open, cached('ruled', route(size))]);
    const ruled = page(`cached/${name}`);
    const [own, ...peers] = await Array.fromAsync(
      [edge, ...(nginx ? await stage.nginx('cache', nginx(size)) : [])],
      async (server) => {
        if (refused) await send(server.url, { path: ruled.path, ...refused });
        return hitting(server, { ...ruled, ...admitted?.(size) });
      },
    );
    assert(own);
    return [own, await hitting({ ...edge, name: 'no rule' }, page('cached/open')), ...peers];
  },
});

/** A hit on the last route, which is the only one that matches. */
const routing = (
  name: string,
  match: (n: number) => Route['match'],
  to: (n: number) => Exchange,
): Feature => ({
  name,
  ...ROUTES,
  atOnce: 8,
  goals: CONSTANT,
  async sides(stage, size) {
    const routes = each(size, (n) => cached(`r${n}`, { match: match(n) ?? {} }));
    return [await hitting(await configured(stage, size === ROUTES.small, routes), to(size - 1))];
  },
});

const balancing = (type: 'round-robin' | 'consistent-hash' | 'least-requests' | 'peak-ewma'): Feature => ({
  name: type,
  ...BACKENDS,
  atOnce: 8,
  async sides(stage, size) {
    const pool: Pool = { strategy: { type, key: ['path'] } };
    const edge = await configured(stage, size === BACKENDS.small, [{ id: 'all', pool: 'web' }], size, pool);
    const { pid, urlOf } = await stage.bare();
    const servers = [edge, { name: BARE, pid, url: urlOf('pass-through') }, ...(await stage.nginx('proxy'))];
    return servers.map(({ name, pid, url }) => ({ name, pid, run: (n) => send(url, page(`plain/${n}`)) }));
  },
});

const hosts = (count: number) => each(count, (n) => cached(`r${n}`, { match: { hosts: [`t${n}.test`] } }));

const large = (stage: Stage, scale: typeof ROUTES, size: number) =>
  configured(
    stage,
    size < FACTOR * scale.small,
    hosts(scale === ROUTES ? size : 1),
    scale === ROUTES ? 2 : size,
  );

type Call = (
  api: ApiClient,
  on: { size: number; n: number; config: ConfigDocument; version: number },
) => Promise<void>;

const admin = (name: string, scale: typeof ROUTES, call: Call): Feature => ({
  name,
  ...scale,
  async sides(stage, size) {
    const { api, pid, config } = await large(stage, scale, size);
    const { version } = await api.config();
    return [{ name: ROUNDEL, pid, run: (n) => call(api, { size, n, config, version }) }];
  },
});

const namesAllBackends = (text: string, size: number) =>
  assert.equal(new Set(text.match(/backend-\d+/g)).size, size);

const drainAndEnable: Call = async (api) => {
  const { version } = await api.setBackend('web', 'backend-0', 'drain');
  assert.equal((await api.setBackend('web', 'backend-0', 'enable')).version, version + 1);
};

export const CONFIGURATION: readonly Feature[] = [
  rule('deny', {
    input: 'networks',
    small: 100,
    route: (size) => ({ deny: [...networks(size - 1), STRANGER] }),
    nginx: (size) => [...networks(size - 1), STRANGER].map((one) => `deny ${one};`).join('\n'),
    refused: { localAddress: STRANGER, status: 403 },
  }),
  rule('allow', {
    input: 'networks',
    small: 100,
    route: (size) => ({ allow: [...networks(size - 1), '127.0.0.1'] }),
    nginx: (size) =>
      `${[...networks(size - 1), '127.0.0.1'].map((one) => `allow ${one};`).join('\n')} deny all;`,
    refused: { localAddress: STRANGER, status: 403 },
  }),
  rule('basic-auth', {
    input: 'users',
    small: 1,
    route(size) {
      return {
        basicAuth: { realm: 'lab', users: Object.fromEntries(each(size, (n) => [`user-${n}`, HASH])) },
      };
    },
    admitted: (size) => ({ headers: { authorization: `Basic ${btoa(`user-${size - 1}:a password`)}` } }),
    refused: { status: 401 },
  }),
  rule('forward-auth', {
    input: 'bytes',
    small: 1_000,
    route: () => ({ forwardAuth: { pool: 'web', path: '/verify/0' } }),
    admitted: (size) => page('cached/forward-auth', size),
    refused: { headers: { 'x-intruder': '1' }, status: 403 },
  }),
  rule('rate-limit', {
    input: 'bytes',
    small: 1_000,
    route: () => ({ rateLimit: { requests: 100_000, windowSeconds: 10 } }),
    admitted: (size) => page('cached/rate-limit', size),
  }),
  rule('cors', {
    input: 'origins',
    small: 1,
    route: (size) => ({ cors: { origins: each(size, (n) => `https://${n + 1}.test`) } }),
    admitted: (size) => ({
      headers: { origin: `https://${size}.test` },
      has: { 'access-control-allow-origin': `https://${size}.test` },
    }),
  }),
  rule('rewrite', {
    input: 'bytes',
    small: 1_000,
    route: (size) => ({ rewrite: { paths: [`/cached/open/${size}`] } }),
    admitted: (bytes) => ({ path: '/elsewhere', bytes }),
  }),
  routing(
    'route-by-host',
    (n) => ({ hosts: [`t${n}.test`] }),
    (n) => ({ ...page('cached/host'), headers: { host: `t${n}.test` } }),
  ),
  routing(
    'route-by-wildcard',
    (n) => ({ hosts: [`*.t${n}.test`] }),
    (n) => ({ ...page('cached/host'), headers: { host: `www.t${n}.test` } }),
  ),
  routing(
    'route-by-path',
    (n) => ({ paths: [`/cached/${n}/*`] }),
    (n) => page(`cached/${n}`),
  ),
  ...(['round-robin', 'consistent-hash', 'least-requests', 'peak-ewma'] as const).map(balancing),
  admin('status', BACKENDS, async (api, { version }) =>
    assert.equal((await api.status()).config?.version, version),
  ),
  admin('health', BACKENDS, async (api, { size }) => namesAllBackends(await api.text('/v1/health'), size)),
  admin('metrics', BACKENDS, async (api, { size }) => namesAllBackends(await api.metrics(), size)),
  admin('drain-by-backends', BACKENDS, drainAndEnable),
  {
    name: 'cli-health',
    ...BACKENDS,
    sides: async (stage, size) =>
      listing(stage, await large(stage, BACKENDS, size), ['health'], /backend-\d+/g, size),
  },
  admin('drain-by-routes', ROUTES, drainAndEnable),
  admin('config-get', ROUTES, async (api, { size }) =>
    assert.equal((await api.config()).config.routes?.length, size),
  ),
  admin('config-put', ROUTES, async (api, { n, config }) => {
    const id = `put-${n}`;
    const first = cached(id, { match: { hosts: ['put.test'] } });
    await api.putConfig({ ...config, routes: config.routes?.with(0, first) });
    assert.equal((await api.config()).config.routes?.[0]?.id, id);
  }),
];
