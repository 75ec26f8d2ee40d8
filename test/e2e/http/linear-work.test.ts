// A request's CPU time grows no faster than its size, whatever it contains and whichever features its route has.
// Much of that time is spent in regular expressions and the runtime's own code, where nothing can count steps. So this
// compares the CPU time of two sizes in one process, which depends on neither the machine's speed nor its load.
// @module-tag slow
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import { activityOf } from '../../../local/workerd/process-table.ts';
import { cpuMicros } from '../../../tools/bench/harness/process-usage.ts';
import { type LargeRequest, SHAPES } from '../../support/clients/large-requests.ts';
import { openRaw } from '../../support/clients/raw-http.ts';
import { basic, hashOf } from '../../support/clients/site-passwords.ts';
import { type RawOrigin, startRawOrigin } from '../../support/origins/raw-origin.ts';
import { PROCESSES, type Product, startProduct, TEST_ADMIN_TOKEN } from '../../support/product/product.ts';
import { onlyIf } from '../../support/runner/only-if.ts';
import { forReleaseUnless } from '../../support/runner/tiers.ts';
import { waitUntil } from '../../support/wait-until.ts';

/** The large request has 16 times the size. Linear work then takes at most 16 times as long, and quadratic work 256. */
const SIZES = 16;
const RATIO_MAX = 2 * SIZES;
/** Garbage collection and compilation slow down single requests, but not all of these. */
const ATTEMPTS = 5;

const VARY =
  'Cookie, Accept-Language, Accept-Encoding, User-Agent, Origin, X-Keyed, X-Forwarded-For, Forwarded, Via, A-B-C-D-E';
const response = (more = '') =>
  `HTTP/1.1 200 OK\r\nCache-Control: public, max-age=3600\r\nETag: "1"\r\n${more}Content-Length: 4\r\nConnection: close\r\n\r\npage`;

function configOf(url: string, varyingUrl: string): ConfigDocument {
  const backends = ['a', 'b'].map((id) => ({ id, url }));
  const key = ['cookie:*', 'query:*', 'header:x-*', 'url'];
  const on = (name: string) => ({ id: name, match: { hosts: [`${name}.test`] }, pool: 'plain' });
  const templates = { 'X-Client': { template: '{client-ip} {host} {id}' } };
  const never = { hosts: ['rules.test'] };
  return {
    shards: { count: 1, replicas: 1 },
    accessLog: { sampleRatio: 1, query: ['*'], headers: ['*'] },
    pools: {
      plain: { backends },
      varying: { backends: [{ id: 'a', url: varyingUrl }] },
      hashed: { backends, passHost: true, strategy: { type: 'consistent-hash', key } },
      sticky: { backends, affinity: { type: 'cookie', name: 'sticky' }, strategy: { type: 'maglev', key } },
    },
    routes: [
      {
        ...on('keys'),
        cache: {
          enabled: true,
          exposeKey: true,
          purgeAllow: ['127.0.0.1'],
          tagsHeader: 'X-*-Tags',
          key: {
            query: { exclude: ['utm_*'] },
            sortQuery: true,
            headers: ['*', 'Accept-Language'],
            cookies: ['*', 'a'],
            device: true,
          },
        },
        explain: { sampleRatio: 1 },
      },
      {
        ...on('vary'),
        pool: 'varying',
        request: { trustedProxies: ['127.0.0.1', '10.0.0.0/8', '::1'], trustedHeaders: ['X-Forwarded-*'] },
        cache: { enabled: true },
      },
      {
        ...on('pools'),
        split: [
          { pool: 'hashed', weight: 50 },
          { pool: 'sticky', weight: 50 },
        ],
        mirror: { pool: 'hashed' },
        request: {
          trustedProxies: ['127.0.0.1'],
          setHeaders: templates,
          removeHeaders: ['a*', 'x-a*'],
          removeCookies: ['a*'],
          keepCookies: ['*a*', '*1*'],
          removeQuery: ['utm_*', 'a*'],
          addPathPrefix: '/app',
        },
        response: { setHeaders: templates },
        explain: { sampleRatio: 1 },
      },
      { ...on('by-header'), match: { ...never, headers: { '*': '*never*' } } },
      { ...on('by-cookie'), match: { ...never, cookies: { '*': '*never*' } } },
      { ...on('by-query'), match: { ...never, query: { '*': '*never*' } } },
      { ...on('by-path'), match: { ...never, paths: ['/*/never/*'] }, allow: ['192.0.2.1'] },
      {
        ...on('rules'),
        request: { trustedProxies: ['127.0.0.1', '10.0.0.0/8'], bodyBytesMax: 1_000 },
        deny: ['192.0.2.1'],
        cors: { origins: ['https://*.example.test'], credentials: true },
        rateLimit: { requests: 1_000_000, key },
        basicAuth: { users: { team: hashOf('secret') } },
        cache: { enabled: true },
      },
      {
        id: 'redirect',
        match: { hosts: ['redirect.test'], paths: ['/*'] },
        request: { trustedProxies: ['127.0.0.1'] },
        respond: { headers: { Location: 'https://other.test/{path.1}?from={url}' }, body: '<p>{url}' },
      },
    ],
  };
}

interface Use {
  readonly host: string;
  readonly method?: string;
  readonly prefix?: string;
  /** Sent unless the large request has a header of the same name. */
  readonly headers?: Readonly<Record<string, string>>;
  /** What most of the responses must match. Otherwise the requests have not reached the features. */
  readonly expected: RegExp;
}

