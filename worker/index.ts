// The Worker's entry point: its handler, and the Durable Object classes that the platform requires it to export.
import '../runtime/compatibility-date.ts';
import type { KvDiscovery } from '../core/config/schema/discovery-schema.ts';
import { HealthMonitor as Monitor } from '../durable-objects/health-monitor.ts';
import { PurgeCoordinator as Coordinator } from '../durable-objects/purge-coordinator.ts';
import { REPLICA_SHARES } from '../durable-objects/storage/isolate-shares.ts';
import { nativeRequest } from '../runtime/handed-request.ts';
import { edgeOf, shareMemoryWith } from './isolate/compose.ts';
import type { CombinerReply, CombinerRequest } from './kv/redis/call-combiner.ts';
import { serve } from './serve.ts';
import type { Env } from './types/env.ts';

export { Directory } from '../durable-objects/directory.ts';
export { ShardReplica } from '../durable-objects/shard-replica.ts';
export { Telemetry } from '../durable-objects/telemetry.ts';

export { KeyValue } from './kv/bindings/kv-namespace.ts';

shareMemoryWith(REPLICA_SHARES);

/**
 * Extends the purge coordinator's class to also host the Redis combiner, which batches commands on hot keys. The
 * combiner runs the edge's code, so it cannot be in durable-objects/.
 */
export class PurgeCoordinator extends Coordinator {
  async combine(request: CombinerRequest): Promise<CombinerReply> {
    const { combine } = await import('./kv/redis/combiner.ts');
    return combine({ edge: edgeOf(this.env as Env), context: this.ctx }, request);
  }
}

/** Gives the health monitor the edge's key-value client, with which it finds the backends that register themselves. */
export class HealthMonitor extends Monitor {
  override async readRegistrations(discovery: KvDiscovery) {
    const { readRegistrations } = await import('./kv/store/read-registrations.ts');
    return readRegistrations({ edge: edgeOf(this.env as Env), context: this.ctx }, discovery);
  }
}

export default {
  fetch: (request, env, context) => serve(nativeRequest(request), edgeOf(env), context),
  /** Serves TCP connections to `--redis-port`. Only a self-hosted edge gets them; Cloudflare lets none in. */
  async connect(socket, env, context) {
    const { serveRedis } = await import('./kv/redis/serve-redis.ts');
    await serveRedis(socket, edgeOf(env), context);
  },
} satisfies ExportedHandler<Env>;
