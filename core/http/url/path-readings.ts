// Lists the ways in which common origin servers may interpret a request's path (its "readings"), such as with %2F
// decoded or ";parameters" removed. The edge forwards the original bytes and does not know what its origins run, so
// access rules must hold for each reading.
import { withoutDotSegments } from './dot-segments.ts';
import { usualSpelling } from './url-spelling.ts';

const withoutParameters = (path: string): string => path.replace(/;[^/]*/g, '');

/** An origin, or a chain of them, may take any subset of these steps. */
const STEPS: readonly ((path: string) => string)[] = [
  // Tomcat and Jetty remove ";parameters" before they decode.
  withoutParameters,
  usualSpelling,
  // nginx, WSGI and Go.
  (path) => path.replaceAll('%2F', '/'),
  // IIS, and file servers on Windows.
  (path) => path.replaceAll('%5C', '/'),
  // Tomcat behind a proxy that decodes.
  withoutParameters,
  // nginx and Apache.
  (path) => withoutDotSegments(path.replace(/\/{2,}/g, '/')),
  // WordPress, Laravel and Symfony route by what follows their front controller.
  (path) => path.replace(/\/index\.php\//i, '/'),
  // What follows the name of a script is its PATH_INFO (RFC 3875 §4.1.5).
  (path) => path.replace(/(\.(?:php\d?|phtml|cgi|as[hmp]x))\/.*/is, '$1'),
];

/** No step changes a path without any of these, which nearly all paths are. */
const MAY_DIFFER = /[%;\u0080-\uffff]|\/\/|\.[a-z\d]{3,5}\//i;

/** These bound the CPU time that a crafted path can take. */
const READINGS_MAX = 64;
const CHARACTERS_MAX = 131_072;

/**
 * Returns the distinct readings, with escapes in upper case, or null if there are too many to check; a request with
 * such a path is then refused.
 */
export function pathReadings(path: string): readonly string[] | null {
  if (!MAY_DIFFER.test(path)) return [path];
  const literal = upperEscapes(path);
  // `new URL(path, base)` takes what follows "//" for a host.
  const readings = new Set([literal, literal.replace(/^\/{2,}[^/]+\/?/, '/')]);
  for (const step of STEPS) {
    for (const reading of [...readings]) readings.add(step(reading));
    if (readings.size > READINGS_MAX || readings.size * path.length > CHARACTERS_MAX) return null;
  }
  return [...readings];
}

/** One text for the spellings of a path, to count them together. */
export function foldedPath(path: string): string {
  const read = MAY_DIFFER.test(path) ? STEPS.reduce((text, step) => step(text), path) : path;
  return withoutTrailingSlash(foldedCase(read));
}

export function upperEscapes(path: string): string {
  return path.includes('%') ? path.replace(/%[0-9a-f]{2}/gi, (text) => text.toUpperCase()) : path;
}

/** Folds letter case as case-insensitive origins do, in percent-encoded UTF-8 too. */
export function foldedCase(path: string): string {
  if (!path.includes('%')) return path.toLowerCase();
  const decoded = path.replace(UTF8_CHARACTERS, decodeURIComponent).normalize();
  // Upper case first, where "ſ" and "ı" equal "s" and "i". A final sigma depends on what follows it.
  return decoded.toUpperCase().toLowerCase().replaceAll('ς', 'σ');
}

/** Well-formed sequences of two and three bytes (RFC 3629 §4), so that decoding cannot throw. */
const UTF8_CHARACTERS =
  /(?:%(?:c[2-9a-f]|d[\da-f]|(?:e0%[ab]|ed%[89]|e[1-9abcef]%[89ab])[\da-f])%[89ab][\da-f])+/gi;

export function withoutTrailingSlash(path: string): string {
  return path.length > 1 && path.endsWith('/') ? path.slice(0, -1) : path;
}
