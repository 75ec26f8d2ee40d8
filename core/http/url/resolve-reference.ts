// Resolves a URI reference, as in Location, against the URL of the request (RFC 3986 §5.2). Only for http and https.
import { withoutDotSegments } from './dot-segments.ts';
import { parseTarget, type Target } from './target.ts';

type Base = Pick<Target, 'scheme' | 'host' | 'path' | 'query'>;

/**
 * Absolute URL without fragment and dot segments. Null if the reference has another scheme, or a scheme without "//".
 * O(n).
 */
export function resolveReference(base: Base, reference: string): string | null {
  const hash = reference.indexOf('#');
  const text = hash === -1 ? reference : reference.slice(0, hash);
  const scheme = /^([A-Za-z][A-Za-z0-9+.-]*):/.exec(text)?.[1]?.toLowerCase();
  if (scheme !== undefined) {
    return scheme === 'http' || scheme === 'https' ? absolute(scheme, text.slice(scheme.length + 1)) : null;
  }
  if (text.startsWith('//')) return absolute(base.scheme, text);
  const origin = `${base.scheme}://${base.host}`;
  if (text === '') return origin + base.path + base.query;
  if (text.startsWith('?')) return origin + base.path + text;
  const { path, query } = splitQuery(text);
  const merged = path.startsWith('/') ? path : base.path.slice(0, base.path.lastIndexOf('/') + 1) + path;
  return origin + withoutDotSegments(merged) + query;
}

/** True if the reference, found in a response to `target`, names that same URL. O(n). */
export function refersTo(reference: string, target: Target): boolean {
  const named = parseTarget(resolveReference(target, reference) ?? '');
  return named.type === 'target' && named.canonicalUrl === target.canonicalUrl;
}

/** Null unless `rest` starts with "//" (so for "http:a"). */
function absolute(scheme: string, rest: string): string | null {
  const parts = /^\/\/([^/?]*)([^?]*)(.*)$/s.exec(rest);
  if (parts === null) return null;
  const [, authority = '', path = '', query = ''] = parts;
  return `${scheme}://${authority}${withoutDotSegments(path || '/')}${query}`;
}

function splitQuery(text: string): { path: string; query: string } {
  const mark = text.indexOf('?');
  return mark === -1 ? { path: text, query: '' } : { path: text.slice(0, mark), query: text.slice(mark) };
}
