// What visitors get while backends restart, fail or freeze, and afterwards. Ejections, timeouts and the interval of probes
// last an hour here, so that nothing passes by waiting for them.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import { CONFIG_MS } from '../../../core/control-plane/directory/snapshot-age.ts';
import { type RunningOrigin, startOrigin } from '../../../origin-mock/start-origin.ts';
import { reservePort } from '../../../tools/bench/harness/reserve-port.ts';
import { openRaw } from '../../support/clients/raw-http.ts';
import { type EdgeRequest, requestEdge } from '../../support/clients/request-edge.ts';
import { closedUrl } from '../../support/origins/closed-url.ts';
import { defaultWorld, type Product, startProduct } from '../../support/product/product.ts';
import { onlyIf } from '../../support/runner/only-if.ts';
import { outlast, waitUntil } from '../../support/wait-until.ts';

type Pool = NonNullable<ConfigDocument['pools']>[string];
type Route = NonNullable<ConfigDocument['routes']>[number];

const HOUR_MS = 3_600_000;
const outlier = { baseEjectionMs: HOUR_MS, maxEjectionMs: HOUR_MS };
const health = { path: '/up', intervalMs: HOUR_MS, timeoutMs: 60_000 };
const PATIENT = { outlier, timeouts: { totalMs: HOUR_MS }, retry: { waitMs: HOUR_MS } };
const PAGES = ['news', 'about', 'cart', 'search', 'account', 'help', 'shop'];
const POST = { method: 'POST', body: 'item=1' };
const closed = await closedUrl();
const dead = (count: number) => Array.from({ length: count }, (_, n) => ({ id: `dead${n}`, url: closed }));

let product: Product;
let running: RunningOrigin[] = [];
let sites = 0;
let visits = 0;

beforeAll(async () => {
  const config = { shards: { count: 1, replicas: 1 } } as const;
  product = await startProduct({ config, env: { ROUNDEL_AFFINITY_SECRET: 's'.repeat(40) } });
});
afterEach(async () => {
  await Promise.all(running.map(stop));
  sites++;
});
afterAll(() => product?.stop());

/** An application whose pages are its name. With another's port, it is that one after a restart. */
async function app({ name, port }: { name: string; port?: number }): Promise<RunningOrigin> {
  const origin = await startOrigin({
    name,
    port: port ?? (await reservePort()),
    scripts: [{ on: '/p/*', answer: `200\n\n${name}` }],
  });
  running.push(origin);
  return origin;
}
const apps = () => Promise.all([app({ name: 'a' }), app({ name: 'b' }), app({ name: 'sorry' })]);

function stop(origin: RunningOrigin) {
  running = running.filter((other) => other !== origin);
  return origin.stop();
}

function answer(origin: RunningOrigin, status: number, on = '* /p/*', headers = ''): void {
  origin.reset();
  origin.script({ on, answer: `${status}${headers}\n\n${origin.name}` });
}

/** Only the path of the probes still works. */
function breakPages(origin: RunningOrigin, status: number): void {
  answer(origin, status);
  origin.script({ on: '/', answer: `${status}` });
}

const backends = (...origins: RunningOrigin[]) => origins.map(({ name, url }) => ({ id: name, url }));
/** Each test has pools of its own, because what is known of a pool outlives a version. */
const web = () => `web${sites}`;
const second = () => `second${sites}`;

async function serve(pool: Pool, secondPool: Pool = {}, route: Partial<Route> = {}): Promise<void> {
  const pools = { [web()]: { ...PATIENT, ...pool }, [second()]: { ...PATIENT, ...secondPool } };
  await product.configure({ pools, routes: [{ id: web(), pool: web(), ...route }] });
  for (const [name, { health: isProbed }] of Object.entries(pools))
    if (isProbed)
      await waitUntil(async () => Object.values(await stateOf(name)).every(({ epoch }) => epoch > 0));
}

