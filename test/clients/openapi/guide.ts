// The calls of docs/admin-api.md, without casts. The test generates admin-api.d.ts from the running product.
import type { Client } from 'openapi-fetch';
import type { components, paths } from './admin-api.d.ts';

const POOL = '/v1/pools/{pool}';
const BACKEND = '/v1/pools/{pool}/backends/{backend}';

async function ok<Data>(call: Promise<{ data?: Data; error?: { detail: string } }>): Promise<Data> {
  const { data, error } = await call;
  if (data === undefined) throw new Error(error?.detail);
  return data;
}

/** Returns what it has read after each step. `url` is the address of the new server. */
export async function followGuide(api: Client<paths>, url: string) {
  const [pool = ''] = Object.keys((await ok(api.GET('/v1/pools'))).pools);
  const before = await ok(api.GET('/v1/config'));
  const readPool = () => ok(api.GET(POOL, { params: { path: { pool } } }));

  const params = { path: { pool, backend: 'extra' } };
  const preview = await ok(
    api.PUT(BACKEND, { params: { ...params, query: { dryRun: '1' } }, body: { url } }),
  );
  await ok(api.PUT(BACKEND, { params, body: { url } }));
  await ok(
    api.PATCH(POOL, { params: { path: { pool } }, body: { strategy: { type: 'weighted-round-robin' } } }),
  );
  await ok(api.PATCH(BACKEND, { params, body: { weight: 3 } }));
  await ok(api.POST(`${BACKEND}/drain`, { params }));
  const { weight, state } = await ok(api.GET(BACKEND, { params }));
  const inFlight: number = (await ok(api.GET('/v1/stats'))).inFlight[pool]?.extra ?? 0;
  await ok(api.DELETE(BACKEND, { params }));

  const restarted: string[] = [];
  for (const { id, state = 'active' } of (await readPool()).backends ?? []) {
    if (state !== 'active') continue;
    const path = { pool, backend: id };
    await ok(api.POST(`${BACKEND}/disable`, { params: { path, query: { wait: '1' } } }));
    await ok(api.POST(`${BACKEND}/enable`, { params: { path, query: { wait: '1' } } }));
    restarted.push(id);
  }

  await ok(
    api.PATCH(POOL, {
      params: { path: { pool }, query: { wait: '1' } },
      body: { backends: [{ id: 'green', url }] },
    }),
  );
  const { backends, strategy } = await readPool();

  const id = before.config.routes?.at(-1)?.id ?? '';
  const withCanary = { pools: { canary: { backends: [{ id: 'canary', url }] } } };
  const split = [{ pool: 'canary', weight: 5 }];
  await ok(api.PATCH('/v1/config', { body: { ...withCanary, routes: { [id]: { split } } } }));
  await ok(api.PATCH('/v1/config', { body: { pools: { canary: null }, routes: { [id]: { split: null } } } }));

  const edited = await ok(api.GET('/v1/config'));
  const route = edited.config.routes?.at(-1);
  if (route) route.response = { ...route.response, setHeaders: { 'X-Frame-Options': 'DENY' } };
  await ok(api.PUT('/v1/config', { body: edited }));
  const conflict = await api.PUT('/v1/config', { body: { version: before.version, config: before.config } });
  const headers = (await ok(api.GET('/v1/config'))).config.routes?.at(-1)?.response?.setHeaders;

  const { versions } = await ok(api.GET('/v1/config/versions'));
  await ok(api.POST('/v1/config/rollback', { body: { version: before.version } }));

  return {
    isValid: 'valid' in preview && preview.valid,
    extra: { weight, state, inFlight },
    restarted,
    switched: { ids: backends?.map(({ id }) => id), strategy: strategy?.type },
    headers,
    conflict: conflict.error?.status,
    isInHistory: versions.some(({ version }) => version === before.version),
    saved: (await ok(api.GET('/v1/config'))).config,
  };
}

export async function otherCalls(api: Client<paths>, url: string) {
  const { config } = await ok(api.GET('/v1/config'));
  await ok(api.PUT('/v1/config', { body: config }));
  const params = { path: { pool: 'spare' } };
  await ok(api.PUT(POOL, { params, body: { backends: [{ id: 'a', url }], strategy: { type: 'random' } } }));
  await ok(api.PATCH(POOL, { params, body: { strategy: null } }));
  const spare = await ok(api.GET(POOL, { params }));
  await ok(api.PATCH('/v1/config', { body: { pools: { spare: null } } }));
  await ok(api.POST('/v1/purge', { body: { tags: ['a'] } }));
  const purge = (tags: string[]) =>
    api.POST('/cloudflare/client/v4/zones/{zone}/purge_cache', {
      params: { path: { zone: 'any' } },
      body: { tags },
    });
  return {
    spare,
    removed: (await api.GET(POOL, { params })).error?.status,
    purgeId: (await purge(['a'])).data?.result.id,
    refused: (await purge([])).error?.errors[0]?.code,
  };
}

/** The compiler and the product must both reject each of these. */
export function wrongCalls(api: Client<paths>, pool: string, backend: string) {
  const params = { path: { pool, backend } };
  return Promise.all([
    // @ts-expect-error A backend needs a URL.
    api.PUT(BACKEND, { params, body: { weight: 1 } }),
    // @ts-expect-error A weight is a number.
    api.PATCH(BACKEND, { params, body: { weight: 'high' } }),
    // @ts-expect-error The field is misspelled. On its own, openapi-fetch allows extra fields.
    api.PATCH(BACKEND, { params, body: { wieght: 3 } satisfies components['schemas']['BackendPatch'] }),
    // @ts-expect-error There is no such strategy.
    api.PATCH(POOL, { params, body: { strategy: { type: 'fastest' } } }),
    // @ts-expect-error A patch replaces an array, so its items must be complete.
    api.PATCH(POOL, { params, body: { backends: [{ id: 'green' }] } }),
    // @ts-expect-error Routes are a list.
    api.PUT('/v1/config', { body: { routes: 'all' } }),
    // @ts-expect-error Backends are a list.
    api.PATCH('/v1/config', { body: { pools: { web: { backends: 1 } } } }),
  ]);
}

export async function wrongFields(api: Client<paths>) {
  const { pools } = await ok(api.GET('/v1/pools'));
  const { config } = await ok(api.GET('/v1/config'));
  return [
    // @ts-expect-error A backend has a `url`.
    pools.web?.backends?.[0]?.address,
    // @ts-expect-error A route has a `pool`.
    config.routes?.[0]?.upstream,
  ];
}
