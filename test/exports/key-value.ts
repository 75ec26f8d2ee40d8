// A Worker that uses `createEdge` and `createKeyValue` as the manual of 0.9.0 shows them.
import {
  createEdge,
  createKeyValue,
  Directory,
  type Env,
  HealthMonitor,
  type KeyValue,
  PurgeCoordinator,
  default as product,
  ShardReplica,
  Telemetry,
} from 'roundel';

export { Directory, HealthMonitor, PurgeCoordinator, ShardReplica, Telemetry };

interface OwnEnv extends Env {
  /** As `wrangler types` writes it. */
  readonly DIRECTORY: DurableObjectNamespace<Directory>;
  readonly GREETING?: string;
}

const edge = createEdge();

export default {
  async fetch(request, env, context): Promise<Response> {
    const { pathname } = new URL(request.url);
    if (pathname === '/key-value') return Response.json(await useKeyValue(createKeyValue(env, 'own')));
    if (pathname === '/refused') return Response.json(await refusals(createKeyValue(env, 'own')));
    return pathname === '/product' ? product.fetch(request, env, context) : edge.fetch(request, env, context);
  },
} satisfies ExportedHandler<OwnEnv>;

async function useKeyValue(data: KeyValue) {
  const bytes = new Uint8Array([0, 255, 7]);
  const first: string | null = await data.put('a', 'one', { ifAbsent: true });
  const again = await data.put('a', 'two', { ifAbsent: true });
  const read = await data.getWithEtag('a');
  const swapped = await data.put('a', '{"n":2}', {
    ifMatch: read?.etag ?? '',
    expirationTtl: 60,
    tags: ['t'],
  });
  const lost = await data.put('a', 'three', { ifMatch: read?.etag ?? '' });
  const json = await data.get<{ n: number }>('a', 'json');
  await data.put('b/ü', bytes.subarray(1));
  const binary = await data.get('b/ü', 'arrayBuffer');
  const sums: number[] = [
    await data.increment('sum'),
    await data.increment('sum', 41, { expirationTtl: 60 }),
  ];
  const page = await data.list({ limit: 2 });
  const rest = await data.list({ limit: 2, ...(page.cursor && { cursor: page.cursor }) });
  const prefixed = await data.list({ prefix: 'b/' });
  const deleted = [
    await data.delete('a', { ifMatch: 'another' }),
    await data.delete('a'),
    await data.delete('a'),
  ];
  return {
    isFirst: first !== null && first === read?.etag,
    again,
    value: read?.value,
    isSwapped: swapped !== null,
    lost,
    n: json?.n,
    binary: [...new Uint8Array(binary ?? new ArrayBuffer(0))],
    sums,
    pages: [page, rest].map(({ keys, list_complete }) => [keys.map(({ name }) => name), list_complete]),
    prefixed: prefixed.keys.map(({ name, bytes }) => [name, bytes]),
    deleted,
    absent: await data.get('a'),
  };
}

/** What is thrown has a `code` to decide by, and a sentence. */
async function refusals(data: KeyValue) {
  await data.put('text', 'no number');
  const tries = [
    () => data.increment('text'),
    () => data.put('', 'x'),
    () => data.put('a', 'x'.repeat(1024 * 1024 + 1)),
    () => data.put('a', 'x', { expirationTtl: 0.5 }),
    () => data.list({ limit: 0 }),
    () => data.list({ cursor: 'none' }),
  ];
  const codes: unknown[] = [];
  for (const attempt of tries) {
    codes.push(
      await attempt().then(
        () => 'done',
        (error: { code: string }) => error.code,
      ),
    );
  }
  return codes;
}
