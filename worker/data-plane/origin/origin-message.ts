// Types and helpers for requests to origins and their responses, common to all transports: fetch, socket and binding.
import { type Fields, fieldValue } from '../../../core/http/fields.ts';
import type { Spellings } from '../../../core/http/wire/name-case.ts';
import type { RuntimeBackend } from '../../isolate/runtime-pool.ts';
import { fieldsOf } from '../request/headers.ts';

export interface OriginResponse {
  readonly status: number;
  readonly reason: string;
  readonly fields: Fields;
  /** How the backend has spelled the names, if the response came over a socket. */
  readonly spellings?: Spellings;
  /** Headers for this request's client alone, which are not in `fields` (echoes.ts). */
  readonly echoes?: Fields;
  /**
   * The response as the runtime holds it. Null if it came over a socket, except for a WebSocket or headers that are not
   * UTF-8 (exact-fields.ts).
   */
  readonly platform: Response | null;
  readonly body: ReadableStream<Uint8Array> | null;
  /** The body as the runtime gave it. One that the edge has made cannot be piped into another of its streams. */
  readonly pipeable?: ReadableStream<Uint8Array> | null;
  /** From Content-Length; null if unknown. */
  readonly bodyBytes: number | null;
  readonly webSocket: WebSocket | null;
  /** A copy of the body, if it may be one of Cloudflare's error pages. */
  readonly errorText?: string | null;
}

/** A stream is the client's own, and is read through streamed-body.ts. */
export type OriginBody = ReadableStream<Uint8Array> | ArrayBuffer | null;

export interface OriginRequest {
  readonly request: Request;
  /** The request's own headers, if they have been read already. */
  readonly lines?: Fields;
  readonly backend: RuntimeBackend;
  /** The Host header for the backend; undefined means the host of its URL. */
  readonly host: string | undefined;
  /** Path and query for this backend. */
  readonly target: string;
  /** All headers that the origin gets, besides Host and framing. */
  readonly fields: Fields;
  /** Its keys name those of `fields` that the configuration sets. */
  readonly configured: object;
  /** The body of `request`, or a copy of it. */
  readonly body: OriginBody;
  /** The current time, epoch ms. */
  readonly sentAt: number;
  readonly signal: AbortSignal;
  /** The request must not be sent again if the backend may have received it. */
  readonly isOnce: boolean;
  /** The edge may leave the chunked body unfinished. */
  readonly mayBeTruncated?: boolean;
  /** The connect timeout. */
  readonly openMs: number;
}

/**
 * The runtime relays pings only between connections with exactly the same compression. The backend's header omits what
 * the client has offered, and without it the runtime writes one that matches.
 */
function withMatchingCompression(upgraded: Response): Response {
  const copy = new Response(null, upgraded);
  copy.headers.delete('sec-websocket-extensions');
  return copy;
}

export function responseOf(received: Response): OriginResponse {
  const platform =
    received.status === 101 && received.webSocket ? withMatchingCompression(received) : received;
  const { status, statusText: reason, body } = platform;
  const fields = fieldsOf(platform.headers);
  const webSocket = status === 101 ? platform.webSocket : null;
  return {
    status,
    reason,
    fields,
    platform,
    body,
    pipeable: body,
    bodyBytes: bodyBytesOf(fields),
    webSocket,
  };
}

/** A GET can have a body only as a copy of the request that it came with. */
export function isBodyOfGet({ method }: Request, body: OriginBody): boolean {
  return body !== null && (method === 'GET' || method === 'HEAD');
}

/** null for a body without bytes, which the runtime gives as a stream. */
export function bodyOf(request: Request): ReadableStream<Uint8Array> | null {
  const { body } = request;
  return body === null || request.headers.get('content-length') === '0' ? null : body;
}

/** Content-Length, if it frames the body (RFC 9112 §6.3). */
export function bodyBytesOf(fields: Fields): number | null {
  if (fieldValue(fields, 'transfer-encoding') !== undefined) return null;
  const length = fieldValue(fields, 'content-length');
  return length !== undefined && /^\d{1,15}$/.test(length) ? Number(length) : null;
}

const NO_CONTENT = new Set([101, 204, 205, 304]);

/** True for statuses that never have content, whatever the headers specify (RFC 9110 §6.4.1). */
export function hasNoContent(status: number): boolean {
  return NO_CONTENT.has(status);
}