const stateOf = async (pool = web()) => (await product.api.health()).pools[pool]?.backends ?? {};
const ejected = async (pool = web()) =>
  Object.entries(await stateOf(pool)).flatMap(([id, { ejectedUntil }]) => (ejectedUntil === null ? [] : id));

function request({ headers, ...more }: EdgeRequest = {}) {
  const path = `/p/${PAGES[++visits % PAGES.length]}?token=1`;
  return requestEdge(product.url, 'site.test', {
    path,
    ...more,
    headers: { 'user-agent': `v${visits}`, ...headers },
  });
}

/** Who has served a new visitor, or else the status. */
async function visit(options?: EdgeRequest): Promise<string | number> {
  const { status, body } = await request(options);
  return status === 200 ? body.toString() : status;
}

async function inTurn(count: number, options?: EdgeRequest) {
  const results = [];
  for (let i = 0; i < count; i++) results.push(await visit(options));
  return results;
}
const atOnce = (count: number, options?: EdgeRequest) =>
  Promise.all(Array.from({ length: count }, () => visit(options)));
const untilServedBy = (name: string, options?: EdgeRequest) =>
  waitUntil(async () => (await visit(options)) === name);
const received = (origin: RunningOrigin, on = '* /p/*') => origin.ledger.entries({ on }).length;

const untilRefused = (pool = web()) =>
  waitUntil(async () =>
    (await product.api.events({})).events.some(
      ({ type, subject }) => type === 'origin-unreachable' && subject.startsWith(`${pool}/`),
    ),
  );

