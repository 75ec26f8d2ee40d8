// The replay warns where a log cannot support its result, and routes a request as the edge does.
// @module-tag slow
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { parseConfig } from '../../../../core/config/validate/parse-config.ts';
import { repository } from '../../../../local/support/repository.ts';
import { capacityList } from '../../../../tools/bench/harness/eviction/capacity.ts';
import { readLog } from '../../../../tools/bench/replay/access-log.ts';
import { type ReplayOptions, runReplay } from '../../../../tools/bench/replay/run-replay.ts';
import { createAccessLog } from '../../../../worker/telemetry/access-log.ts';

const START = Date.UTC(2026, 0, 1);
const BACKENDS = ['a', 'b'].map((id) => ({ id, url: `http://${id}.example` }));
const site = (route: object = {}, pool: object = {}, more: object = {}) => ({
  pools: { web: { backends: BACKENDS, ...pool } },
  routes: [{ id: 'all', pool: 'web', cache: { enabled: true }, ...route }],
  ...more,
});
const cached = (cache: object) => site({ cache: { enabled: true, ...cache } });
const hashed = (key: string) => site({}, { strategy: { type: 'maglev', key: [key] } });

/** Without changes: one request a second for 20 minutes, with everything that a log can have. */
const log = (change: (i: number) => object = () => ({}), length = 1_200): string =>
  Array.from({ length }, (_, i) =>
    JSON.stringify({
      time: new Date(START + 1_000 * i).toISOString(),
      client: `192.0.2.${i % 200}`,
      host: 'shop.example',
      url: `/?p=${i % 50}`,
      status: 200,
      bytes: 1_000,
      ...change(i),
    }),
  ).join('\n');

/** The same requests as the edge logs them. */
function ownLog({ query = ['*'], sampleRatio = 1, isWhole: logsAll = false, cache = 'hit' }): string {
  const lines: string[] = [];
  const own = createAccessLog({ random: { next: () => 0 }, logsAll, write: (line) => lines.push(line) });
  for (let i = 0; i < 1_200; i++) {
    const request = {
      requestId: `r-${i}`,
      clientIp: '192.0.2.1',
      method: 'GET',
      url: `http://shop.example/?p=${i % 50}`,
      fields: [],
    };
    const response = { endedAt: START + 1_000 * i, durationMs: 1, status: 200, bytes: 1_000, cache };
    const way = { route: 'all', pool: 'web', backend: 'a', attempts: 1 };
    own.add({ ...request, ...response, ...way }, { query, headers: [], sampleRatio }, { waitUntil() {} });
  }
  return lines.join('\n');
}

function named(document: object) {
  const parsed = parseConfig(document);
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
  return { name: 'my.json', config: parsed.config };
}

const replay = (document: object, text: string, options: Partial<ReplayOptions> = {}) =>
  runReplay({
    seed: 1,
    log: { name: 'my.log', text },
    host: null,
    scheme: null,
    config: named(document),
    against: null,
    capacities: capacityList('100%'),
    progress() {},
    ...options,
  });
const codes = (...args: Parameters<typeof replay>) => replay(...args).warnings.map(({ code }) => code);

describe('the warnings of a replay', () => {
  const byHost = site({ match: { hosts: ['shop.example', 'localhost'] } });
  const sampling = site({}, {}, { accessLog: { sampleRatio: 0.1 } });
  const withCookie = log(() => ({ headers: { cookie: 'session=1' } }));
  type Case = readonly [config: object, log: string];

  /** A code, a case that has only this warning, and a similar one that has none. */
  const CASES: readonly (readonly [string, Case, Case])[] = [
    ['query-values', [site(), ownLog({ query: [] })], [site(), ownLog({ query: ['p'] })]],
    [
      'query-values',
      [site(), ownLog({ query: [] })],
      [cached({ key: { query: { exclude: ['p'] } } }), ownLog({ query: [] })],
    ],
    [
      'query-values',
      [site({ cache: {} }, hashed('query:p').pools.web), ownLog({ query: [] })],
      [site({ cache: {} }), ownLog({ query: [] })],
    ],
    [
      'no-queries',
      [site(), log(() => ({ url: '/' }))],
      [cached({ key: { query: 'none' } }), log(() => ({ url: '/' }))],
    ],
    [
      'sampled',
      [site(), ownLog({ sampleRatio: 0.1 })],
      [site(), ownLog({ sampleRatio: 0.1, isWhole: true })],
    ],
    ['sampled', [sampling, ownLog({})], [sampling, log()]],
    ['hosts', [byHost, log(() => ({ host: '' }))], [byHost, log()]],
    [
      'missing-inputs',
      [hashed('client-ip'), log(() => ({ client: '' }))],
      [site(), log(() => ({ client: '' }))],
    ],
    ['missing-inputs', [hashed('cookie:session'), log()], [hashed('cookie:session'), withCookie]],
    [
      'missing-inputs',
      [cached({ key: { device: true } }), log()],
      [cached({ key: { device: true } }), log(() => ({ user_agent: 'a' }))],
    ],
    ['one-client', [hashed('client-ip'), log(() => ({ client: '10.0.0.1' }))], [hashed('client-ip'), log()]],
    ['sizes', [site(), log(() => ({ bytes: null }))], [site(), log((i) => (i < 50 ? {} : { bytes: null }))]],
    ['statuses', [site(), log(() => ({ status: null }))], [site(), log()]],
    ['times', [site(), log(() => ({ time: null }))], [site({ cache: {} }), log(() => ({ time: null }))]],
    ['order', [site(), `${log()}\n${log()}`], [site(), log((i) => ({ time: START + 1_000 * (i ^ 7) }))]],
    ['few-requests', [site({ cache: {} }), log(undefined, 199)], [site({ cache: {} }), log(undefined, 200)]],
    ['short-log', [site(), log(undefined, 999)], [site(), log(undefined, 1_000)]],
    ['short-log', [site(), log((i) => ({ time: START + i }))], [site(), log()]],
    ['expiry', [cached({ defaultTtlSeconds: 60 }), log()], [cached({ defaultTtlSeconds: 3_600 }), log()]],
    ['recorded-hits', [site(), ownLog({ cache: 'uri-miss' })], [site(), ownLog({ cache: 'none' })]],
    ['load', [site({}, { strategy: { type: 'least-requests' } }), log()], [site(), log()]],
    ['sticky-sessions', [site({}, { affinity: { type: 'cookie' } }), log()], [site(), log()]],
  ];

  it.each(CASES)('include %s (%#)', (code, faulty, sound) => {
    expect([codes(...faulty), codes(...sound)]).toEqual([[code], []]);
    expect(readFileSync(`${repository}docs/reference/cli.md`, 'utf8')).toContain(`\`${code}\``);
  });

  it('cover the second configuration', () => {
    expect(codes(site(), log(), { against: named(hashed('header:X-User')) })).toEqual(['missing-inputs']);
  });
});

