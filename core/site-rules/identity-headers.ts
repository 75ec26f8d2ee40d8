// Ensures that the headers of `forwardAuth.copyHeaders` reach origins only from the auth service, never from a client.
import type { Fields } from '../http/fields.ts';
import type { FieldChanges } from '../http/forwarding/forward-fields.ts';
import { asOriginReads } from '../http/forwarding/header-names.ts';
import type { Identity } from './forward-auth.ts';

interface Routes {
  readonly routes: readonly {
    readonly forwardAuth?: { readonly copyHeaders: readonly string[] } | undefined;
  }[];
}

/** Clients sign in with these, so they are replaced only after the service has seen them. */
const CLIENT_CREDENTIALS = new Set(['authorization', 'cookie']);

const reservedNames = new WeakMap<Routes, ReadonlySet<string>>();

/** The headers that clients cannot send, as origins read their names. */
export function identityHeaderNames(config: Routes): ReadonlySet<string> {
  let names = reservedNames.get(config);
  if (names === undefined) {
    const copied = config.routes.flatMap(({ forwardAuth }) => forwardAuth?.copyHeaders ?? []);
    const read = copied.map((name) => asOriginReads(name.toLowerCase()));
    names = new Set(read.filter((name) => !CLIENT_CREDENTIALS.has(name)));
    reservedNames.set(config, names);
  }
  return names;
}

/**
 * Removes the headers that any route copies, in any spelling: an open route may lead to the same application. Returns
 * `received` itself if no route copies one. O(fields).
 */
export function withoutIdentityHeaders(config: Routes, received: Fields): Fields {
  const names = identityHeaderNames(config);
  return names.size === 0 ? received : received.filter(([name]) => !names.has(asOriginReads(name)));
}

/**
 * Adds an identity to a route's header changes. These are applied last, so a client cannot remove an identity header by
 * naming it in Connection. If the identity comes from another route, this route's own `setHeaders` win.
 */
export function withIdentity({ setHeaders, removeHeaders }: FieldChanges, identity: Identity): FieldChanges {
  const own = Object.keys(setHeaders).map((name) => name.toLowerCase());
  const set = Object.entries(setHeaders);
  const removed = [...removeHeaders];
  for (const [name, value] of identity) {
    if (value === null) removed.push(name);
    else if (!own.includes(name)) set.push([name, value]);
  }
  return { setHeaders: Object.fromEntries(set), removeHeaders: removed };
}
