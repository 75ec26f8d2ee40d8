// Parses and validates the URL of a request (its target) once, so that it is routed, cached, purged and forwarded by
// the same bytes. Dot segments are resolved here, before anything else uses the path. Everything else stays as
// received: a general URL parser would change more, and the cache key would then differ from the path that the origin
// gets.

import { formatIp, parseIp } from '../ip.ts';
import { URL_BYTES_MAX } from '../request-limits.ts';
import { withoutDotSegments } from './dot-segments.ts';

export interface Target {
  readonly type: 'target';
  readonly scheme: 'http' | 'https';
  /** In lower case, without a trailing dot and the default port. IPv6 is in brackets. */
  readonly host: string;
  /** From "/" up to "?", without dot segments and otherwise as received. "/" if the URL has no path. */
  readonly path: string;
  /** From "?" to the end, as received; "" if there is none ("/a?" and "/a" are two URLs). */
  readonly query: string;
  readonly pathAndQuery: string;
  readonly canonicalUrl: string;
  /** Some origins and proxies read the path as another one, or as the end of a line. So nothing is cached for it. */
  readonly mayBeMisread: boolean;
}

export type BadTargetReason =
  | 'not-absolute-http'
  | 'userinfo'
  | 'bad-host'
  | 'bad-port'
  /**
   * ".." next to an encoded separator or before ";": a server that decodes before it resolves would get another path than the
   * routes were checked with.
   */
  | 'dot-segment'
  /** "\" in the path, NUL even if encoded, and characters that are never unescaped in URLs. */
  | 'forbidden-character'
  | 'fragment';

export type ParsedTarget =
  Target | { readonly type: 'bad-target'; readonly reason: BadTargetReason } | { readonly type: 'too-long' };

const DEFAULT_PORTS = { http: '80', https: '443' } as const;

/** RFC 3986 §3.2.2 reg-name, restricted to the characters of host names, without empty labels. */
const HOST_NAME = /^[a-z0-9_-]+(?:\.[a-z0-9_-]+)*$/;

/** Nearly no path matches, which saves the three tests below. */
const IS_ODD = /\\|%(?:00|0a|0d|5c)|(?:\.|%2e)(?:%2f|;|%3b)|%2f(?:\.|%2e)/i;
const FORBIDDEN = /\\|%00/;
/** For some origins an encoded slash or backslash ends a segment, and ";" begins parameters that they ignore. */
const CLIMBS = /%(?:2f|5c)(?:\.|%2e){2}(?=[/;]|%(?:2f|5c|3b)|$)|\/(?:\.|%2e){2}(?:;|%(?:2f|5c|3b))/i;
/** These, however, may be part of a file name. */
const MAY_BE_MISREAD = /%(?:0a|0d|5c)|%2f(?:\.|%2e)(?=\/|%2f|$)|\/(?:\.|%2e)%2f/i;

/** Never unescaped in a URL. U+FFFD stands for bytes that are not UTF-8; such URLs would all share one key. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: it searches for control characters.
const NEVER_RAW = /[\x00-\x20\x7f\ufffd]/;

/** `url` is absolute: the runtime's text of the request, which joins scheme, Host header and raw target. O(n). */
export function parseTarget(url: string): ParsedTarget {
  if (url.length > URL_BYTES_MAX) return { type: 'too-long' };
  const start = /^(https?):\/\//i.exec(url);
  if (!start) return badTarget('not-absolute-http');
  const scheme = start[1]?.toLowerCase() === 'https' ? 'https' : 'http';
  if (NEVER_RAW.test(url)) return badTarget('forbidden-character');
  if (url.includes('#')) return badTarget('fragment');

  const hostStart = start[0].length;
  const hostEnd = authorityEnd(url, hostStart);
  const host = parseHost(url.slice(hostStart, hostEnd), scheme);
  if (typeof host !== 'string') return host;

  const mark = url.indexOf('?', hostEnd);
  const queryStart = mark === -1 ? url.length : mark;
  const sentPath = url.slice(hostEnd, queryStart) || '/';
  const isOdd = IS_ODD.test(sentPath);
  if (isOdd && FORBIDDEN.test(sentPath)) return badTarget('forbidden-character');
  if (isOdd && CLIMBS.test(sentPath)) return badTarget('dot-segment');
  const path = withoutDotSegments(sentPath);
  const query = url.slice(queryStart);
  const pathAndQuery = path + query;
  return {
    type: 'target',
    scheme,
    host,
    path,
    query,
    pathAndQuery,
    canonicalUrl: `${scheme}://${host}${pathAndQuery}`,
    mayBeMisread: isOdd && MAY_BE_MISREAD.test(path),
  };
}