describe('a request that has reached nobody', () => {
  it.each([{}, POST])('goes to every other backend, and then to the fallback pool: %j', async (options) => {
    const [a, , sorry] = await apps();
    const retry = { waitMs: 0 };
    await serve({ backends: [...dead(4), { id: 'a', url: a.url, priority: 1 }], retry });
    expect(await visit(options)).toBe('a');
    sites++;
    await serve({ backends: dead(4), retry, fallbackPool: second() }, { backends: backends(sorry) });
    expect(await visit(options)).toBe('sorry');
  });

  it.each<[string, Pool]>([
    ['without probes', {}],
    ['with probes', { health }],
    ['with probes and no panic mode', { health, panic: { threshold: 0 } }],
    ['with hedging and passHost', { hedge: { enabled: true, afterMs: 60_000 }, passHost: true }],
  ])('waits for a restart, and arrives once: %s', async (_, more) => {
    const [a, b] = await apps();
    await serve({ backends: backends(a, b), ...more });
    await inTurn(2);
    await Promise.all([stop(a), stop(b)]);
    const waiting = Promise.all([atOnce(5), atOnce(5, POST), visit({ ...POST, body: 'x'.repeat(200_000) })]);
    await untilRefused();
    const back = await app(b);
    expect(new Set((await waiting).flat())).toEqual(new Set('b'));
    expect(received(back, 'POST /p/*')).toBe(6);
  });

  it.each<[string, Pool, number]>([
    ['a fallback pool', {}, 0],
    ['probes', { health }, 0],
    ['a circuit breaker', { circuitBreaker: { enabled: true, minRequests: 1, openMs: HOUR_MS } }, 0],
    ['maxInFlight', {}, 1],
    ['a short queue', { queue: { max: 1, timeoutMs: 10 } }, 1],
  ])('waits for a restart despite %s', async (_, more, maxInFlight) => {
    const [a, , sorry] = await apps();
    await serve(
      { backends: [{ id: 'a', url: a.url, maxInFlight }], fallbackPool: second(), ...more },
      { backends: backends(sorry) },
    );
    await visit();
    await stop(a);
    const first = visit();
    await untilRefused();
    const crowd = atOnce(5, POST);
    const back = await app(a);
    expect((await Promise.all([first, crowd, atOnce(5)])).flat()).toEqual(Array(11).fill('a'));
    expect(received(back, 'POST /p/*')).toBe(5);
  });

  it('goes to the fallback pool at once if scheduled probes have found its own down', async () => {
    const [a, , sorry] = await apps();
    await serve(
      {
        backends: backends(a),
        fallbackPool: second(),
        health: { ...health, intervalMs: 1_000, timeoutMs: 1_000 },
      },
      { backends: backends(sorry) },
    );
    await visit();
    await stop(a);
    await waitUntil(async () => (await product.api.explain({ url: 'http://site.test/' })).chosen === 'sorry');
    expect(await visit(POST)).toBe('sorry');
  });

  it('goes to the fallback pool during a restart if no more requests can wait', async () => {
    const [a, , sorry] = await apps();
    await serve(
      { backends: backends(a), fallbackPool: second(), retry: { ...PATIENT.retry, bodyBytesMax: 2 ** 20 } },
      { backends: backends(sorry) },
    );
    await visit();
    await stop(a);
    const all = Array.from({ length: 28 }, () => visit({ method: 'PUT', body: 'x'.repeat(2 ** 20) }));
    await Promise.race(all);
    await app(a);
    expect(new Set(await Promise.all(all))).toEqual(new Set(['a', 'sorry']));
  });

  it.each([
    [{}, 'b'],
    [{ response: { exposeBackend: true } }, 'a'],
  ])('follows a change of the pool only if the routes stay the same: %j', async (route, name) => {
    const [a, b] = await apps();
    await serve({ backends: backends(a) });
    await stop(a);
    const waiting = visit(POST);
    await untilRefused();
    await serve({ backends: backends(b) }, {}, route);
    await untilServedBy('b');
    await outlast(500);
    await app(a);
    expect(await waiting).toBe(name);
  });

  it('returns from a dead fallback pool to its own', async () => {
    const [a] = await apps();
    await serve({ backends: backends(a), fallbackPool: second() }, { backends: dead(1) });
    await stop(a);
    const waiting = atOnce(3, POST);
    await untilRefused(second());
    await app(a);
    expect(await waiting).toEqual([...'aaa']);
  });

  it.each<Pool>([
    { retry: { waitMs: HOUR_MS, attemptsMax: 1 } },
    { retry: { waitMs: HOUR_MS, on: [] } },
    { retry: { waitMs: 0 } },
    { retry: { waitMs: 300 } },
    { timeouts: { totalMs: 1_000 } },
    { backends: [{ id: 'off', url: closed, state: 'disabled' }] },
  ])('fails in time with %j', async (more) => {
    await serve({ backends: dead(2), ...more });
    for (const options of [{}, POST]) expect(await visit(options)).toBeGreaterThanOrEqual(502);
  });

  it('opens a circuit once the outage has outlasted a restart', async () => {
    const circuitBreaker = { enabled: true, minRequests: 1, openMs: HOUR_MS };
    await serve({ backends: dead(1), retry: { waitMs: 300 }, circuitBreaker });
    expect(await visit()).toBe(502);
    await waitUntil(async () => (await visit()) === 503);
    expect((await stateOf()).dead0?.availability?.state).toBe('circuit-open');
  });

  it('waits only while its body fits into memory', async () => {
    const [a] = await apps();
    await serve({ backends: backends(a), retry: { waitMs: HOUR_MS, bodyBytesMax: 1_000_000 } });
    await stop(a);
    const results: (string | number)[] = [];
    const upload = { ...POST, body: Buffer.alloc(1_000_000) };
    const all = Array.from({ length: 28 }, async () => results.push(await visit(upload)));
    await waitUntil(() => results.length >= 3);
    await app(a);
    await Promise.all(all);
    expect(results).toEqual([502, 502, 502, ...Array(25).fill('a')]);
  });

  it('is not timed out for the upload that nobody reads meanwhile', async () => {
    const [a] = await apps();
    await serve({ backends: backends(a), timeouts: { totalMs: HOUR_MS, idleMs: 3_000 } });
    await stop(a);
    const waiting = visit({ ...POST, body: ['in ', 'chunks'] });
    await untilRefused();
    await outlast(3_000);
    const back = await app(a);
    expect([await waiting, back.ledger.entries({ on: 'POST *' }).map(({ body }) => body)]).toEqual([
      'a',
      ['in chunks'],
    ]);
  });

  it.each<[string, Pool, () => Promise<unknown>]>([
    ['a response', {}, () => untilServedBy('a')],
    [
      'passed probes',
      { health },
      async () => {
        await waitUntil(async () => (await stateOf()).a?.state === 'healthy');
        await outlast(CONFIG_MS);
      },
    ],
  ])('stops waiting once the outage is long, until %s', async (_, more, untilBack) => {
    const [a] = await apps();
    await serve({ backends: backends(a), retry: { waitMs: 2_000 }, ...more });
    await stop(a);
    const hasWaited = async () => {
      const startedAt = performance.now();
      expect(await visit()).toBe(502);
      return performance.now() - startedAt > 1_900;
    };
    expect(await hasWaited()).toBe(true);
    await waitUntil(async () => !(await hasWaited()));
    const back = await app(a);
    await untilBack();
    await stop(back);
    expect(await hasWaited()).toBe(true);
  });

  it('gets a stale copy instead of waiting', async () => {
    const [a] = await apps();
    answer(a, 200, '/p/*', '\nCache-Control: max-age=1, stale-if-error=3600');
    await serve({ backends: backends(a) }, {}, { cache: { enabled: true } });
    const page = { path: '/p/stale' };
    await waitUntil(async () => /\bhit\b/.test(String((await request(page)).headers['cache-status'])));
    await stop(a);
    await waitUntil(async () => /stale-if-error/.test(String((await request(page)).headers['cache-status'])));
  });

  it(
    'is not sent once its client has left',
    onlyIf(defaultWorld === 'plain', 'the emulator hides a reset'),
    async () => {
      const [a] = await apps();
      await serve({ backends: backends(a) });
      await stop(a);
      const client = await openRaw(product.url);
      client.send('GET /p/left HTTP/1.1\r\nHost: site.test\r\n\r\n');
      await untilRefused();
      client.reset();
      const stays = visit({ path: '/p/stays' });
      await stateOf();
      const back = await app(a);
      await stays;
      await outlast(500);
      expect(back.ledger.requestLines({ on: '/p/*' })).toEqual(['GET /p/stays']);
    },
  );
});

