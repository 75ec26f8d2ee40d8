// The forward auth protocol, as nginx's `auth_request`, Caddy and Traefik speak it: the headers of the request to the
// auth service, and what its response means.
import { type Fields, fieldLines } from '../http/fields.ts';
import { asOriginReads } from '../http/forwarding/header-names.ts';

/** A longer body of a denial is truncated. */
export const DENIAL_BYTES_MAX = 65_536;

/**
 * These concern the client's own body or the resource that it wants, or could misstate its method and URL to the
 * service.
 */
const WITHHELD =
  /^(?:(?:content|if|x-original)-.*|range|expect|upgrade|accept-encoding|x-forwarded-(?:method|uri))$/;

/** `forwarded`: the client's headers with the edge's forwarding headers. O(fields). */
export function authRequestFields(forwarded: Fields, method: string, pathAndQuery: string): Fields {
  return [
    ...forwarded.filter(([name]) => !WITHHELD.test(asOriginReads(name))),
    // A compressed denial could not be truncated.
    ['accept-encoding', 'identity'],
    ['x-forwarded-method', method],
    ['x-forwarded-uri', pathAndQuery],
  ];
}

export type Verdict = 'admit' | 'deny' | 'unavailable';

export function verdictOf(status: number): Verdict {
  if (status >= 200 && status <= 299) return 'admit';
  return status >= 300 && status <= 499 ? 'deny' : 'unavailable';
}

const RELAYED = new Set(['location', 'www-authenticate', 'retry-after', 'set-cookie', 'content-type']);

/** The headers of a denial that the client gets. */
export function denialFields(response: Fields): Fields {
  return [...response.filter(([name]) => RELAYED.has(name)), ['cache-control', 'no-store']];
}

/**
 * Of the Set-Cookie lines of all admissions, returns the last for each cookie. A cookie that the response sets itself
 * (`present`) is left alone, or a renewed session would undo a sign-out.
 */
export function cookiesToAdd(lines: readonly string[], present: readonly string[]): string[] {
  const last = new Map(lines.map((line) => [cookieIdOf(line), line]));
  for (const line of present) last.delete(cookieIdOf(line));
  return [...last.values()];
}

/** A cookie replaces one with the same name, domain and path (RFC 6265 §5.3). */
function cookieIdOf(line: string): string {
  const domain = /;\s*domain\s*=\s*\.?([^;]*)/i.exec(line)?.[1]?.trim().toLowerCase();
  const path = /;\s*path\s*=([^;]*)/i.exec(line)?.[1]?.trim();
  return [line.split('=', 1)[0]?.trim(), domain, path].join(';');
}

/** The value of each copied header by its lower-case name; null if the service sent none. */
export type Identity = ReadonlyMap<string, string | null>;

export function copiedIdentity(copyHeaders: readonly string[], response: Fields): Identity {
  return new Map(
    copyHeaders.map((written) => {
      const name = written.toLowerCase();
      const lines = fieldLines(response, name);
      return [name, lines.length === 0 ? null : lines.join(name === 'cookie' ? '; ' : ', ')];
    }),
  );
}

/** Returns a header that is not UTF-8. Its bytes are lost, so two users could end up with one name. */
export function undecodableHeader(identity: Identity): string | undefined {
  return [...identity].find(([, value]) => value?.includes('\ufffd'))?.[0];
}
