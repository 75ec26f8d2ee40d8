// All calls of the control plane, in the order of the documentation.
import { z } from '@hono/zod-openapi';
import { prefixOf } from '../control-prefix.ts';
import { CACHE_USE_CALL } from './cache-use-call.ts';
import { snapshotOf } from './call-object.ts';
import { CLOUDFLARE_PURGE_CALLS } from './cloudflare-purge.ts';
import { CONFIG_CALLS } from './config-calls.ts';
import { EXPLAIN_CALL } from './explain-call.ts';
import { EXPLANATION_CALLS } from './explanation-calls.ts';
import { HEALTH_CALL } from './health-call.ts';
import { HOST_EVENTS_CALL } from './host-events-call.ts';
import { KV_CALLS } from './kv-calls.ts';
import { METRICS_CALL } from './metrics-call.ts';
import { json, type Operation, operation } from './operation.ts';
import { POOL_CALLS } from './pool-calls.ts';
import { PROBE_CALL } from './probe-call.ts';
import { PURGE_CALL } from './purge-call.ts';
import { REPAIR_CALLS } from './repair-calls.ts';
import { SESSION_CALLS } from './session-calls.ts';
import { SHARDS_CALL } from './shards-call.ts';
import { STATUS_CALL } from './status-call.ts';
import { TELEMETRY_CALLS } from './telemetry-calls.ts';

const READY_CALL = operation({
  method: 'GET',
  path: '/ready',
  allowed: 'anyone',
  summary: 'Whether the edge can serve requests.',
  answers: {
    200: { description: 'They can.', schema: z.object({ ready: z.literal(true) }) },
    503: { description: 'Not yet.' },
  },
  async handle(call) {
    await snapshotOf(call);
    return json({ ready: true });
  },
});

/** Made once for an isolate, when it is first requested. */
let openApiText: string | null = null;

const OPENAPI_CALL: Operation = operation({
  method: 'GET',
  path: '/openapi.json',
  allowed: 'any-token',
  summary: 'This description.',
  answers: { 200: { description: 'OpenAPI 3.1.', schema: z.unknown() } },
  async handle(call) {
    // Loaded only here, since it needs the schema of the whole configuration.
    const { openApiDocument } = await import('./openapi.ts');
    openApiText ??= JSON.stringify(openApiDocument(OPERATIONS, prefixOf(call.edge.env)));
    return new Response(openApiText, { headers: { 'content-type': 'application/json' } });
  },
});

export const OPERATIONS: readonly Operation[] = [
  READY_CALL,
  OPENAPI_CALL,
  ...SESSION_CALLS,
  STATUS_CALL,
  ...CONFIG_CALLS,
  ...POOL_CALLS,
  HEALTH_CALL,
  PROBE_CALL,
  EXPLAIN_CALL,
  ...EXPLANATION_CALLS,
  PURGE_CALL,
  ...CLOUDFLARE_PURGE_CALLS,
  SHARDS_CALL,
  ...REPAIR_CALLS,
  ...KV_CALLS,
  ...TELEMETRY_CALLS,
  HOST_EVENTS_CALL,
  CACHE_USE_CALL,
  METRICS_CALL,
];
