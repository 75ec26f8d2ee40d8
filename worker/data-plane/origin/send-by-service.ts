// Sends a request with its own Host header over the runtime's connections, which costs less CPU than a socket.
// Self-hosted workerd has an `external` service for some backends (local/workerd/origin-services.ts): it connects to a
// fixed address, and takes Host from the URL. It stands in only for a reused connection of the pool (connection-pool.ts).
// Whatever fails there is sent again over a new socket, so that errors and retries are those of the socket.
import { env } from 'cloudflare:workers';
import { mayShareConnection } from '../../../core/http/wire/keep-alive.ts';
import { isSentUnchanged, serviceNameOf } from '../../../core/origins/transport.ts';
import { discard } from '../../../runtime/discard.ts';
import { exactHeaders } from '../request/headers.ts';
import { type OriginRequest, type OriginResponse, responseOf } from './origin-message.ts';
import { sendBySocket } from './send-by-socket.ts';

const services = env as unknown as Readonly<Record<string, Fetcher | undefined>>;

/** Null if the backend has no service, or the service would not send the request unchanged. */
export function sendByService(origin: OriginRequest): Promise<OriginResponse> | null {
  const { request, backend, host, target, fields, body } = origin;
  const service = host === undefined ? undefined : services[serviceNameOf(backend.origin)];
  if (!service || !mayShareConnection(request.method, fields, body !== null)) return null;
  // A URL would lose the upper case and the default port of a host.
  if (!isSentUnchanged(target) || URL.parse(`http://${host}`)?.host !== host) return null;
  return send(service, origin);
}

async function send(service: Fetcher, origin: OriginRequest): Promise<OriginResponse> {
  const { request, host, target, fields, lines, signal } = origin;
  const headers = exactHeaders(fields, request.headers, lines);
  try {
    const init = { headers, redirect: 'manual', encodeResponseBody: 'manual', signal } as const;
    const response = await service.fetch(`http://${host}${target}`, init);
    if (response.status !== 408) return responseOf(response);
    discard(response.body);
  } catch (error) {
    if (signal.aborted) throw error;
  }
  return sendBySocket(origin, false);
}