it.each([false, true])(
  'lets a request crash only `attemptsMax` backends, with passHost %s',
  async (passHost) => {
    const all = await apps();
    await serve({ backends: backends(...all), passHost, strategy: { type: 'first-available' } });
    await visit();
    for (const origin of all) origin.hold({ on: '/fatal' });
    const pending = visit({ path: '/fatal' });
    for (const origin of all.slice(0, 2)) {
      await waitUntil(() => received(origin, '/fatal') === 1);
      await stop(origin);
    }
    expect([await pending, received(all[2], '/fatal')]).toEqual([502, 0]);
  },
);

describe.each<[string, Pool]>([
  ['with probes', { health }],
  ['without probes', {}],
])('a pool %s whose fallback serves', (_, more) => {
  it.each([500, 503])(
    'is retested after status %i, at no cost to visitors, until it is back',
    async (status) => {
      const [a, b, sorry] = await apps();
      await serve(
        { backends: backends(a, b), fallbackPool: second(), ...more },
        { backends: backends(sorry) },
      );
      await visit({ path: '/' });
      for (const origin of [a, b]) breakPages(origin, status);
      await untilServedBy('sorry', { headers: { cookie: 'session=1', authorization: 'Basic eDp5' } });
      const [pages, retests] = [received(a), received(a, '/')];
      const results = new Set();
      await waitUntil(async () => results.add(await visit()) && received(a, '/') > retests + 1);
      expect([results, received(a)]).toEqual([new Set(['sorry']), pages]);
      const hasCredentials = (on: string) =>
        a.ledger.entries({ on }).some(({ target, fields }) => /session|Basic|token/.test(target + fields));
      expect(['/p/*', '/'].map(hasCredentials)).toEqual([true, false]);
      for (const origin of [a, b]) {
        answer(origin, 200);
        await untilServedBy(origin.name);
      }
    },
  );

  it.each([500, 502])('keeps its visitors while only a folder answers %i', async (status) => {
    const [a, b, sorry] = await apps();
    await serve({ backends: backends(a, b), fallbackPool: second(), ...more }, { backends: backends(sorry) });
    for (const origin of [a, b]) answer(origin, status);
    const results = new Set();
    await waitUntil(async () => results.add(await visit()) && received(a, '/') > 1 && received(b, '/') > 1);
    expect([results, await ejected()]).toEqual([new Set([status]), []]);
  });

  it("is retested with a page that several clients have got, but never with one visitor's link", async () => {
    const [a, , sorry] = await apps();
    await serve({ backends: backends(a), fallbackPool: second(), ...more }, { backends: backends(sorry) });
    await inTurn(3, { path: '/p/common' });
    await inTurn(3, { path: '/p/own', headers: { 'user-agent': 'owner' } });
    await inTurn(3, { path: '/p/login?token=1' });
    breakPages(a, 503);
    await untilServedBy('sorry');
    a.ledger.clear();
    await waitUntil(async () => (await visit()) && received(a) > 1);
    expect(new Set(a.ledger.requestLines({ on: '/p/*' }))).toEqual(new Set(['GET /p/common']));
  });

  it('takes the visitors of an API without a home page whose endpoints all fail', async () => {
    const [a, , sorry] = await apps();
    await serve({ backends: backends(a), fallbackPool: second(), ...more }, { backends: backends(sorry) });
    await inTurn(3, { path: '/p/common' });
    answer(a, 503);
    a.script({ on: '/', answer: '404' });
    await untilServedBy('sorry');
    const [retests, results] = [received(a, '/p/common'), new Set()];
    await waitUntil(async () => results.add(await visit()) && received(a, '/p/common') > retests + 1);
    expect(results).toEqual(new Set(['sorry']));
  });

  it('keeps serving reads while only writes get 500', async () => {
    const [a, , sorry] = await apps();
    await serve({ backends: backends(a), fallbackPool: second(), ...more }, { backends: backends(sorry) });
    answer(a, 500, 'POST /p/*');
    await waitUntil(async () => (await visit(POST)) === 500 && received(a, '/') > 0);
    expect(await visit()).toContain('origin a');
    breakPages(a, 500);
    await untilServedBy('sorry');
  });

  it('is back after a restart, though the maintenance page is a hit', async () => {
    const [a, b, sorry] = await apps();
    answer(sorry, 200, '/p/*', '\nCache-Control: max-age=3600');
    const pool = { backends: backends(a, b), fallbackPool: second(), retry: { waitMs: 300 }, ...more };
    await serve(pool, { backends: backends(sorry) }, { cache: { enabled: true } });
    await Promise.all([stop(a), stop(b)]);
    const page = { path: '/p/home' };
    await waitUntil(async () => /\bhit\b/.test(String((await request(page)).headers['cache-status'])));
    await app(b);
    await untilServedBy('b', page);
  });
});

