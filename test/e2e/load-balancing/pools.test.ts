// How a pool is chosen, and how clients stay with a backend. The ledgers of the origins show which backend got each
// request.

import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import type { Explained } from '../../../core/control-plane/api/explain.ts';
import type { RunningOrigin } from '../../../origin-mock/start-origin.ts';
import { type EdgeRequest, requestEdge } from '../../support/clients/request-edge.ts';
import { closedUrl } from '../../support/origins/closed-url.ts';
import { PEERS_ENTRY } from '../../support/product/bundles.ts';
import { fromClient, type Product, startProduct } from '../../support/product/product.ts';
import { LONG_TIMEOUTS, waitUntil } from '../../support/wait-until.ts';

const closed = await closedUrl();
let product: Product;

beforeAll(async () => {
  product = await startProduct({
    entry: PEERS_ENTRY,
    mocks: 4,
    edges: 2,
    config: configFor,
    env: { ROUNDEL_AFFINITY_SECRET: 'of-the-test' },
  });
});
afterAll(() => product?.stop());
beforeEach(() => {
  for (const origin of product.origins) origin.reset();
});

const NAMES = ['a', 'b', 'c', 'd'] as const;
type Name = (typeof NAMES)[number];

function configFor(origins: readonly RunningOrigin[]): ConfigDocument {
  const backend = (name: Name) => ({ id: name, url: origins[NAMES.indexOf(name)]?.url ?? '' });
  const keyed = { strategy: { key: ['header:X-User'] } };
  const health = {
    path: '/health',
    intervalMs: 1_000,
    timeoutMs: 1_000,
    rise: 1,
    // One probe that a busy machine delays must not count.
    fall: 5,
    fastIntervalMs: 50,
  };
  const pinning = (onUnavailable: 'temporary' | 'sticky' | 'none') => ({
    backends: [backend('a'), backend('b')],
    affinity: { type: 'cookie' as const, name: 'sid', onUnavailable },
    retry: { attemptsMax: 1 },
  });
  return {
    pools: {
      stable: { backends: [backend('a')], ...keyed },
      canary: { backends: [backend('b')], ...keyed },
      frail: { backends: [backend('a')], health, fallbackPool: 'middle' },
      middle: { backends: [{ ...backend('b'), state: 'disabled' }], fallbackPool: 'spare' },
      spare: { backends: [backend('c')] },
      echo: { backends: [backend('d')], timeouts: { attemptMs: 2_000 } },
      patient: { backends: [backend('d')], timeouts: LONG_TIMEOUTS },
      sticky: pinning('sticky'),
      temporary: pinning('temporary'),
      lone: pinning('none'),
      gone: { backends: [{ id: 'nobody', url: closed }] },
      unprobed: { backends: [{ id: 'nobody', url: closed }], fallbackPool: 'spare' },
      probed: {
        backends: [backend('a'), backend('b')],
        health: { path: '/health', intervalMs: 60_000, timeoutMs: 60_000 },
        fallbackPool: 'spare',
      },
      failing: { backends: [backend('a'), backend('b')], fallbackPool: 'spare' },
    },
    routes: [
      {
        id: 'split',
        match: { hosts: ['split.test'] },
        pool: 'stable',
        split: [{ pool: 'canary', weight: 20 }],
      },
      { id: 'unprobed', match: { hosts: ['unprobed.test'] }, pool: 'unprobed' },
      { id: 'probed', match: { hosts: ['probed.test'] }, pool: 'probed' },
      { id: 'failing', match: { hosts: ['failing.test'] }, pool: 'failing' },
      { id: 'frail', match: { hosts: ['frail.test'] }, pool: 'frail' },
      { id: 'mirrored', match: { hosts: ['mirrored.test'] }, pool: 'spare', mirror: { pool: 'echo' } },
      {
        id: 'all-mirrored',
        match: { hosts: ['all-mirrored.test'] },
        pool: 'spare',
        mirror: { pool: 'echo', unsafeMethods: true },
        cache: { enabled: true },
      },
      {
        id: 'half-mirrored',
        match: { hosts: ['half-mirrored.test'] },
        pool: 'spare',
        mirror: { pool: 'echo', ratio: 0.5 },
      },
      ...(['sticky', 'temporary', 'lone'] as const).map((name) => ({
        id: name,
        match: { hosts: [`${name}.test`] },
        pool: name,
        cache: { enabled: name === 'temporary' },
        response: { exposeBackend: true },
      })),
      { id: 'patient', match: { hosts: ['patient.test'] }, pool: 'spare', mirror: { pool: 'patient' } },
      { id: 'lost', match: { hosts: ['lost.test'] }, pool: 'spare', mirror: { pool: 'gone' } },
    ],
    shards: { count: 1, replicas: 1 },
  };
}

