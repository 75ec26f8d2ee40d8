// Emulates Workers Cache in front of a Worker that is called through a service binding (workers/cache/configuration and
// cache-keys). A test server acts as the Worker. The caller's `cf` settings do not apply (workers/cache/limitations).
import type { IncomingMessage, ServerResponse } from 'node:http';
import { lifetimeSeconds } from './cache-rules.ts';
import { deliver, headText, tunnelTo } from './deliver.ts';
import { edited, fieldValue, linesOf, without } from './field-lines.ts';
import { listen } from './listen.ts';
import { type Cache, freshIn, serveStored } from './stored-response.ts';
import { store } from './subrequests.ts';

export interface BoundWorker {
  /** A port of 127.0.0.1. */
  readonly port: number;
  forgetResponses(): void;
}

/** Without these, a stale response is served for as long as the Worker fails. */
const NEVER_STALE = /s-maxage|must-revalidate|proxy-revalidate|stale-if-error=0/i;

export async function openBoundWorker(workerPort: number): Promise<BoundWorker> {
  const cache: Cache = new Map();
  const { server, port } = await listen((request, response) =>
    // The binding throws if its Worker does.
    callWorker(cache, workerPort, request, response).catch(() => void response.destroy()),
  );
  server.on('upgrade', (request, socket, first) => {
    const head = Buffer.from(headText(request, request.url ?? '/', linesOf(request)), 'latin1');
    tunnelTo(workerPort, socket, Buffer.concat([head, first])).catch(() => socket.destroy());
  });
  return { port, forgetResponses: () => cache.clear() };
}

async function callWorker(
  cache: Cache,
  port: number,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  // The key has neither the host nor the method.
  const { method, url: key = '/', headers } = request;
  const isRead = method === 'GET' || method === 'HEAD';
  const fresh = isRead ? freshIn(cache, key) : null;
  if (fresh) return serveStored(fresh, request, response, 'HIT');
  const stale = isRead ? cache.get(key) : undefined;
  const mayServeStale = stale && !NEVER_STALE.test(fieldValue(stale.fields, 'cache-control') ?? '');
  const workerResponse = await deliver(request, response, {
    port,
    target: key,
    fields: linesOf(request),
  }).catch(() => null);
  const { statusCode: status = 500, statusMessage: reason = '' } = workerResponse ?? {};
  if (status >= 500 && mayServeStale) {
    workerResponse?.destroy();
    return serveStored(stale, request, response, 'STALE');
  }
  if (workerResponse === null) throw new Error('The Worker threw');
  workerResponse.on('error', () => response.destroy());
  const fields = without(linesOf(workerResponse), ['cache-tag']);
  const candidate = {
    status,
    fields,
    hasAuthorization: headers.authorization !== undefined,
    now: Date.now(),
  };
  const seconds = method === 'GET' && status !== 206 ? lifetimeSeconds(candidate, {}) : 0;
  if (seconds > 0) store({ cache, key, seconds }, { status, reason, fields }, workerResponse).catch(() => {});
  // Static assets come with a status of their own (workers/static-assets/headers).
  const own = fieldValue(fields, 'cf-cache-status');
  const cacheStatus = own ?? (seconds === 0 ? 'BYPASS' : stale ? 'EXPIRED' : 'MISS');
  response.writeHead(status, reason, edited(fields, { 'CF-Cache-Status': cacheStatus }).flat());
  // Sends the headers. `flushHeaders` would write them in UTF-8.
  response.write('', 'latin1');
  workerResponse.pipe(response);
}
