// Tells which HTTP methods are safe or idempotent, for decisions about cache invalidation and retries. It follows
// IANA's HTTP Method Registry (iana.org/assignments/http-methods, 2026-06-17); an unregistered method is neither.

/** RFC 9110 §9.2.1: the client requests no change. All of these are idempotent too. */
const SAFE: ReadonlySet<string> = new Set(
  'GET HEAD OPTIONS PRI PROPFIND QUERY REPORT SEARCH TRACE'.split(' '),
);

/** RFC 9110 §9.2.2: repeating the request has no further effect. */
const IDEMPOTENT: ReadonlySet<string> = new Set([
  ...SAFE,
  ...['ACL', 'BASELINE-CONTROL', 'BIND', 'CHECKIN', 'CHECKOUT', 'COPY', 'DELETE', 'LABEL', 'LINK', 'MERGE'],
  ...['MKACTIVITY', 'MKCALENDAR', 'MKCOL', 'MKREDIRECTREF', 'MKWORKSPACE', 'MOVE', 'ORDERPATCH', 'PROPPATCH'],
  ...['PUT', 'REBIND', 'UNBIND', 'UNCHECKOUT', 'UNLINK', 'UNLOCK', 'UPDATE', 'UPDATEREDIRECTREF'],
  'VERSION-CONTROL',
]);

/** `method` as it was sent, since methods are case-sensitive. O(1). */
export function isSafe(method: string): boolean {
  return SAFE.has(method);
}

/** `method` as it was sent. O(1). */
export function isIdempotent(method: string): boolean {
  return IDEMPOTENT.has(method);
}