describe('an ejection ends', () => {
  async function withEjectedBackend() {
    const [a, b, c] = await apps();
    await serve({ backends: backends(a, b) });
    answer(a, 503);
    await waitUntil(async () => (await visit()) && (await ejected()).includes('a'));
    answer(a, 200);
    expect(await inTurn(4)).toEqual([...'bbbb']);
    return { a, b, c };
  }

  it('when the last other backend fails too', async () => {
    answer((await withEjectedBackend()).b, 500);
    await untilServedBy('a');
  });

  it('with a new URL', async () => {
    const { b, c } = await withEjectedBackend();
    await serve({ backends: [{ id: 'a', url: c.url }, ...backends(b)] });
    expect(await inTurn(2)).toContain(c.name);
  });

  it('in an auth pool whose other backend stops', async () => {
    const [x, y, site] = await apps();
    const forwardAuth = { pool: second(), path: '/verify' };
    await serve({ backends: backends(site) }, { backends: backends(x, y), health }, { forwardAuth });
    answer(x, 503, '/verify');
    await inTurn(30);
    expect(await ejected(second())).toEqual([x.name]);
    answer(x, 200, '/verify');
    await stop(y);
    expect(new Set(await atOnce(5))).toEqual(new Set([site.name]));
  });
});

describe('beside an alternative', () => {
  it('a primary that answers 500 gives way to its standby', async () => {
    const [a, b] = await apps();
    await serve({ backends: [...backends(a), { id: 'b', url: b.url, priority: 1 }], health });
    await visit({ path: '/' });
    breakPages(a, 500);
    expect(await inTurn(8)).toEqual(Array(8).fill(500));
    await waitUntil(async () => (await ejected()).includes('a'));
    expect(await inTurn(3)).toEqual([...'bbb']);
  });

  it.each<[string, Pool]>([
    ['session', { affinity: { type: 'cookie' } }],
    ['hash key', { strategy: { type: 'consistent-hash', key: ['header:X-Tenant'] } }],
  ])('the failures of one %s eject nothing, and those of five do', async (_, more) => {
    const [a, b] = await apps();
    await serve({ backends: backends(a, b), health, ...more });
    const users: EdgeRequest[] = [];
    for (let n = 0; users.length < 5; n++) {
      const headers = { 'user-agent': `user${n}`, 'x-tenant': `t${n}` };
      const response = await request({ headers });
      const cookie = response.headers['set-cookie']?.[0]?.split(';')[0] ?? '';
      if (response.body.toString() === 'a') users.push({ headers: { ...headers, cookie } });
    }
    answer(a, 503);
    await inTurn(12, users[0]);
    expect([received(a), await ejected()]).toEqual([12, []]);
    await waitUntil(async () => {
      for (const user of users) await visit(user);
      return (await ejected()).includes('a');
    });
  });

  it('a backend that answers 404 is probed, and leaves only if its probe gets that too', async () => {
    const [a, b] = await apps();
    const lenient = { ...health, expect: { status: ['200-499'] }, detectMissing: true };
    await serve({ backends: backends(a, b), health: lenient });
    answer(a, 404);
    await waitUntil(async () => (await visit()) && received(a, '/up') > 1);
    expect(await inTurn(2)).toContain(404);
    answer(a, 404, '*');
    await waitUntil(async () => !(await inTurn(2)).includes(404));
    expect((await stateOf()).a?.reason).toMatch(/^status 404/);
  });

  it('missing files are looked for beyond the default budget, but within a given one', async () => {
    const [a, b] = await apps();
    answer(a, 404);
    const pool = {
      backends: backends(a, b),
      strategy: { type: 'first-available' as const },
      retry: { statuses: [404] },
    };
    const found = async () => (await atOnce(20)).filter((result) => result === 'b').length;
    await serve(pool);
    expect(await found()).toBe(20);
    await serve({ ...pool, retryBudget: { ratio: 0, windowMs: HOUR_MS } });
    expect(await found()).toBe(3);
  });
});

