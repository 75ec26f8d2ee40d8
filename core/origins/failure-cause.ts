// Explains why a backend could not be reached. workerd tells a Worker little: "Network connection lost." if a
// connection was refused or broke off, "internal error" if a name does not resolve or a TLS handshake failed. A test
// connection to the server (look.ts) tells these cases apart.
import { type Look, type Looker, lookAt } from './look.ts';
import { hostnameOf, isAddress } from './way.ts';

const BROKEN = /^Network connection lost/;
const INTERNAL = /^internal error\b/;
/** Reported for a socket that does not open, whatever the reason. */
const NOT_OPENED = /^proxy request failed/;

/**
 * `said`: the message of fetch's error; `origin`: scheme://host[:port] of the backend. Null if nothing more is known.
 */
export function failureCause(said: string, look: Look, origin: string): string | null {
  if (look === 'silent') return 'connection timed out';
  if (look === 'closed') {
    if (BROKEN.test(said)) return 'connection refused';
    if (!INTERNAL.test(said)) return null;
    return isAddress(hostnameOf(origin)) ? 'host unreachable' : 'DNS lookup failed';
  }
  if (BROKEN.test(said)) return 'connection closed before a valid HTTP response';
  const isUnopened = INTERNAL.test(said) || NOT_OPENED.test(said);
  return isUnopened && origin.startsWith('https:') ? TLS_FAILED : null;
}

/** workerd writes the exact reason only into its own log. */
const TLS_FAILED =
  'TLS handshake failed: the certificate is untrusted, expired or for another ' +
  'name, or the server does not speak TLS (see the workerd log)';

export interface Found {
  readonly look: Look;
  /** What is wrong, in words. */
  readonly cause: string;
}

/**
 * Makes a test connection. If the error came from a socket, which gives no cause, it also sends a request by fetch
 * and uses that error. Never rejects.
 */
export function findCause(looker: Looker, said: string, origin: string, limitMs: number): Promise<Found> {
  return lookAt(looker, origin, limitMs).then((look): Found | Promise<Found> => {
    const cause = failureCause(said, look, origin);
    if (cause !== null) return { look, cause };
    // The reference is a new number for each failure.
    const asSaid = { look, cause: said.replace(/; reference = \w+$/, '') };
    if (look === 'open' || !NOT_OPENED.test(said)) return asSaid;
    return looker.fetchHead(`${origin}/`).then(
      () => asSaid,
      (error: unknown) => {
        const saidNow = error instanceof Error ? error.message : String(error);
        return { look, cause: failureCause(saidNow, look, origin) ?? asSaid.cause };
      },
    );
  });
}
