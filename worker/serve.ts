// Dispatches each HTTP request of the Worker: to the control plane (admin API and dashboard), to the handlers of the
// PURGE and BAN methods, or to the data plane (cache and load balancer).

import { isControlPlane } from '../core/http/url/control-prefix.ts';
import { isDedicatedHost } from '../core/http/url/dashboard-origin.ts';
import { withLingeringClose } from '../runtime/linger.ts';
import { processLag } from '../runtime/process-lag.ts';
import { handleRequest } from './data-plane/handle-request.ts';
import { isValidHost } from './data-plane/request/accept-target.ts';
import { clientRegion } from './isolate/client-region.ts';
import type { Edge } from './isolate/edge.ts';
import { handlePeerVersion } from './processes/announce-version.ts';
import { handleHeartbeat, isHeartbeat } from './processes/heartbeat.ts';
import { handlePeerPurge } from './processes/peer-purge.ts';
import { responseHold } from './processes/response-hold.ts';
import { recordHeartbeat } from './processes/supervised-start.ts';

export function serve(request: Request, edge: Edge, context: ExecutionContext): Response | Promise<Response> {
  // Clients reach the data center nearest to them, so a client's region shows where this isolate runs.
  if (!edge.shards.caller.isLocated) edge.shards.caller.locate(clientRegion({ request }));
  const isSupervised = Boolean(edge.env.ROUNDEL_HEARTBEAT_KEY);
  if (isSupervised) processLag.recordRequest(edge.now);
  const { url, method } = request;
  if (isControlPlane(url, edge.env) && isValidHost(request.headers.get('host')))
    return control(request, edge, context);
  if (method === 'PURGE' || method === 'BAN') return purge(request, edge, context);
  if (isDedicatedHost(url, edge.env) && isValidHost(request.headers.get('host')))
    return control(request, edge, context);
  const response = handleRequest(request, edge, context);
  // Only a process under the supervisor is drained, and a synchronous response is a memory hit, which is never held.
  if (!(response instanceof Promise && isSupervised)) return response;
  return response.then((resolved) => responseHold.pass(resolved, method));
}

async function purge(request: Request, edge: Edge, context: ExecutionContext): Promise<Response> {
  const peerResponse =
    (await handlePeerPurge(request, edge)) ?? (await handlePeerVersion(request, edge, context));
  if (peerResponse !== null) return peerResponse;
  const { handlePurgeMethod } = await import('./purge/purge-method.ts');
  return handlePurgeMethod(request, edge, context);
}

/**
 * Loads the control plane with its first request. Most isolates never get one, and its schemas take longer to build
 * than everything else at the start.
 */
async function control(request: Request, edge: Edge, context: ExecutionContext): Promise<Response> {
  if (isHeartbeat(request, edge)) {
    recordHeartbeat();
    return handleHeartbeat(request, edge, context);
  }
  const { handleControl } = await import('./control-plane/handle-control.ts');
  const response = await handleControl(request, edge, context);
  const { body, bodyUsed } = request;
  return response.status >= 400 && body !== null && !bodyUsed ? withLingeringClose(response, body) : response;
}
