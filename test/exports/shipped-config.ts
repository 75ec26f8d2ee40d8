// A Worker that uses `createRoundel`, locks, reducers, the KV entrypoint and `roundel/testing` as the manual of 0.9.0
// shows them.
import {
  createKeyValue,
  createRoundel,
  type Edge,
  type Env,
  type KeyValue,
  type ReducedPair,
  type Reducer,
  type RoundelOptions,
} from 'roundel';
import {
  applyConfig,
  type CheckOptions,
  checkReducer,
  type EdgeUnderTest,
  waitForConfig,
} from 'roundel/testing';

export {
  Directory,
  HealthMonitor,
  KeyValueNamespace as KeyValue,
  PurgeCoordinator,
  ShardReplica,
  Telemetry,
} from 'roundel';

const letters: Reducer<number> = { map: ({ value }: ReducedPair) => value.length, merge: (a, b) => a + b };
const options: RoundelOptions = {
  config: { routes: [{ id: 'site', respond: { body: 'Shipped' } }] },
  reducers: { letters },
};
const edge: Edge = createRoundel(options);

/** What the runtime adds to the context for the entrypoint above. */
interface WithEntrypoint {
  readonly exports: { KeyValue(binding: { props: { namespace: string } }): KVNamespace };
}

export default {
  async fetch(request, env, context): Promise<Response> {
    const { pathname, origin } = new URL(request.url);
    if (pathname === '/key-value') return Response.json(await useKeyValue(createKeyValue(env, 'own')));
    if (pathname === '/binding') {
      const { exports } = context as unknown as WithEntrypoint;
      return Response.json(await useBinding(exports.KeyValue({ props: { namespace: 'bound' } })));
    }
    if (pathname === '/testing')
      return Response.json(await useTesting(origin, env.ROUNDEL_ADMIN_TOKEN ?? ''));
    return edge.fetch(request, env, context);
  },
} satisfies ExportedHandler<Env>;

async function useKeyValue(data: KeyValue) {
  const first = await data.lock('job', { expirationTtl: 600, value: 'mine' });
  const taken = await data.lock('job', { expirationTtl: 600 });
  const renewed = [
    await data.touch('job', { expirationTtl: 600, ifMatch: first?.etag ?? '' }),
    await data.touch('job', { expirationTtl: 600, ifMatch: 'another' }),
    await data.touch('absent', { expirationTtl: null }),
  ];
  const streamed = await new Response(await data.get('job', 'stream')).text();
  await data.delete('job', { ifMatch: first?.etag ?? '' });
  const second = await data.lock('job', { expirationTtl: 600 });
  await data.put('sales/a', '7');
  await data.put('sales/b', '35');
  const { groups, cursor } = await data.aggregate({
    prefix: 'sales/',
    groupBy: { separator: '/', depth: 1 },
    of: ['count', 'sum', 'min', 'max', 'reducer:letters'],
  });
  return {
    taken,
    renewed,
    streamed,
    isFenceHigher: (second?.fence ?? 0) > (first?.fence ?? Number.POSITIVE_INFINITY),
    totals: groups.map((group) => [group.count, group.sum, group.min, group.max, group['reducer:letters']]),
    cursor,
  };
}

async function useBinding(namespace: KVNamespace) {
  await namespace.put('a', 'one', { metadata: { by: 'me' }, expirationTtl: 600 });
  const { value, metadata } = await namespace.getWithMetadata('a');
  const { keys } = await namespace.list();
  await namespace.delete('a');
  return { value, metadata, names: keys.map(({ name }) => name), deleted: await namespace.get('a') };
}

async function useTesting(url: string, token: string) {
  const check: CheckOptions = { orders: 10, seed: 2 };
  const entries = [
    { key: 'a', value: 'one' },
    { key: 'b', value: 'three' },
  ];
  const underTest: EdgeUnderTest = { url, token, prefix: '/_roundel', timeoutMs: 120_000 };
  const before: number = await waitForConfig(underTest);
  const after: number = await applyConfig(underTest, {
    routes: [{ id: 'site', respond: { body: 'Applied' } }],
  });
  return { reduced: checkReducer(letters, entries, check), newVersions: after - before };
}
