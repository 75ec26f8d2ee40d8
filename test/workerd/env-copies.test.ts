// A Worker may give the library a new copy of its `env` with each request.
import { createExecutionContext, waitOnExecutionContext } from 'cloudflare:test';
import { afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import type { ConfigDocument } from '../../core/config/schema/schema.ts';
// The Directory imports this while it blocks its calls, which ends after 30 s: too soon to compile it on a busy machine.
import '../../durable-objects/directory/config-rules.ts';
import { edgeOf } from '../../worker/isolate/compose.ts';
import { queuesOf } from '../../worker/kv/redis/key-queues.ts';
import { createEdge, createRoundel, type Env } from '../../worker/library.ts';
import { waitUntil } from '../support/wait-until.ts';
import { scriptOrigins } from './scripted-origins.ts';
import { env as bindings } from './stubs.ts';

const env = bindings as Env;

/** Wraps a namespace. With a prefix, its names lead to other objects. */
const wrapped = (namespace: DurableObjectNamespace, prefix = '') =>
  ({
    idFromName: (name: string) => namespace.idFromName(prefix + name),
    get: (id: DurableObjectId) => namespace.get(id),
  }) as DurableObjectNamespace;

let turn = 0;
const COPIES: Readonly<Record<string, () => Env>> = {
  spread: () => ({ ...env, X: 'y' }),
  assigned: () => Object.assign({}, env, { ROUNDEL_REGION: 'weur' }),
  inherited: () => Object.create(env),
  // As tracing libraries do.
  proxied: () =>
    new Proxy(env, {
      get(target, name) {
        const value = Reflect.get(target, name);
        return value?.idFromName ? wrapped(value) : value;
      },
    }),
  alternating() {
    const text = `value-${++turn}`;
    const settings = { ROUNDEL_ADMIN_TOKEN: text, ROUNDEL_AFFINITY_SECRET: text, ROUNDEL_PREFIX: `/${text}` };
    return turn % 2 === 0 ? env : { ...env, ...settings, ROUNDEL_REGION: text };
  },
};

/** Of the password "secret". */
const HASH = '$pbkdf2-sha256$10000$c2l4dGVlbiBieXRlcy4uLg$UoJaGvStk9//CH4fCllokDKq7NTcwCU2xBWf5n2AM+k';
const backends = (...ids: string[]) => ids.map((id) => ({ id, url: `http://${id}.example` }));
const route = (id: string, more: object) => ({ id, match: { hosts: [`${id}.test`] }, ...more });

/** Each kind of copy has routes and pools of its own, so that the tests do not share their counters. */
const kinds = Object.keys(COPIES);
const config: ConfigDocument = {
  shards: { count: 1, replicas: 1 },
  staleness: { boundMs: 60_000 },
  pools: {
    ...Object.fromEntries(
      kinds.flatMap((kind) => [
        [`turns-${kind}`, { backends: backends('a', 'b', 'c'), strategy: { type: 'round-robin' } }],
        [`full-${kind}`, { backends: [{ ...backends('held')[0], maxInFlight: 2 }] }],
        [`failing-${kind}`, { backends: backends('broken', 'a'), strategy: { type: 'first-available' } }],
      ]),
    ),
    web: { backends: backends('a') },
    near: {
      preferRegion: true,
      backends: [
        { id: 'a', url: 'http://a.example', region: 'weur' },
        { id: 'b', url: 'http://b.example', region: 'apac' },
      ],
    },
    bound: { backends: [{ id: 'app', url: 'http://app.example', binding: 'APP' }] },
  },
  routes: [
    ...[...kinds, 'apart'].map((kind) =>
      route(`limited-${kind}`, {
        respond: {},
        rateLimit: { requests: 3, windowSeconds: 86_400, scope: 'edge' },
      }),
    ),
    ...kinds.flatMap((kind) =>
      ['turns', 'full', 'failing'].map((pool) => route(`${pool}-${kind}`, { pool: `${pool}-${kind}` })),
    ),
    route('locked', { respond: {}, basicAuth: { users: { team: HASH } } }),
    route('cached', { pool: 'web', cache: { enabled: true } }),
    route('near', { pool: 'near' }),
    route('bound', { pool: 'bound' }),
  ],
};

const roundel = createRoundel({ config });

async function send(given: Env, url: string, init: RequestInit = {}, handler = roundel) {
  const context = createExecutionContext();
  const response = await handler.fetch(new Request(`http://${url}`, init), given, context);
  return { status: response.status, headers: response.headers, text: await response.text(), context };
}

async function inTurn<T>(count: number, step: (index: number) => Promise<T>): Promise<T[]> {
  const results: T[] = [];
  for (let index = 0; index < count; index++) results.push(await step(index));
  return results;
}

const named = (name: string) => () => new Response(name, { headers: { 'cache-control': 'max-age=3600' } });
const ORIGINS = { 'a.example': named('a'), 'b.example': named('b'), 'c.example': named('c') };

beforeAll(() => waitUntil(async () => (await send(env, 'locked.test/')).status === 401));

afterEach(() => vi.restoreAllMocks());

/** No budget refills and no ejection ends, however slow the machine is. */
const stopClock = () => vi.spyOn(Date, 'now').mockReturnValue(Date.now());

describe.each(Object.entries(COPIES))('with %s copies of env', (kind, copy) => {
  it('a rate limit holds', async () => {
    stopClock();
    const statuses = await inTurn(5, async () => (await send(copy(), `limited-${kind}.test/`)).status);
    expect(statuses).toEqual([200, 200, 200, 429, 429]);
  });

  it('round robin keeps its order', async () => {
    scriptOrigins(ORIGINS);
    const order = await inTurn(12, async () => (await send(copy(), `turns-${kind}.test/`)).text);
    const round = order.slice(0, 3);
    expect(round.toSorted()).toEqual(['a', 'b', 'c']);
    expect(order).toEqual([round, round, round, round].flat());
  });

  it('maxInFlight holds', async () => {
    const gate = Promise.withResolvers<void>();
    const requests = scriptOrigins({
      // A third request shows the fault, and must not wait.
      'held.example': () => (requests.length > 2 ? named('third')() : gate.promise.then(named('held'))),
    });
    const held = [1, 2].map(() => send(copy(), `full-${kind}.test/`));
    await waitUntil(async () => requests.length === 2);
    const { status } = await send(copy(), `full-${kind}.test/`);
    gate.resolve();
    expect([status, ...(await Promise.all(held)).map(({ text }) => text)]).toEqual([503, 'held', 'held']);
  });

  it('an ejected backend stays ejected', async () => {
    stopClock();
    const requests = scriptOrigins({ ...ORIGINS, 'broken.example': () => new Response('', { status: 502 }) });
    const failuresAfter = async (count: number) => {
      await inTurn(count, (index) =>
        send(copy(), `failing-${kind}.test/page${index}`, { headers: { 'user-agent': `${index}` } }),
      );
      return requests.filter(({ url }) => url.includes('broken')).length;
    };
    const untilEjection = await failuresAfter(32);
    expect(untilEjection).toBeGreaterThanOrEqual(5);
    expect(await failuresAfter(10)).toBe(untilEjection);
  });

  it('guessing passwords is throttled', async () => {
    stopClock();
    const guess = (index: number) => ({
      authorization: `Basic ${btoa(`team:${kind}-${index}`)}`,
      'cf-connecting-ip': `192.0.2.${kinds.indexOf(kind) + 1}`,
    });
    const statuses = await inTurn(
      5,
      async (index) => (await send(copy(), 'locked.test/', { headers: guess(index) })).status,
    );
    expect(statuses).toEqual([401, 401, 401, 401, 429]);
  });

  it('hits come from memory', async () => {
    scriptOrigins(ORIGINS);
    const load = async () => {
      const shards = wrapped(env.SHARD_REPLICA);
      const get = vi.spyOn(shards, 'get');
      const watched = Object.create(copy(), { SHARD_REPLICA: { value: shards } });
      const { headers, context } = await send(watched, `cached.test/${kind}`);
      await waitOnExecutionContext(context);
      return { isHit: /\bhit\b/.test(headers.get('cache-status') ?? ''), calls: get.mock.calls.length };
    };
    expect((await load()).calls).toBeGreaterThan(0);
    await waitUntil(async () => {
      const { isHit, calls } = await load();
      return isHit && calls === 0;
    });
  });

  it('Redis commands for a key wait in one queue', () => {
    expect(queuesOf(edgeOf(copy()))).toBe(queuesOf(edgeOf(copy())));
  });
});

describe('a value that a copy changes applies to its own requests:', () => {
  /** All at once, so that no request can go by the environment of the latest one. */
  const textsOf = (url: string, changes: readonly object[]) =>
    Promise.all(changes.map(async (change) => (await send({ ...env, ...change }, url)).text));

  it('the region', async () => {
    scriptOrigins(ORIGINS);
    const regions = ['weur', 'apac', 'apac', 'weur'].map((ROUNDEL_REGION) => ({ ROUNDEL_REGION }));
    expect(await textsOf('near.test/', regions)).toEqual(['a', 'b', 'b', 'a']);
  });

  it('a service binding', async () => {
    expect((await send(env, 'bound.test/')).status).toBe(503);
    const services = ['one', 'two'].map((name) => ({ APP: { fetch: async () => named(name)() } }));
    expect(await textsOf('bound.test/', services)).toEqual(['one', 'two']);
  });

  it('the admin token and the prefix', async () => {
    const statusOf = async (ROUNDEL_ADMIN_TOKEN: string, ROUNDEL_PREFIX: string) => {
      const headers = { authorization: 'Bearer old' };
      return (
        await send({ ...env, ROUNDEL_ADMIN_TOKEN, ROUNDEL_PREFIX }, 'edge.test/ops/v1/config', { headers })
      ).status;
    };
    expect(await statusOf('old', '/ops')).toBe(200);
    expect(await statusOf('new', '/ops')).toBe(401);
    expect(await statusOf('old', '/other')).toBe(404);
  });

  it('the affinity secret', async () => {
    const signerOf = (ROUNDEL_AFFINITY_SECRET: string) =>
      edgeOf({ ...env, ROUNDEL_AFFINITY_SECRET }).affinitySigner;
    const alias = await signerOf('old')?.alias('web', 'a');
    expect(await signerOf('new')?.alias('web', 'a')).not.toBe(alias);
    expect(await signerOf('old')?.alias('web', 'a')).toBe(alias);
    expect(signerOf('')).toBe(null);
  });
});

const otherDeployment = (name: string): Env => ({ ...env, DIRECTORY: wrapped(env.DIRECTORY, name) });

it('deployments with other Durable Objects have their own limits, whichever handler serves them', async () => {
  const statusesAt = (copy: () => Env) =>
    inTurn(4, async () => (await send(copy(), 'limited-apart.test/', {}, createEdge())).status);
  await waitUntil(async () => (await send(otherDeployment('other'), 'locked.test/')).status === 401);
  expect(await statusesAt(() => ({ ...env }))).toEqual([200, 200, 200, 429]);
  expect(await statusesAt(() => otherDeployment('other'))).toEqual([200, 200, 200, 429]);
});

it('forgets old deployments and settings, but not a deployment whose env still exists', () => {
  const partsOf = (name: string) => {
    const edge = edgeOf({ ...env, ROUNDEL_AFFINITY_SECRET: name, ROUNDEL_PREFIX: `/${name}` });
    return [edge.affinitySigner, edge.platformCache, edgeOf(otherDeployment(name)).identity];
  };
  const lasting = otherDeployment('lasting');
  const { identity } = edgeOf(lasting);
  const first = partsOf('first');
  const areKept = () => partsOf('first').map((part, index) => part === first[index]);
  expect(areKept()).toEqual([true, true, true]);
  for (let index = 0; index < 50; index++) partsOf(`later-${index}`);
  expect(areKept()).toEqual([false, false, false]);
  expect(edgeOf(lasting).identity).toBe(identity);
});
