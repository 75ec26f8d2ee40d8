// The product's Worker, with its slice store open to tests: PUT /__test/slices/NAME, and GET with `?length=`.
import { sliceStoreOf } from '../../worker/data-plane/slices/slice-store.ts';
import product from '../../worker/index.ts';

export { Directory, HealthMonitor, PurgeCoordinator, ShardReplica, Telemetry } from '../../worker/index.ts';

const PREFIX = '/__test/slices/';

const fetch: typeof product.fetch = async (request, env, context) => {
  const { pathname, searchParams } = new URL(request.url);
  if (!pathname.startsWith(PREFIX)) return product.fetch(request, env, context);
  const name = pathname.slice(PREFIX.length);
  const sent = new Uint8Array(await request.arrayBuffer());
  const store = sliceStoreOf(env);
  if (store === undefined) return new Response(null, { status: 501 });
  try {
    if (request.method === 'PUT') {
      // A view into a larger buffer, of which nothing else may be stored.
      const padded = new Uint8Array(sent.length + 2);
      padded.set(sent, 1);
      await store.put(name, padded.subarray(1, -1));
      return new Response(null, { status: 204 });
    }
    const bytes = await store.get(name, Number(searchParams.get('length')));
    return new Response(bytes ?? null, { status: bytes ? 200 : 404 });
  } catch (error) {
    return new Response(String(error), { status: 503 });
  }
};

export default { ...product, fetch };