const send = (host: string, what?: EdgeRequest, edge = 0) =>
  requestEdge(product.urls[edge] ?? '', host, what);

function origin(name: Name): RunningOrigin {
  const found = product.origins[NAMES.indexOf(name)];
  if (!found) throw new Error(`There is no origin ${name}`);
  return found;
}

/** How many requests each origin got, without probes and retests. */
const requestCounts = () =>
  NAMES.map(
    (name) =>
      origin(name)
        .ledger.entries()
        .filter(({ fields }) => !/roundel-(health|retest)/.test(String(fields))).length,
  );

async function explain(host: string, headers: Record<string, string> = {}): Promise<Explained> {
  const json = { url: `http://${host}/`, headers, clientIp: '192.0.2.1' };
  return (await product.admin('/v1/explain', { method: 'POST', json })).json() as Promise<Explained>;
}

interface LoggedEvent {
  readonly type: string;
  readonly subject: string;
  readonly detail: Record<string, unknown>;
}

/** The newest event of this type and subject that has these details, once there is one. */
const eventOf = (type: string, subject: string, detail: Record<string, unknown> = {}): Promise<LoggedEvent> =>
  waitUntil(
    async () => {
      const { events } = (await (await product.admin('/v1/events')).json()) as { events: LoggedEvent[] };
      const isMeant = (event: LoggedEvent) =>
        event.type === type &&
        event.subject === subject &&
        Object.entries(detail).every(([name, value]) => event.detail[name] === value);
      return events.find(isMeant);
    },
    { what: `an event "${type}" about ${subject}` },
  );

describe('a split between pools', () => {
  it('gives each pool its share of the keys, the same keys at every edge, and explains it', async () => {
    const users = Array.from({ length: 150 }, (_, i) => `user-${i}`);
    const poolsOf = async (edge: number) => {
      const [, before = 0] = requestCounts();
      const canary: string[] = [];
      for (const user of users) {
        const [, already] = requestCounts();
        await send('split.test', { headers: { 'X-User': user } }, edge);
        if (requestCounts()[1] !== already) canary.push(user);
      }
      expect(canary).toHaveLength((requestCounts()[1] ?? 0) - before);
      return canary;
    };
    const canary = await poolsOf(0);
    // 20 % of 150: five deviations of √(150 · 0.2 · 0.8) = 4.9.
    expect(Math.abs(canary.length - 30)).toBeLessThan(25);
    expect(await poolsOf(1)).toEqual(canary);
    for (const user of users.slice(0, 10)) {
      const { pool, poolPath } = await explain('split.test', { 'X-User': user });
      expect(pool).toBe(canary.includes(user) ? 'canary' : 'stable');
      expect(poolPath).toEqual([{ pool, reason: 'split' }]);
    }
  });

  it('prevents the removal of its pools', async () => {
    const removed = await product.admin('/v1/pools/canary', { method: 'DELETE' });
    expect(removed.status).toBe(422);
    expect(((await removed.json()) as { errors: { path: string }[] }).errors.map(({ path }) => path)).toEqual(
      ['routes[0].split[0].pool'],
    );
  });
});

describe('a fallback pool', () => {
  it('does not take over because of a few broken URLs, but does if all fail while probes pass', async () => {
    for (const name of ['a', 'b'] as const) origin(name).script({ on: '/broken/*', answer: '503' });
    for (let i = 0; i < 30; i++) await send('probed.test', { path: `/broken/v${i % 3}?n=${i}` });
    expect(requestCounts()).toEqual([15, 15, 0, 0]);
    for (const name of ['a', 'b'] as const) origin(name).script({ on: '/', answer: '503' });
    // One client alone ejects no backend whose probes pass.
    let i = 3;
    await waitUntil(async () => {
      await send('probed.test', { path: `/broken/v${i}`, headers: fromClient(`192.0.2.${i++ % 200}`) });
      return requestCounts()[2] === 1;
    });
  });

  it('takes over from pools without a healthy backend, causes an event, and hands back', async () => {
    await send('frail.test');
    expect(requestCounts()).toEqual([1, 0, 0, 0]);
    origin('a').script({ on: '/health', answer: '503' });
    await waitUntil(async () => (await explain('frail.test')).pool === 'spare');
    for (const one of product.origins) one.ledger.clear();
    for (let i = 0; i < 5; i++) expect((await send('frail.test')).status).toBe(200);
    expect(requestCounts()).toEqual([0, 0, 5, 0]);
    expect((await explain('frail.test')).poolPath).toEqual([
      { pool: 'frail', reason: 'route' },
      { pool: 'middle', reason: 'fallback' },
      { pool: 'spare', reason: 'fallback' },
    ]);
    const { detail } = await eventOf('pool-fell-back', 'frail', { to: 'spare', route: 'frail' });
    expect(detail.path).toEqual(['frail', 'middle', 'spare']);

    origin('a').reset();
    await waitUntil(async () => (await explain('frail.test')).pool === 'frail');
    await send('frail.test');
    expect(requestCounts()).toEqual([1, 0, 5, 0]);
  });
});

