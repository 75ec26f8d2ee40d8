// What must happen in a run. The oracle mostly asserts absences, which prove nothing without these controls.
import { type Case, isCovered } from './oracle.ts';
import { readPath, SERVERS } from './path-readers.ts';
import { guardOf, refusalOf } from './route-meaning.ts';
import type { Delivery } from './types.ts';

type Control = (one: Case) => unknown;

/** fetch always sends the backend's address as `Host`. */
const hasSiteHost = ({ headers }: Delivery) => headers.host?.startsWith('site');

const TRANSPORTS: Record<string, (delivery: Delivery, one: Case) => unknown> = {
  fetch: (sent) => sent.pool === 'fetch' && !sent.headers.upgrade && sent.headers.connection !== 'close',
  socket: (sent) => sent.pool === 'socket' && !sent.headers.upgrade && hasSiteHost(sent),
  'WebSocket over fetch': (sent, { status }) => status === 101 && !hasSiteHost(sent),
  'WebSocket over a socket': (sent, { status }) => status === 101 && hasSiteHost(sent),
  'mirror over fetch': (sent) => sent.headers['roundel-mirror'] && !hasSiteHost(sent),
  'mirror over a socket': (sent) => sent.headers['roundel-mirror'] && hasSiteHost(sent),
  'background refresh': (sent, { isHit }) => isHit && !sent.headers['roundel-mirror'],
  split: (sent) => sent.pool === 'canary',
  'fallback pool': (sent) => sent.pool === 'fallback',
};

/** The serving route would let it pass, but the route of the resource does not. */
const isStoppedDetour: Control = ({ site, request, route, status, source }) =>
  !source &&
  !refusalOf(route, request) &&
  status === refusalOf(guardOf(site, request, readPath(site.server, request.path)), request);

export const CONTROLS: Record<string, Control> = {
  'ordinary request served': ({ request, source }) => request.isOrdinary && source?.resource,
  'odd spelling served': ({ request, source }) => !request.isOrdinary && source?.resource,
  'served by an allowlist': ({ route, source }) => route.allow && source?.resource,
  'served under the rules of another route': ({ guards: [, other] }) => other?.basicAuth ?? other?.allow,
  'served through a proxy': ({ request, route, source }) =>
    request.peer !== request.user.address && route.allow && source,
  'Authorization forwarded': ({ deliveries }) =>
    deliveries.some(({ headers }) => headers.authorization?.startsWith('Basic')),
  'cookie set': ({ headers }) => headers['set-cookie'],
  hit: ({ isHit }) => isHit,
  'hit behind a password': ({ isHit, route }) => isHit && route.basicAuth,
  'hit by a route TTL': ({ isHit, source }) =>
    isHit && ['post', 'cart'].includes(source?.resource?.name ?? ''),
  'hit on a redirect': ({ isHit, status }) => isHit && status === 301,
  "hit on the user's own page": ({ isHit, source, request }) => isHit && source?.user === request.user.name,
  'hit on an old version that was not purged': ({ source, purges }) =>
    source && source.version < purges.length,
  'explained hit': ({ explanation }) => explanation?.cache.decision === 'hit',
  'explained refusal': ({ explanation }) => explanation?.cache.decision === 'refused',
};
for (const status of [400, 401, 403, 410, 429]) {
  CONTROLS[`refused with ${status}`] = (one) => one.status === status;
}
for (const server of SERVERS) {
  CONTROLS[`spelling for ${server} stopped`] = (one) => one.site.server === server && isStoppedDetour(one);
}
for (const by of ['urls', 'prefixes', 'tags']) {
  CONTROLS[`hit after a purge of ${by}`] = (one) =>
    one.isHit && one.purges.some((purge) => purge.by === by && isCovered(one, purge));
}
for (const [name, isUsed] of Object.entries(TRANSPORTS)) {
  CONTROLS[`${name} behind a password`] = (one) =>
    one.route.basicAuth && one.deliveries.some((sent) => isUsed(sent, one));
}