/** In the form of `Target.host`. Null if the text is not a host. */
export function canonicalHost(authority: string, scheme: 'http' | 'https'): string | null {
  const host = NEVER_RAW.test(authority) ? null : parseHost(authority, scheme);
  return typeof host === 'string' ? host : null;
}

/** The same path and query on another site. `host` must come from canonicalHost. */
export function targetAs(target: Target, scheme: 'http' | 'https', host: string): Target {
  if (scheme === target.scheme && host === target.host) return target;
  return { ...target, scheme, host, canonicalUrl: `${scheme}://${host}${target.pathAndQuery}` };
}

/** The URL with http and with https. A default port becomes that of the other scheme, and any other port stays. */
export function inBothSchemes(target: Target): Target[] {
  return (['http', 'https'] as const).map((scheme) =>
    targetAs(target, scheme, canonicalHost(target.host, scheme) ?? target.host),
  );
}

function parseHost(authority: string, scheme: 'http' | 'https'): string | ParsedTarget {
  if (authority.includes('@')) return badTarget('userinfo');
  const bracket = authority.lastIndexOf(']');
  const colon = authority.indexOf(':', bracket + 1);
  const name = (colon === -1 ? authority : authority.slice(0, colon)).toLowerCase();
  const port = colon === -1 ? '' : authority.slice(colon + 1);
  if (!/^\d{0,8}$/.test(port) || Number(port) > 65_535) return badTarget('bad-port');

  const canonicalName = bracket === -1 ? hostName(name) : addressLiteral(name);
  if (canonicalName === null) return badTarget('bad-host');
  const shortPort = port === '' ? '' : String(Number(port));
  return shortPort === '' || shortPort === DEFAULT_PORTS[scheme]
    ? canonicalName
    : `${canonicalName}:${shortPort}`;
}

/** The name without the final dot of a fully qualified name, or null. */
function hostName(text: string): string | null {
  const name = text.endsWith('.') ? text.slice(0, -1) : text;
  return HOST_NAME.test(name) ? name : null;
}

/** RFC 3986 §3.2.2: IPv6 in brackets, in its canonical text. */
function addressLiteral(text: string): string | null {
  const inner = text.startsWith('[') && text.endsWith(']') ? text.slice(1, -1) : '';
  const address = inner.includes(':') ? parseIp(inner) : null;
  if (address === null) return null;
  const canonical = formatIp(address);
  return `[${canonical.includes(':') ? canonical : `::ffff:${canonical}`}]`;
}

/** Start of the path or query. A "\" ends the host too, as in some parsers, and is then refused in the path. */
function authorityEnd(url: string, start: number): number {
  let i = start;
  while (i < url.length && !AUTHORITY_ENDS.has(url.charCodeAt(i))) i++;
  return i;
}

const AUTHORITY_ENDS = new Set([0x2f /* / */, 0x3f /* ? */, 0x5c /* \ */]);

function badTarget(reason: BadTargetReason): ParsedTarget {
  return { type: 'bad-target', reason };
}

/** A target's `host` without its port. */
export function hostnameOf(host: string): string {
  return host.replace(/:\d+$/, '');
}
