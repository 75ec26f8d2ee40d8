// Explains why a backend could not be reached. workerd's errors are vague: "Network connection lost." if a connection
// was refused or aborted, "internal error" if a name does not resolve or a TLS handshake failed. A connect probe to the
// server (look.ts) distinguishes these cases.
import { type Look, type Looker, lookAt } from './look.ts';
import { hostnameOf, isAddress } from './way.ts';

const BROKEN = /^Network connection lost/;
const INTERNAL = /^internal error\b/;
/** Reported for a socket that does not open, whatever the reason. */
const NOT_OPENED = /^proxy request failed/;

/**
 * `message` is the message of fetch's error; `origin` is the backend's scheme://host[:port]. Returns null if nothing
 * more is known.
 */
export function failureCause(message: string, look: Look, origin: string): string | null {
  if (look === 'silent') return 'connection timed out';
  if (look === 'closed') {
    if (BROKEN.test(message)) return 'connection refused';
    if (!INTERNAL.test(message)) return null;
    return isAddress(hostnameOf(origin)) ? 'host unreachable' : 'DNS lookup failed';
  }
  if (BROKEN.test(message)) return 'connection closed before a valid HTTP response';
  const isUnopened = INTERNAL.test(message) || NOT_OPENED.test(message);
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
export function findCause(looker: Looker, message: string, origin: string, limitMs: number): Promise<Found> {
  return lookAt(looker, origin, limitMs).then((look): Found | Promise<Found> => {
    const cause = failureCause(message, look, origin);
    if (cause !== null) return { look, cause };
    // The reference is a new number for each failure.
    const reported = { look, cause: message.replace(/; reference = \w+$/, '') };
    if (look === 'open' || !NOT_OPENED.test(message)) return reported;
    return looker.fetchHead(`${origin}/`).then(
      () => reported,
      (error: unknown) => {
        const fetchMessage = error instanceof Error ? error.message : String(error);
        return { look, cause: failureCause(fetchMessage, look, origin) ?? reported.cause };
      },
    );
  });
}