describe('backends that accept connections and drop their requests', () => {
  async function dropping(count: number) {
    const methods: unknown[] = [];
    const server = createServer(({ url, method, socket }) => {
      if (url?.includes('token')) methods.push(method);
      socket.destroy();
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => server.close().closeAllConnections());
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    return { methods, broken: dead(count).map(({ id }) => ({ id, url })) };
  }
  const settings: Pool = {
    strategy: { type: 'first-available' },
    retry: { attemptsMax: 3 },
    retryBudget: { windowMs: HOUR_MS },
  };

  it.each([1, 2])('fail no page beside a healthy one: %i', async (count) => {
    const { broken, methods } = await dropping(count);
    await serve({ ...settings, backends: [...broken, ...backends(await app({ name: 'a' }))] });
    expect(await inTurn(8)).toEqual(Array(8).fill('a'));
    expect(methods.length).toBeGreaterThan(3);
  });

  it('do not get a POST repeated', async () => {
    const [{ broken, methods }, a] = await Promise.all([dropping(1), app({ name: 'a' })]);
    await serve({ ...settings, backends: [...broken, ...backends(a)] });
    expect(await inTurn(3, POST)).toEqual([502, 502, 502]);
    expect([methods.length, received(a)]).toEqual([3, 0]);
  });

  it('are retried only within the budget if all do', async () => {
    const { broken, methods } = await dropping(2);
    await serve({ ...settings, backends: broken, outlier: { consecutiveLocalErrors: 100 } });
    await inTurn(8);
    expect(methods).toHaveLength(8 + 3);
  });
});

describe('a silent backend', () => {
  /** Sends requests until "b" has had six in a row, which round robin alone never does. Returns them all. */
  async function untilSkipped(a: RunningOrigin, b: RunningOrigin) {
    const pending: Promise<string | number>[] = [];
    let inARow = 0;
    await waitUntil(async () => {
      const [atA, atB] = [received(a), received(b)];
      pending.push(visit());
      await waitUntil(() => received(a) + received(b) > atA + atB);
      inARow = received(b) > atB ? inARow + 1 : 0;
      return inARow >= 6;
    });
    return pending;
  }

  it.each<Pool>([{}, { health }])(
    'is skipped until its next response, and keeps what it has got: %j',
    async (more) => {
      const [a, b] = await apps();
      await serve({ backends: backends(a, b), ...more });
      const thaw = a.hold();
      const pending = await untilSkipped(a, b);
      expect(await ejected()).toEqual([]);
      thaw();
      expect(await Promise.all(pending)).toHaveLength(received(a) + received(b));
      expect(await inTurn(2)).toContain('a');
    },
  );

  it('is used again when it passes a probe, while its long polls go on', async () => {
    const [a, b] = await apps();
    await serve({ backends: backends(a, b), health });
    a.ledger.clear();
    const [endPolls, passProbe] = [a.hold({ on: '/p/*' }), a.hold({ on: '/up' })];
    const pending = await untilSkipped(a, b);
    await waitUntil(() => pending.push(visit()) && received(a, '/up') > 0);
    passProbe();
    await waitUntil(async () => (await visit({ path: '/other' })) && received(a, '/other') > 0);
    endPolls();
    await Promise.all(pending);
  });

  it('keeps its sticky sessions while new visitors skip it', async () => {
    const [a, b] = await apps();
    await serve({ backends: backends(a, b), affinity: { type: 'cookie' } });
    const ofA = [await request(), await request()].find(({ body }) => body.toString() === 'a');
    const cookie = ofA?.headers['set-cookie']?.[0]?.split(';')[0] ?? '';
    const thaw = a.hold();
    const pending = await untilSkipped(a, b);
    const pinned = visit({ path: '/p/pinned', headers: { cookie } });
    await waitUntil(() => received(a, '/p/pinned') + received(b, '/p/pinned') > 0);
    thaw();
    await Promise.all(pending);
    expect(await pinned).toBe('a');
  });

  it('loses new requests to the fallback pool after `fall` probes, but none that it may be working on', async () => {
    const [a, , sorry] = await apps();
    const impatient = { ...health, timeoutMs: 3_000, intervalMs: 3_000, fall: 2 };
    await serve(
      { backends: backends(a), health: impatient, fallbackPool: second() },
      { backends: backends(sorry) },
    );
    const thaw = a.hold();
    const pending = atOnce(3);
    await waitUntil(async () => (await stateOf()).a?.state === 'unhealthy');
    await outlast(CONFIG_MS);
    expect(await visit()).toBe('sorry');
    thaw();
    expect([await pending, received(sorry)]).toEqual([[...'aaa'], 1]);
  });
});