const HIT = /^cache-status: .*\bhit\b/im;
const ORIGIN = { origin: 'https://app.example.test' };
const USES: Readonly<Record<string, Use>> = {
  'cache keys, explain and the access log': { host: 'keys.test', expected: HIT },
  'Vary behind trusted proxies': { host: 'vary.test', expected: HIT },
  'filters, templates, splits, mirrors, hash keys and affinity': { host: 'pools.test', expected: /page$/ },
  'conditions, guards, CORS, rate limits and basic auth': {
    host: 'rules.test',
    headers: { ...ORIGIN, ...basic('team:secret') },
    expected: HIT,
  },
  preflights: {
    host: 'rules.test',
    method: 'OPTIONS',
    headers: { ...ORIGIN, 'access-control-request-method': 'PUT' },
    expected: /^access-control-allow-methods: PUT/im,
  },
  'WebSocket handshakes': {
    host: 'vary.test',
    headers: {
      connection: 'upgrade',
      upgrade: 'websocket',
      'sec-websocket-version': '13',
      'sec-websocket-key': 'dGhlIHNhbXBsZSBub25jZQ==',
    },
    expected: /page$/,
  },
  'the admin API and no token': { host: 'keys.test', prefix: '/_roundel/v1', expected: /^HTTP\/1.1 401/ },
  redirects: { host: 'redirect.test', expected: /^HTTP\/1.1 302/ },
  PURGE: {
    host: 'keys.test',
    method: 'PURGE',
    headers: { authorization: `Bearer ${TEST_ADMIN_TOKEN}` },
    expected: /^HTTP\/1.1 200/,
  },
};

/** With two processes, `product.pid` is not the one that handles requests. */
const MEASURABLE = onlyIf(
  cpuMicros(process.pid) !== null && PROCESSES === 1,
  "reads the CPU time of one process from Linux's /proc",
);

describe('the CPU time of a request', MEASURABLE, () => {
  let origins: RawOrigin[];
  let product: Product;
  let paths = 0;

  beforeAll(async () => {
    const [plain, varying] = await Promise.all([startRawOrigin(), startRawOrigin()]);
    origins = [plain, varying];
    plain.response = response();
    varying.response = response(`Vary: ${VARY}\r\n`);
    product = await startProduct({
      config: configOf(plain.url, varying.url),
      env: { ROUNDEL_AFFINITY_SECRET: 'a secret for the sticky sessions of this test' },
    });
  });
  afterAll(async () => {
    await product?.stop();
    await Promise.all(origins.map((origin) => origin.stop()));
  });

  /** Linux updates a running thread's CPU time only at each tick, so a short request could seem to have taken none. */
  const microsWhenIdle = (): Promise<number> =>
    waitUntil(() => (activityOf(product.pid)?.isActive ? null : cpuMicros(product.pid)), { pollMs: 1 });

  /** Sends the request twice to a new URL: where the route caches, that is a miss and a hit. */
  async function send(
    { host, method = 'GET', prefix = '', headers = {} }: Use,
    { target = '', lines = [] }: LargeRequest,
  ) {
    const usual = Object.entries({ host, connection: 'close', ...headers });
    const all = [...usual.filter(([name]) => !lines.some(([own]) => own === name)), ...lines];
    const head = all.map(([name, value]) => `${name}: ${value}\r\n`).join('');
    const text = `${method} ${prefix}/${paths++}/${target} HTTP/1.1\r\n${head}\r\n`;
    const exchange = async (): Promise<string> => {
      const connection = await openRaw(product.url);
      connection.send(text);
      const [received = ''] = (await connection.until('\r\n\r\n')).split('\r\n\r\n');
      const length = Number(/^content-length: (\d+)/im.exec(received)?.[1] ?? 0);
      const whole = await connection.until(new RegExp(`\r\n\r\n[^]{${length}}`));
      connection.destroy();
      return whole;
    };
    const before = await microsWhenIdle();
    await exchange();
    const last = await exchange();
    const micros = (await microsWhenIdle()) - before;
    for (const { requests } of origins) requests.length = 0;
    return { micros, last };
  }

  async function leastMicros(use: Use, request: LargeRequest): Promise<number> {
    const all: number[] = [];
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) all.push((await send(use, request)).micros);
    return Math.min(...all);
  }

  async function expectLinear(use: Use): Promise<void> {
    const emptyMicros = await leastMicros(use, {});
    const superlinear: string[] = [];
    let reached = 0;
    for (const [name, shape] of SHAPES) {
      const { micros, last } = await send(use, shape(1));
      if (use.expected.test(last)) reached++;
      // The small request cannot cost less than an empty one.
      if (micros <= RATIO_MAX * emptyMicros) continue;
      const ratio = (await leastMicros(use, shape(1))) / (await leastMicros(use, shape(1 / SIZES)));
      if (ratio > RATIO_MAX) superlinear.push(`${name} takes ${Math.round(ratio)} times as long`);
    }
    expect(superlinear).toEqual([]);
    expect(reached).toBeGreaterThan(SHAPES.size / 2);
  }

  // CI measures the first four, which pass through the cache, the pools and the rules.
  for (const [index, [name, use]] of Object.entries(USES).entries())
    it(`is linear in its size with ${name}`, forReleaseUnless(index < 4), () => expectLinear(use));
});
