// The routes of all admin API endpoints, in the order of the documentation, with the modules that define them. A request
// loads only its own module, because building the schemas of all takes longer than an isolate's start.
import type { LazyOperation, Method, Operation } from '../api/operation.ts';

interface OperationModule {
  /** These repeat the module's definitions, so that routing need not load it. A test compares the two. */
  readonly routes: readonly `${Method} /${string}`[];
  load(): Promise<Operation | readonly Operation[]>;
}

const MODULES: readonly OperationModule[] = [
  {
    routes: ['GET /ready'],
    load: async () => (await import('./status/ready-call.ts')).READY_CALL,
  },
  {
    routes: ['GET /openapi.json'],
    load: async () => (await import('./openapi.ts')).openApiCall(loadOperations),
  },
  {
    routes: ['POST /session', 'DELETE /session'],
    load: async () => (await import('./session-calls.ts')).SESSION_CALLS,
  },
  {
    routes: ['GET /v1/status'],
    load: async () => (await import('./status/status-call.ts')).STATUS_CALL,
  },
  {
    routes: [
      'GET /v1/config',
      'PUT /v1/config',
      'PATCH /v1/config',
      'GET /v1/config/versions',
      'GET /v1/config/versions/{version}',
      'POST /v1/config/rollback',
    ],
    load: async () => (await import('./config/config-calls.ts')).CONFIG_CALLS,
  },
  {
    routes: [
      'GET /v1/pools',
      'GET /v1/pools/{pool}',
      'PUT /v1/pools/{pool}',
      'PATCH /v1/pools/{pool}',
      'DELETE /v1/pools/{pool}',
      'GET /v1/pools/{pool}/backends/{backend}',
      'PUT /v1/pools/{pool}/backends/{backend}',
      'PATCH /v1/pools/{pool}/backends/{backend}',
      'DELETE /v1/pools/{pool}/backends/{backend}',
      'POST /v1/pools/{pool}/backends/{backend}/drain',
      'POST /v1/pools/{pool}/backends/{backend}/enable',
      'POST /v1/pools/{pool}/backends/{backend}/disable',
    ],
    load: async () => (await import('./config/pool-calls.ts')).POOL_CALLS,
  },
  {
    routes: ['GET /v1/health'],
    load: async () => (await import('./status/health-call.ts')).HEALTH_CALL,
  },
  {
    routes: ['POST /v1/pools/{pool}/probe'],
    load: async () => (await import('./status/probe-call.ts')).PROBE_CALL,
  },
  {
    routes: ['POST /v1/explain'],
    load: async () => (await import('./explain/explain-call.ts')).EXPLAIN_CALL,
  },
  {
    routes: ['POST /v1/explain/token', 'GET /v1/explain', 'GET /v1/explain/{id}'],
    load: async () => (await import('./explain/explanation-calls.ts')).EXPLANATION_CALLS,
  },
  {
    routes: ['POST /v1/purge'],
    load: async () => (await import('../purge/purge-call.ts')).PURGE_CALL,
  },
  {
    routes: [
      'POST /cloudflare/client/v4/zones/{zone}/purge_cache',
      'POST /cloudflare/client/v4/zones/{zone}/invalidate_cache',
      'POST /cloudflare/client/v4/zones/{zone}/environments/{environment}/purge_cache',
      'POST /cloudflare/client/v4/zones/{zone}/environments/{environment}/invalidate_cache',
      'DELETE /cloudflare/client/v4/zones/{zone}/purge_cache',
    ],
    load: async () => (await import('../purge/cloudflare-purge.ts')).CLOUDFLARE_PURGE_CALLS,
  },
  {
    routes: ['GET /v1/shards', 'GET /v1/shards/job', 'DELETE /v1/shards/job'],
    load: async () => (await import('./status/shards-call.ts')).SHARDS_CALLS,
  },
  {
    routes: ['POST /v1/shards/{shard}/members/{member}/lost', 'POST /v1/shards/{shard}/rebirth'],
    load: async () => (await import('./status/repair-calls.ts')).REPAIR_CALLS,
  },
  {
    routes: [
      'GET /v1/kv/{namespace}/{key}',
      'PUT /v1/kv/{namespace}/{key}',
      'DELETE /v1/kv/{namespace}/{key}',
      'POST /v1/kv/{namespace}/{key}/increment',
      'POST /v1/kv/{namespace}/{key}/touch',
    ],
    load: async () => (await import('../kv/http/kv-calls.ts')).KV_CALLS,
  },
  {
    routes: ['GET /v1/kv/{namespace}'],
    load: async () => (await import('../kv/http/kv-list.ts')).KV_LIST_CALL,
  },
  {
    routes: ['POST /v1/kv/{namespace}'],
    load: async () => (await import('../kv/http/kv-batch.ts')).KV_BATCH_CALL,
  },
  {
    routes: ['POST /v1/kv/{namespace}/aggregate'],
    load: async () => (await import('../kv/http/kv-aggregate.ts')).KV_AGGREGATE_CALL,
  },
  {
    routes: ['POST /v1/kv/{namespace}/import'],
    load: async () => (await import('../kv/http/kv-import-call.ts')).KV_IMPORT_CALL,
  },
  {
    routes: ['GET /v1/namespaces', 'GET /v1/namespaces/{namespace}/groups'],
    load: async () => (await import('../kv/http/kv-names.ts')).KV_NAMES_CALLS,
  },
  {
    routes: ['GET /v1/kv/{namespace}/{key}/entry', 'PATCH /v1/kv/{namespace}/{key}/entry'],
    load: async () => (await import('../kv/http/kv-entry.ts')).KV_ENTRY_CALLS,
  },
  {
    routes: ['GET /v1/export'],
    load: async () => (await import('./backup/export-call.ts')).EXPORT_CALL,
  },
  {
    routes: ['GET /v1/restores'],
    load: async () => (await import('./backup/restore-target-call.ts')).RESTORE_TARGET_CALL,
  },
  {
    routes: ['PUT /v1/restores/{id}', 'POST /v1/restores/{id}/pairs', 'POST /v1/restores/{id}/finish'],
    load: async () => (await import('./backup/restore-calls.ts')).RESTORE_CALLS,
  },
  {
    routes: ['POST /v1/namespaces/{namespace}/restore'],
    load: async () => (await import('./backup/restore-namespace-call.ts')).RESTORE_NAMESPACE_CALL,
  },
  {
    routes: [
      'GET /v1/backups/held',
      'PUT /v1/backups/held/{file}',
      'DELETE /v1/backups/held/{file}',
      'POST /v1/backups/restored',
    ],
    load: async () => (await import('./backup/held-calls.ts')).HELD_BACKUP_CALLS,
  },
  {
    routes: ['GET /v1/events', 'GET /v1/stats'],
    load: async () => (await import('./status/telemetry-calls.ts')).TELEMETRY_CALLS,
  },
  {
    routes: ['POST /v1/events'],
    load: async () => (await import('./host/host-events-call.ts')).HOST_EVENTS_CALL,
  },
  {
    routes: ['GET /v1/cache'],
    load: async () => (await import('./status/cache-use-call.ts')).CACHE_USE_CALL,
  },
  {
    routes: ['GET /v1/traffic', 'GET /v1/tail'],
    load: async () => (await import('./status/traffic-calls.ts')).TRAFFIC_CALLS,
  },
  {
    routes: ['GET /metrics'],
    load: async () => (await import('./status/metrics-call.ts')).METRICS_CALL,
  },
  {
    routes: ['POST /v1/alerts/test'],
    load: async () => (await import('./status/alert-test-call.ts')).ALERT_TEST_CALL,
  },
  {
    routes: [
      'GET /v1/verify/{run}',
      'GET /v1/verify/{run}/pages/{page}',
      'POST /v1/verify/{run}/pools/{pool}/backends/{backend}',
    ],
    load: async () => (await import('./verify/verify-calls.ts')).VERIFY_CALLS,
  },
];

export const LAZY_OPERATIONS: readonly LazyOperation[] = MODULES.flatMap(({ routes, load }) =>
  routes.map((route) => {
    const [method, path] = route.split(' ') as [Method, string];
    return {
      method,
      path,
      async load() {
        const found = [await load()].flat().find((one) => one.method === method && one.path === path);
        if (found === undefined) throw new Error(`Cannot load ${route}: its module does not define it`);
        return found;
      },
    };
  }),
);

export async function loadOperations(): Promise<Operation[]> {
  return (await Promise.all(MODULES.map(({ load }) => load()))).flat();
}
