// Emulates the service behind a Worker's Cache API (`caches`). GET is match, PUT is put with a serialized response as
// its body, and PURGE is delete. CF-Cache-Namespace names a cache from `caches.open` (workerd,
// src/workerd/api/cache.c++).
import type { IncomingMessage, ServerResponse } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { lifetimeSeconds } from './cache-rules.ts';
import type { FieldLine } from './field-lines.ts';
import { type Cache, freshIn, serveStored } from './stored-response.ts';

export async function serveCacheApi(
  cache: Cache,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const { method, url, headers } = request;
  const key = `${headers['cf-cache-namespace'] ?? ''} ${headers.host}${url}`;
  const stored = freshIn(cache, key);
  if (method === 'PURGE') response.writeHead(cache.delete(key) ? 200 : 404).end();
  else if (method === 'PUT') response.writeHead(put(cache, key, await buffer(request))).end();
  else if (stored) serveStored(stored, request, response, 'HIT');
  else response.writeHead(504, ['CF-Cache-Status', 'MISS']).end();
}

/** Returns 204 if the response was stored, otherwise 413. */
function put(cache: Cache, key: string, message: Buffer): 204 | 413 {
  const headEnd = message.indexOf('\r\n\r\n');
  const [statusLine = '', ...lines] = message.toString('latin1', 0, headEnd).split('\r\n');
  const status = Number(statusLine.split(' ')[1]);
  const fields = lines.map((line): FieldLine => {
    const colon = line.indexOf(':');
    return [line.slice(0, colon), line.slice(colon + 1).trim()];
  });
  const storedAt = Date.now();
  const seconds = lifetimeSeconds({ status, fields, hasAuthorization: false, now: storedAt }, {});
  if (seconds === 0) return 413;
  const freshUntil = storedAt + seconds * 1_000;
  cache.set(key, { status, reason: '', fields, body: message.subarray(headEnd + 4), storedAt, freshUntil });
  return 204;
}
