// The Worker's module: its handler, and the Durable Object classes that the platform looks for here.
import { edgeOf } from './isolate/compose.ts';
import { serve } from './serve.ts';
import type { Env } from './types/env.ts';

export { Directory } from '../durable-objects/directory.ts';
export { HealthMonitor } from '../durable-objects/health-monitor.ts';
export { PurgeCoordinator } from '../durable-objects/purge-coordinator.ts';
export { ShardReplica } from '../durable-objects/shard-replica.ts';
export { Telemetry } from '../durable-objects/telemetry.ts';

export { KeyValue } from './kv/bindings/kv-namespace.ts';

export default {
  fetch: (request, env, context) => serve(request, edgeOf(env), context),
  /** Connections to `--redis-port`; Cloudflare lets none in. */
  async connect(socket, env, context) {
    const { serveRedis } = await import('./kv/redis/serve-redis.ts');
    await serveRedis(socket, edgeOf(env), context);
  },
} satisfies ExportedHandler<Env>;
