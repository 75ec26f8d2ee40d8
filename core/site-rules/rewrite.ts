// The policy of a route's `rewrite`: how its paths are filled, which response the client gets, and what is left of the
// headers of a page that is sent with another status.
import { type EditableHeaders, isControl } from '../http/caching/keep-private.ts';
import type { Fields } from '../http/fields.ts';

export interface Rewrite {
  readonly paths: readonly string[];
  readonly onStatus?: readonly number[] | undefined;
  readonly keepStatus: boolean;
}

const PLACEHOLDER = /\{path(?:\.([1-9]))?\}/g;

/** Each may be escaped any number of times, since a chain of servers may decode it as often. */
const SEPARATOR = String.raw`[/\\]|%(?:25)*(?:2f|5c)`;
const DOT_SEGMENT = new RegExp(
  String.raw`(?:${SEPARATOR})(?:\.|%(?:25)*2e){1,2}(?=${SEPARATOR}|;|%(?:25)*3b|$)`,
  'i',
);

/** True if every request is rewritten, before the cache or a pool of the route is asked. */
export const isUnconditional = (rewrite: Rewrite | undefined): boolean =>
  rewrite !== undefined && rewrite.onStatus === undefined;

/** Returns why this is no entry of `rewrite.paths`, or null. */
export function rewritePathProblem(template: string): string | null {
  if (!/^(?:\/|\{path\})/.test(template)) return 'must begin with "/" or "{path}"';
  if (/[?#]/.test(template)) return 'must be a path without "?" or "#"';
  const sample = template.replace(PLACEHOLDER, (_, number?: string) => (number ? 'x' : '/x'));
  if (/[{}]/.test(sample)) return 'must have no placeholders but {path} and {path.1} to {path.9}';
  if (/[^\x21-\x7e]|\\|%(?![\da-f]{2})|%00/i.test(sample))
    return 'must be percent-encoded, without spaces, backslashes or "%00"';
  return DOT_SEGMENT.test(sample) ? 'must have no "." or ".." segment' : null;
}

/** The highest N of any `{path.N}`; 0 if there is none. */
export const wildcardsNeeded = (template: string): number =>
  Math.max(0, ...[...template.matchAll(PLACEHOLDER)].map(([, number = 0]) => Number(number)));

/**
 * Returns null if the result has a dot segment. Resolving it would let a client leave the directory that the template
 * names. `wildcards`: what each `*` of the route's pattern matched.
 */
export function fillPath(template: string, path: string, wildcards: readonly string[]): string | null {
  // The odd pieces are the numbers of the placeholders, and undefined for `{path}`.
  const filled = template.split(PLACEHOLDER).reduce((made, piece: string | undefined, index) => {
    const text = piece === undefined ? path : index % 2 === 0 ? piece : (wildcards[Number(piece) - 1] ?? '');
    return made + (made.endsWith('/') ? text.replace(/^\/+/, '') : text);
  });
  return DOT_SEGMENT.test(filled) ? null : filled;
}

/** How a pass through the routes ended. */
export interface PassResult {
  readonly status: number;
  /** `response`: from an origin, the cache or `respond`. `rejection`: by a site rule. `error`: of the edge. */
  readonly kind: 'response' | 'rejection' | 'error' | 'no-route';
}

/** True if the result is one that `onStatus` replaces. */
export function triggers({ onStatus = [] }: Rewrite, { status, kind }: PassResult): boolean {
  const isReplaceable = kind === 'response' || (kind === 'error' && status >= 502 && status <= 504);
  return isReplaceable && onStatus.includes(status);
}

/** True if the client gets this result of a candidate. Otherwise the next one is tried. */
export function wins(rewrite: Rewrite, result: PassResult): boolean {
  if (rewrite.keepStatus) return result.kind === 'response' && result.status === 200;
  return result.kind !== 'no-route' && !triggers(rewrite, result);
}

const OF_CLIENTS_COPY = /^(?:range|if-(?:range|match|none-match|modified-since|unmodified-since))$/;

/** The request headers for a page that is sent with another status, and so must come whole. */
export const forWholePage = (fields: Fields): Fields =>
  fields.filter(([name]) => !OF_CLIENTS_COPY.test(name));

const OF_PAGES_URL = /^(?:etag|last-modified|expires|accept-ranges|content-location|retry-after)$/;

/** No cache may take the page for the content of the requested URL. `retryAfter` is that of the first response. */
export function asErrorPage(headers: EditableHeaders, retryAfter: string | null): void {
  for (const name of [...headers.keys()])
    if (OF_PAGES_URL.test(name) || isControl(name)) headers.delete(name);
  headers.set('cache-control', 'no-store');
  if (retryAfter !== null) headers.set('retry-after', retryAfter);
}
