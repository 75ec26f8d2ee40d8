// The edge's own errors: code, status, and the response as JSON (RFC 9457) or as a small page if the client prefers
// HTML. Error responses of an origin are not converted to this format.

import type { Config, Route } from '../../../core/config/schema/schema.ts';
import type { Fields } from '../../../core/http/fields.ts';
import { headersOf } from './headers.ts';

export const EDGE_ERRORS = {
  'bad-target': { status: 400, title: 'Invalid request target' },
  'wrong-credentials': { status: 401, title: 'Authentication required' },
  'auth-denied': { status: 401, title: 'The auth service has denied the request' },
  'address-refused': { status: 403, title: 'Access denied for this IP address' },
  'cors-refused': { status: 403, title: 'The cross-origin request is not allowed' },
  'no-route': { status: 404, title: 'No route matches the request' },
  'request-timeout': { status: 408, title: 'Request body timed out' },
  'length-required': { status: 411, title: 'Content-Length is required' },
  'body-too-large': { status: 413, title: 'The request body is too large' },
  'target-too-long': { status: 414, title: 'The request target is too long' },
  'rate-limited': { status: 429, title: 'Too many requests' },
  'fields-too-large': { status: 431, title: 'The request headers are too large' },
  internal: { status: 500, title: 'Internal error' },
  'secret-unavailable': { status: 500, title: 'A secret of the route is missing or invalid' },
  'origin-unreachable': { status: 502, title: 'The origin is unreachable' },
  'origin-protocol': { status: 502, title: 'The origin sent an invalid HTTP response' },
  'no-backend': { status: 503, title: 'No backend is available' },
  overloaded: { status: 503, title: 'All backends are at capacity, and the queue is full' },
  'cache-overloaded': { status: 503, title: 'The cache is overloaded' },
  'auth-unavailable': { status: 503, title: 'The auth service is unavailable' },
  'no-config': { status: 503, title: 'The edge has no configuration yet' },
  'origin-timeout': { status: 504, title: 'The origin timed out' },
  'cannot-revalidate': { status: 504, title: 'The cached response could not be revalidated' },
  'not-cached': { status: 504, title: 'The request is only-if-cached, and no response is cached' },
  loop: { status: 508, title: 'Loop detected' },
} as const;

export type EdgeErrorCode = keyof typeof EDGE_ERRORS;

export interface EdgeError {
  readonly code: EdgeErrorCode;
  /** Names the action, the subject and the current value. */
  readonly detail: string;
  readonly retryAfterSeconds?: number;
  /** Overrides the default status of the code. */
  readonly status?: number;
  readonly fields?: Fields;
  /** Another server's headers and body, which are sent instead of the edge's own. */
  readonly relayed?: { readonly fields: Fields; readonly body: Uint8Array | null };
}

/** Errors whose detail names pools and backends, which only the operator may see. Each has the text for visitors. */
const OPERATOR_ONLY_ERRORS = {
  'origin-unreachable':
    'The origin is down, its DNS lookup failed, its certificate is not trusted, or it closed the connection. ',
  'origin-protocol': '',
  'origin-timeout': '',
  'no-backend': '',
  overloaded: '',
  'cannot-revalidate': '',
  'auth-unavailable': '',
} as const satisfies Partial<Record<EdgeErrorCode, string>>;

export function isOperatorOnly(code: EdgeErrorCode): code is keyof typeof OPERATOR_ONLY_ERRORS {
  return Object.hasOwn(OPERATOR_ONLY_ERRORS, code);
}

/** The error as visitors see it: with the id by which the operator finds the cause. */
export function forVisitor(error: EdgeError, requestId: string): EdgeError {
  if (!isOperatorOnly(error.code)) return error;
  const detail = `${OPERATOR_ONLY_ERRORS[error.code]}The site operator can find the cause in the events under request id ${requestId}`;
  return { ...error, detail };
}

/**
 * `problem` begins with the path of the setting within the route. Clients see it too, so the route is named by its
 * index and not its id.
 */
export function secretUnavailable({ routes }: Config, { id }: Route, problem: string): EdgeError {
  const index = routes.findIndex((route) => route.id === id);
  return { code: 'secret-unavailable', detail: `routes[${index}].${problem}` };
}

/** `bytes`: null if the length is unknown. */
export function bodyTooLarge(bytes: number | null, bytesMax: number): EdgeError {
  const has = bytes === null ? 'more' : bytes;
  const detail = `Cannot accept the request body: the limit is ${bytesMax} bytes, and it has ${has}`;
  return { code: 'body-too-large', detail };
}

export function internalError(cause: unknown): EdgeError {
  console.error('roundel: a request failed in the edge', cause);
  return { code: 'internal', detail: 'Internal error: see the log for details' };
}

export function edgeError(request: Request, requestId: string, error: EdgeError): Response {
  const { title } = EDGE_ERRORS[error.code];
  const { status = EDGE_ERRORS[error.code].status, fields = [], relayed } = error;
  if (relayed !== undefined) {
    const body = request.method === 'HEAD' || status === 304 ? null : relayed.body;
    return new Response(body, { status, headers: headersOf(relayed.fields) });
  }
  const problem = {
    type: `urn:roundel:problem:${error.code}`,
    title,
    status,
    detail: error.detail,
    requestId,
  };
  const asHtml = prefersHtml(request.headers.get('accept'));
  const headers = new Headers({
    'content-type': asHtml ? 'text/html; charset=utf-8' : 'application/problem+json',
    // The error may be over in a moment, so no cache may keep it.
    'cache-control': 'no-store',
    'x-content-type-options': 'nosniff',
  });
  if (error.retryAfterSeconds !== undefined) headers.set('retry-after', String(error.retryAfterSeconds));
  for (const [name, value] of fields) headers.set(name, value);
  const body = request.method === 'HEAD' ? null : asHtml ? htmlPage(problem) : JSON.stringify(problem);
  return new Response(body, { status, headers });
}

/** HTML only if the client prefers it to JSON (RFC 9110 §12.5.1), as browsers do and tools do not. */
export function prefersHtml(accept: string | null): boolean {
  if (!accept?.toLowerCase().includes('html')) return false;
  const weightOf = (wanted: readonly string[]): number => {
    for (const type of wanted) {
      const weight = weights.get(type);
      if (weight !== undefined) return weight;
    }
    return 0;
  };
  const weights = new Map<string, number>();
  for (const range of accept.split(',')) {
    const [type = '', ...parameters] = range.split(';').map((part) => part.trim().toLowerCase());
    const q = parameters.find((parameter) => parameter.startsWith('q='));
    const weight = q === undefined ? 1 : Number(q.slice(2));
    weights.set(type, Number.isFinite(weight) ? weight : 0);
  }
  const json = weightOf(['application/problem+json', 'application/json', 'application/*', '*/*']);
  return weightOf(['text/html', 'application/xhtml+xml']) > json;
}

function htmlPage(problem: { title: string; status: number; detail: string; requestId: string }): string {
  const text = (value: string): string =>
    value.replace(/[&<>"]/g, (character) => `&#${character.charCodeAt(0)};`);
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<title>${problem.status} ${text(problem.title)}</title>
<h1>${text(problem.title)}</h1>
<p>${text(problem.detail)}</p>
<p><small>${problem.status} · request ${text(problem.requestId)}</small></p>
</html>
`;
}
