// Responds to the liveness check of the self-hosted supervisor (local/supervision/heartbeat.ts). It waits for no Durable
// Object, so it shows only that this process runs. The request stays open, and a byte in its body starts the drain
// (graceful shutdown). A PATCH announces a restart, and a PUT prepares for its drain. GET and DELETE are for cache-shards.ts,
// OPTIONS is for announce-version.ts, and HEAD is a ping.

import { beginDrain } from '../../runtime/drain.ts';
import { processLag } from '../../runtime/process-lag.ts';
import { sleep, within } from '../../runtime/waiting.ts';
import type { Edge } from '../isolate/edge.ts';
import { expectHandover } from '../shards/handover-grace.ts';
import { LINE_BATCH_MS } from '../telemetry/batched-lines.ts';
import { announceVersion } from './announce-version.ts';
import { emptyCacheGroup, listGroups } from './cache-shards.ts';
import { responseHold } from './response-hold.ts';

const TELEMETRY_TIMEOUT_MS = 500;

export function isHeartbeat({ headers }: Request, { env }: Edge): boolean {
  const key = env.ROUNDEL_HEARTBEAT_KEY;
  const text = headers.get('roundel-heartbeat');
  if (!key || text === null) return false;
  const encoder = new TextEncoder();
  const expected = encoder.encode(key);
  const given = encoder.encode(text);
  return given.length === expected.length && crypto.subtle.timingSafeEqual(given, expected);
}

/** The delay shows the supervisor the backlog of this process, which includes the misses at the turnstile. */
async function handlePing({ misses }: Edge): Promise<Response> {
  await misses?.enter();
  misses?.leave();
  return new Response();
}

export function handleHeartbeat(
  request: Request,
  edge: Edge,
  executionCtx: ExecutionContext,
): Response | Promise<Response> {
  if (request.method === 'HEAD') return handlePing(edge);
  if (request.method === 'PUT') return responseHold.begin().then(() => new Response());
  if (request.method === 'GET') return listGroups(edge);
  if (request.method === 'DELETE')
    return emptyCacheGroup(edge, new URL(request.url).searchParams.get('group') ?? '');
  if (request.method === 'OPTIONS') {
    const version = Number(new URL(request.url).searchParams.get('version'));
    return announceVersion(edge, version, executionCtx).then((floor) => Response.json(floor));
  }
  if (request.method === 'PATCH') {
    expectHandover();
    return new Response();
  }
  const sentAt = request.headers.get('roundel-sent-at');
  if (sentAt !== null) processLag.recordHeartbeat(Number(sentAt), edge.now());
  // An idle process of a cluster takes over when another server dies, perhaps with the Directory. It cannot learn then
  // that a route has got an access rule.
  if (edge.env.ROUNDEL_CLUSTER_STATUS !== undefined && edge.now() >= edge.snapshots.trustedUntil)
    edge.snapshots.refresh(executionCtx);
  const { readable, writable } = new IdentityTransformStream();
  const listen = async () => {
    if ((await request.arrayBuffer()).byteLength > 0) {
      beginDrain();
      // workerd does not wait for background work, so this request stays until counters and log lines are out.
      await Promise.all([
        edge.env.BYTE_ECHO?.fetch('http://drain/'),
        within(edge.telemetry.flush(), TELEMETRY_TIMEOUT_MS),
        sleep(LINE_BATCH_MS),
      ]);
    }
    await writable.close();
  };
  // Fails only if the supervisor is gone.
  executionCtx.waitUntil(listen().catch(() => {}));
  executionCtx.waitUntil(edge.telemetry.reportInFlight());
  return new Response(readable);
}