describe('the fallback of a pool without health checks', () => {
  it('responds from the first request on if no backend of that pool can be reached', async () => {
    for (let i = 0; i < 8; i++) expect((await send('unprobed.test')).status).toBe(200);
    expect(requestCounts()).toEqual([0, 0, 8, 0]);
    await eventOf('pool-fell-back', 'unprobed', { to: 'spare', route: 'unprobed' });
  });

  it('takes over once all backends of that pool fail', async () => {
    expect((await send('failing.test', { path: '/' })).status).toBe(200);
    for (const name of ['a', 'b'] as const) origin(name).script({ on: '*', answer: '503' });
    await waitUntil(async () => (await send('failing.test')).status === 200);
    for (const one of product.origins) one.ledger.clear();
    for (let i = 0; i < 5; i++) expect((await send('failing.test', { method: 'POST' })).status).toBe(200);
    expect(requestCounts()).toEqual([0, 0, 5, 0]);
  });
});

describe('a mirror pool', () => {
  const arrived = (count: number) =>
    waitUntil(() => origin('d').ledger.entries().length >= count, { what: `${count} copies` });
  const mark = ['Roundel-Mirror', 'X-Mark'];

  it('gets a marked copy of the request, and the client gets the response of its own pool', async () => {
    origin('d').script({ answer: '500\n\nnot for you' });
    const headers = { 'X-Mark': 'm', 'Roundel-Mirror': 'claimed' };
    const { status, body } = await send('mirrored.test', { path: '/x?y=1', headers });
    expect([status, body.toString()]).toEqual([200, expect.stringContaining('origin c')]);
    await arrived(1);
    expect(origin('d').ledger.wire({ fields: mark })).toEqual(['GET /x?y=1\nX-Mark: m\nroundel-mirror: 1']);
    expect(origin('c').ledger.wire({ fields: mark })).toEqual(['GET /x?y=1\nX-Mark: m']);
  });

  it('neither delays nor fails requests if it is slow or dead', async () => {
    origin('d').hold();
    for (const host of ['patient.test', 'lost.test']) {
      for (let i = 0; i < 10; i++) expect((await send(host)).status).toBe(200);
    }
    expect(requestCounts()[2]).toBe(20);
    await waitUntil(() => requestCounts()[3] === 10);
    expect(
      origin('d')
        .ledger.entries()
        .map(({ outcome }) => outcome),
    ).toEqual(Array(10).fill('pending'));
  });

  it('gets no requests with unsafe methods unless the route allows it', async () => {
    const body = 'x'.repeat(1_000);
    expect((await send('mirrored.test', { method: 'POST', body })).status).toBe(200);
    expect((await send('all-mirrored.test', { method: 'POST', path: '/all', body })).status).toBe(200);
    await arrived(1);
    const bodies = (name: Name) =>
      origin(name)
        .ledger.entries()
        .map(({ method, target, bodyBytes, fields }) => ({
          what: `${method} ${target}`,
          bodyBytes,
          length: fields.find(([field]) => field.toLowerCase() === 'content-length')?.[1],
        }));
    await waitUntil(() => bodies('d').every(({ bodyBytes }) => bodyBytes === 1_000));
    expect(bodies('d')).toEqual([{ what: 'POST /all', bodyBytes: 1_000, length: '1000' }]);
    expect(bodies('c')).toEqual([
      { what: 'POST /', bodyBytes: 1_000, length: '1000' },
      { what: 'POST /all', bodyBytes: 1_000, length: '1000' },
    ]);
  });

  it('gets no requests with long bodies, and an event reports it', async () => {
    const body = 'x'.repeat(65_537);
    expect((await send('all-mirrored.test', { method: 'POST', path: '/long', body })).status).toBe(200);
    expect(
      (await send('all-mirrored.test', { method: 'POST', path: '/chunked', body: ['a', 'b'] })).status,
    ).toBe(200);
    expect(
      origin('c')
        .ledger.entries()
        .map(({ bodyBytes }) => bodyBytes),
    ).toEqual([65_537, 2]);
    await eventOf('mirror-skipped', 'echo', { reason: 'too-large', route: 'all-mirrored' });
    expect(requestCounts()[3]).toBe(0);
  });

  it('gets its share of the requests', async () => {
    for (let i = 0; i < 60; i++) await send('half-mirrored.test');
    await send('mirrored.test', { path: '/last' });
    await waitUntil(() => origin('d').ledger.entries({ on: '/last' }).length === 1);
    const copies = origin('d').ledger.entries({ on: '/' }).length;
    // Half of 60: five deviations of √(60 / 4) = 3.9.
    expect(Math.abs(copies - 30)).toBeLessThan(20);
  });

  it('gets no copies of requests that the cache serves', async () => {
    origin('c').script({ on: '/kept', answer: '200\nCache-Control: max-age=60\n\nkept' });
    await send('all-mirrored.test', { path: '/kept' });
    await waitUntil(async () =>
      (await send('all-mirrored.test', { path: '/kept' })).headers['cache-status']?.includes('hit'),
    );
    const sent = origin('c').ledger.entries({ on: '/kept' }).length;
    await arrived(sent);
    expect(origin('d').ledger.entries({ on: '/kept' })).toHaveLength(sent);
  });

  it('has a mirrored request canceled if it does not respond within its timeout', async () => {
    origin('d').hold();
    await send('mirrored.test', { path: '/unanswered' });
    await waitUntil(() => origin('d').ledger.entries({ on: '/unanswered' })[0]?.outcome === 'client-left');
  });

  it('gets no more mirrored requests while too many are pending', async () => {
    origin('d').hold();
    const responses = await Promise.all(Array.from({ length: 130 }, () => send('patient.test')));
    expect(responses.every(({ status }) => status === 200)).toBe(true);
    await eventOf('mirror-skipped', 'patient', { reason: 'too-many' });
    expect(requestCounts()[3]).toBeLessThanOrEqual(100);
    origin('d').reset();
    await waitUntil(async () => {
      await send('patient.test');
      return (requestCounts()[3] ?? 0) > 0;
    });
  });
});

