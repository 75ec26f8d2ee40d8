// Which resource a web server serves for a path. test/unit/model/path-readers.test.ts has responses of the real ones.
import { posix } from 'node:path';
import { RESOURCES, type Resource } from './resources.ts';

const index = (keyOf: (path: string) => string) => new Map(RESOURCES.map((one) => [keyOf(one.path), one]));
const FILES = index(decodeURIComponent);
const CASELESS_FILES = index((path) => decodeURIComponent(path).toLowerCase());
const EXPRESS_ROUTES = index((path) => path.toLowerCase());

/** Merges slashes and resolves dot segments. What climbs above the root keeps its `..`, and so names no file. */
const resolved = (path: string) => `/${posix.normalize(`.${path}`)}`;
/** In a URL, a final dot segment leaves a trailing slash. */
const resolvedAsUrl = (path: string) => resolved(path.replace(/\/\.\.?$/, '$&/'));
const file = (path: string) => FILES.get(resolved(decodeURIComponent(path)));
const withBackslashes = (path: string) => resolved(decodeURIComponent(path).replaceAll('\\', '/'));

const READERS = {
  nginx: (path) => FILES.get(resolvedAsUrl(decodeURIComponent(path))),
  // AllowEncodedSlashes is off by default, and applies after dot segments are resolved.
  apache(path) {
    const normal = resolvedAsUrl(path.replace(/%2e/gi, '.'));
    return /%2f/i.test(normal) ? undefined : file(normal);
  },
  // The router ignores case and a trailing slash, and decodes nothing. `express.static` comes after it.
  express: (path) => EXPRESS_ROUTES.get(path.toLowerCase().replace(/\/$/, '')) ?? file(path),
  // With `allowBackslash` and `encodedSolidusHandling="decode"`, its most lenient settings.
  tomcat: (path) => FILES.get(withBackslashes(path.replace(/;[^/]*/g, ''))),
  iis: (path) => CASELESS_FILES.get(withBackslashes(path).toLowerCase().replace(/\/$/, '')),
} satisfies Record<string, (path: string) => Resource | undefined>;

export type Server = keyof typeof READERS;
export const SERVERS = Object.keys(READERS) as Server[];

export function readPath(server: Server, path: string): Resource | undefined {
  try {
    return READERS[server](path);
  } catch (error) {
    if (error instanceof URIError) return undefined;
    throw error;
  }
}
