// Sends the request of `forwardAuth` to the auth service's pool, with that pool's timeouts, retries and health. It has
// a context of its own, so it counts neither as an attempt of the client's request nor for its affinity.

import { concat } from '../../../core/concat.ts';
import type { Route } from '../../../core/config/schema/schema.ts';
import { type Fields, fieldValue } from '../../../core/http/fields.ts';
import { idleLimitMs } from '../../../core/idle-limit.ts';
import { authRequestFields, DENIAL_BYTES_MAX } from '../../../core/site-rules/forward-auth.ts';
import { discard } from '../../../runtime/discard.ts';
import { within } from '../../../runtime/waiting.ts';
import { fetchOrigin, type OriginOutcome } from '../attempts/fetch-origin.ts';
import type { OriginResult } from '../attempts/make-attempt.ts';
import { isBodyComplete } from '../origin/first-bytes.ts';
import { fieldsOf } from '../request/headers.ts';
import { RequestContext } from '../request/request-context.ts';

/** `route` is the one that has the rule, which may be a guard. `uri` is the path and query to ask about. Never rejects. */
export function askAuthService(
  ctx: RequestContext,
  route: Route,
  { pool: name, path }: NonNullable<Route['forwardAuth']>,
  uri: string,
): Promise<OriginOutcome> {
  const { edge, snapshot, target, method } = ctx;
  const pool = edge.pools.get(snapshot, name);
  if (!pool) throw new Error(`Cannot find pool "${name}": version ${snapshot.version} lacks it`);
  const request = method === 'GET' && ctx.request.body === null ? ctx.request : asGet(ctx.request);
  const auth = new RequestContext({
    ...ctx,
    request,
    lines: request === ctx.request ? ctx.lines : fieldsOf(request.headers),
    received: ctx.received.filter(([header]) => header !== 'upgrade'),
    method: 'GET',
    target: { ...target, pathAndQuery: path },
    route: plainRouteOf(route),
    bodyBytesMax: null,
    state: { ...ctx.state, id: ctx.requestId, pool: name, record: null, admission: null },
    isAuthRequest: true,
  });
  return fetchOrigin(auth, pool, authRequestFields(auth.fields, method, uri));
}

/** Leaves the client's body unread. */
function asGet({ url, headers: own, cf, signal }: Request): Request {
  const headers = new Headers(own);
  headers.delete('content-length');
  return new Request(url, { headers, signal, ...(cf && { cf }) });
}

const plainRoutes = new WeakMap<Route, Route>();

/** The route without its changes to requests, which are meant for its own origin. */
function plainRouteOf(route: Route): Route {
  let plain = plainRoutes.get(route);
  if (plain === undefined) {
    const { trustedProxies, trustedHeaders } = route.request;
    const unchanged = { setHeaders: {}, removeHeaders: [], stripPathPrefix: '', addPathPrefix: '' };
    const request = { trustedProxies, trustedHeaders, ...unchanged };
    plain = { ...route, request, cache: { ...route.cache, enabled: false } };
    plainRoutes.set(route, plain);
  }
  return plain;
}

/** Ends the attempt. A body that is still arriving is read in the background, so that its connection can be reused. */
export function skipAuthBody({ executionCtx }: RequestContext, result: OriginResult): void {
  if (isBodyComplete(result.response, result.first)) result.done();
  else executionCtx.waitUntil(readAuthBody(result));
}

const READ_BYTES = 4_096;
/** A denied client gets no headers until then. */
const BODY_TIMEOUT_MS = 3_000;

/**
 * Reads up to `DENIAL_BYTES_MAX` and ends the attempt. Returns null if there is no body that a client could use: the
 * status decides, so a body that breaks off or stalls is only left out. Never rejects.
 */
export async function readAuthBody({
  response,
  first,
  pool,
  done,
}: OriginResult): Promise<Uint8Array | null> {
  const reader = first?.reader ?? response.body?.getReader({ mode: 'byob' });
  if (reader === undefined) {
    done();
    return null;
  }
  const pieces = first?.chunk?.value ? [first.chunk.value] : [];
  const read = async (): Promise<'read'> => {
    for (let bytes = pieces[0]?.byteLength ?? 0; bytes < DENIAL_BYTES_MAX; ) {
      const { done: isOver, value } = await reader.read(new Uint8Array(READ_BYTES));
      if (isOver) break;
      pieces.push(value);
      bytes += value.byteLength;
    }
    return 'read';
  };
  const { timeouts } = pool.config;
  const limitMs = Math.min(idleLimitMs(timeouts), timeouts.totalMs, BODY_TIMEOUT_MS);
  const reading = read().catch(() => 'broken' as const);
  const end = (await within(reading, limitMs)) ?? 'silent';
  discard(reader);
  done(end === 'read' ? undefined : end);
  return end === 'read' ? concat(pieces).subarray(0, DENIAL_BYTES_MAX) : null;
}

/** Some services compress whatever the request accepts. Returns null for a coding that the runtime cannot decode. */
export async function decodedAuthBody(body: Uint8Array | null, fields: Fields): Promise<Uint8Array | null> {
  const coding = fieldValue(fields, 'content-encoding')?.toLowerCase().replace(/^x-/, '') || 'identity';
  if (body === null || coding === 'identity') return body;
  if (coding !== 'gzip' && coding !== 'deflate') return null;
  const pieces: Uint8Array[] = [];
  const reader = new Blob([body]).stream().pipeThrough(new DecompressionStream(coding)).getReader();
  try {
    for (let bytes = 0; bytes < DENIAL_BYTES_MAX; ) {
      const { done, value } = await reader.read();
      if (done) break;
      pieces.push(value);
      bytes += value.byteLength;
    }
  } catch {
    // The body was truncated or is damaged. The client gets what could be decoded.
  }
  discard(reader);
  return concat(pieces).subarray(0, DENIAL_BYTES_MAX);
}