describe('affinity', () => {
  type Pinning = 'sticky' | 'temporary' | 'lone';

  async function sendWithCookie(pool: Pinning, cookie = '', { path = '/', edge = 0, agent = 'one' } = {}) {
    const headers = { 'User-Agent': agent, ...(cookie !== '' && { Cookie: cookie }) };
    const response = await send(`${pool}.test`, { path, headers }, edge);
    const given = response.headers['set-cookie']?.find((line) => line.startsWith('sid='));
    return {
      ...response,
      backend: String(response.headers['roundel-backend'] ?? '').split('/')[1] ?? '',
      /** As a client sends it back; '' if no cookie was set. */
      cookie: given?.split(';')[0] ?? '',
    };
  }

  async function setState(pool: Pinning, backend: string, call: 'drain' | 'disable' | 'enable') {
    const path = `/v1/pools/${pool}/backends/${backend}/${call}`;
    const { version } = (await (await product.admin(path, { method: 'POST' })).json()) as { version: number };
    for (const edge of [0, 1]) {
      await waitUntil(async () => {
        const json = { url: `http://${pool}.test/` };
        const explained = await product.admin('/v1/explain', { method: 'POST', json, edge });
        return ((await explained.json()) as { configVersion: number }).configVersion >= version;
      });
    }
  }

  it('keeps a client with its backend at every edge, and hides its cookie from the origin', async () => {
    const first = await sendWithCookie('sticky');
    expect(first.headers['set-cookie']?.[0]).toMatch(
      /^sid=[\w.-]{60,}; Path=\/; Max-Age=3600; HttpOnly; SameSite=Lax$/,
    );
    expect(first.headers['cache-control']).toMatch(/\bprivate\b/);
    for (let i = 0; i < 6; i++) {
      const next = await sendWithCookie('sticky', `x=1; ${first.cookie}; y=2`, {
        path: '/again',
        edge: i % 2,
      });
      expect([next.backend, next.cookie]).toEqual([first.backend, '']);
    }
    const seen = product.origins.flatMap((one) => one.ledger.wire({ on: '/again', fields: ['Cookie'] }));
    expect(seen).toEqual(Array.from({ length: 6 }, () => 'GET /again\nCookie: x=1; y=2'));
    const { candidates } = (await explain('sticky.test', { Cookie: first.cookie })) as unknown as {
      candidates: { backend: string; reason: string }[];
    };
    expect(candidates.find(({ backend }) => backend === first.backend)?.reason).toBe('pinned');
  });

  it('ignores and replaces a cookie that was changed or belongs to another pool', async () => {
    const { cookie } = await sendWithCookie('sticky');
    const changed = cookie.slice(0, -1) + (cookie.endsWith('A') ? 'B' : 'A');
    expect((await sendWithCookie('sticky', changed)).cookie).toMatch(/^sid=/);
    expect((await sendWithCookie('temporary', cookie)).cookie).toMatch(/^sid=/);
    expect((await sendWithCookie('sticky', cookie)).cookie).toBe('');
  });

  it('lasts while a backend is drained, and then moves the clients of a disabled backend, or refuses them with "none"', async () => {
    const pools = ['temporary', 'sticky', 'lone'] as const;
    await Promise.all(
      pools.map(async (pool) => {
        const { backend, cookie } = await sendWithCookie(pool);
        await setState(pool, backend, 'drain');
        for (let i = 0; i < 4; i++) {
          expect((await sendWithCookie(pool, cookie)).backend).toBe(backend);
          expect((await sendWithCookie(pool)).backend).not.toBe(backend);
        }
        await setState(pool, backend, 'disable');
        const moved = await sendWithCookie(pool, cookie);
        if (pool === 'lone') {
          expect(moved.status).toBe(503);
          expect(JSON.parse(moved.body.toString()).type).toBe('urn:roundel:problem:no-backend');
        } else {
          expect([moved.backend === backend, moved.cookie]).toEqual([false, expect.stringMatching(/^sid=/)]);
          expect((await sendWithCookie(pool, moved.cookie)).backend).toBe(moved.backend);
        }
        await setState(pool, backend, 'enable');
      }),
    );
  });

  it.each([
    ['temporary', 'returns to it later', false],
    ['sticky', 'stays with its new backend', true],
  ] as const)('with "%s": a client of an ejected backend %s', async (pool, _what, isRepinned) => {
    const { backend, cookie } = await sendWithCookie(pool);
    const origin = product.origins[NAMES.indexOf(backend as Name)];
    origin?.script({ on: '/broken*', answer: '503' });
    // That many errors in a row need no retest.
    for (let i = 0; i < 32; i++)
      await sendWithCookie(pool, cookie, { path: `/broken-${'x'.repeat(i)}`, agent: `v${i}` });
    const away = await sendWithCookie(pool, cookie, { path: '/away' });
    expect([away.status, away.backend === backend, away.cookie !== '']).toEqual([200, false, isRepinned]);
  });

  it('adds no cookie to stored responses', async () => {
    for (const one of product.origins) {
      one.script({ on: '/cached', answer: '200\nCache-Control: max-age=60\n\nshared' });
    }
    const first = await sendWithCookie('temporary', '', { path: '/cached' });
    expect(first.cookie).not.toBe('');
    const hit = await waitUntil(async () => {
      const next = await sendWithCookie('temporary', '', { path: '/cached' });
      return next.headers['cache-status']?.includes('; hit') ? next : null;
    });
    expect(hit.headers['set-cookie']).toBeUndefined();
    expect(hit.headers['cache-control']).toBe('max-age=60');
  });

  it('ends when its epoch changes', async () => {
    const { cookie } = await sendWithCookie('sticky');
    const json = { affinity: { epoch: 1 } };
    const patched = await product.admin('/v1/pools/sticky', { method: 'PATCH', json });
    expect(patched.status).toBe(200);
    await waitUntil(async () => (await sendWithCookie('sticky', cookie)).cookie !== '');
  });

  it('is off at an edge without the secret, which causes an event, and cannot be configured there', async () => {
    await product.kill9();
    const bare = await startProduct({ stateDir: product.stateDir });
    try {
      const { status, headers } = await requestEdge(bare.url, 'sticky.test');
      expect([status, headers['set-cookie']]).toEqual([200, undefined]);
      await waitUntil(async () => {
        const { events } = (await (await bare.admin('/v1/events')).json()) as { events: LoggedEvent[] };
        return events.some(({ type, subject }) => type === 'affinity-off' && subject === 'sticky');
      });
      const pools = { web: { affinity: { type: 'cookie' } }, api: {} };
      for (const path of ['/v1/config', '/v1/config?dryRun=1']) {
        const refused = await bare.admin(path, { method: 'PUT', json: { pools } });
        const { errors } = (await refused.json()) as { errors: { path: string; message: string }[] };
        expect(errors).toEqual([
          {
            path: 'pools.web.affinity.type',
            message: 'needs the secret ROUNDEL_AFFINITY_SECRET, which is not set',
          },
        ]);
      }
    } finally {
      await bare.stop();
    }
  });
});