describe('a replayed request', () => {
  const routes = (...first: object[]) => ({ ...site(), routes: [...first, ...site().routes] });

  it('meets conditions on its query and headers, and may get a static response', () => {
    const text = log((i) => (i < 10 ? { url: '/', headers: { 'x-old': '1' } } : {}), 100);
    const config = routes(
      { id: 'seven', match: { query: { p: '17' } }, respond: { body: '' } },
      { id: 'old', match: { headers: { 'x-old': '*' } }, respond: { body: '' } },
    );
    expect(replay(config, text)).toMatchObject({ staticResponses: 12, requests: 88 });
  });

  it('has the scheme of --scheme if its line has none', () => {
    const config = routes({ id: 'plain', match: { schemes: ['http'] }, respond: { body: '' } });
    expect(() => replay(config, log())).toThrow('give --scheme https');
    expect(replay(config, log(), { scheme: 'https' })).toMatchObject({ requests: 1_200, warnings: [] });
  });

  it('is cached and balanced by its new path after an unconditional rewrite', () => {
    const text = log((i) => ({ url: `/old/${i % 50}` }), 100);
    const old = (path: string, more = {}) => ({
      id: 'old',
      match: { paths: ['/old/*'] },
      rewrite: { paths: [path], ...more },
    });
    const byPath = (first: object) => replay({ ...hashed('path'), routes: routes(first).routes }, text);
    expect(byPath(old('/index.html'))).toMatchObject({ cache: { objects: 1 }, pools: [{ keys: 1 }] });
    expect(byPath(old('/new/{path.1}'))).toMatchObject({ cache: { objects: 50 }, pools: [{ keys: 50 }] });
    const fallback = { ...old('/index.html', { onStatus: [404] }), pool: 'web' };
    expect(byPath(fallback)).toMatchObject({ requests: 100, cache: null, pools: [{ keys: 50 }] });
    const gone = { id: 'gone', match: { paths: ['/gone'] }, respond: { status: 410 } };
    const mixed = `${text}\n${log(undefined, 1)}`;
    expect(replay(routes(gone, old('/gone')), mixed)).toMatchObject({ staticResponses: 100, requests: 1 });
    expect(replay(routes(old('/old/7')), mixed)).toMatchObject({
      unrouted: 100,
      requests: 1,
    });
  });

  it('is cached without the parameters that its route removes', () => {
    const objects = (route: object) => replay(site(route), log()).cache?.objects;
    expect([objects({}), objects({ request: { removeQuery: ['p'] } })]).toEqual([50, 1]);
  });
});

it.each([
  '192.0.2.1 - - [31/Dec/2025:17:00:00 -0700] "GET / HTTP/1.1" 200 1',
  '#Fields: date time cs-uri-stem\n2026-01-01 00:00:00 /',
  '{"url":"/","time_iso8601":"2026-01-01T01:00:00+01:00"}',
  '{"url":"/","ts":1767225600.0}',
  '{"url":"/","EdgeStartTimestamp":1767225600000000000}',
])('the time is read from %s', (text) => {
  expect([...readLog(text, 'my.log', 'localhost')]).toMatchObject([{ at: START }]);
});
