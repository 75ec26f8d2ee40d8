// Which pool may get a request: by the route, its split, affinity cookies, health checks, discovery and bindings.
import type { Case, Faults } from './cases.ts';
import { isHoldingIn, listedMemberIn } from './discovery.ts';
import { DOMAIN, POOLS, servingPool } from './pools.ts';
import { normalHost } from './route-meaning.ts';
import type { Route } from './types.ts';

/** A WebSocket extends the cookie to this. */
const STREAM_SECONDS = 30 * 86_400;

/** The pools that may serve a request on this route. */
export function poolsOf({ pool = '', split = [] }: Route, heldPool: string | undefined): string[] {
  const own = [pool, ...split.map((part) => part.pool)];
  if (heldPool && own.includes(heldPool)) return [heldPool];
  return (split[0]?.weight === 100 ? own.slice(1) : own).map(servingPool);
}

/** The one of a request's deliveries whose 304 has confirmed the response with these headers, if any. */
export function confirmationOf(responseHeaders: Case['headers'], deliveries: Case['deliveries']) {
  if (!responseHeaders['cache-status']?.includes('fwd-status=304')) return undefined;
  return deliveries.find(({ reply, headers }) => reply.status === 304 && !headers['roundel-mirror']);
}

export function* pools({
  request,
  route,
  deliveries,
  source,
  period,
  heldPool,
  heldMember,
  isHeldOfStream,
  affinityCookie,
  isHit,
  status,
  headers: responseHeaders,
}: Case): Faults {
  const serving = poolsOf(route, heldPool);
  for (const { pool, member, headers } of deliveries) {
    const right = headers['roundel-mirror'] ? [route.mirror?.pool] : serving;
    if (!right.includes(pool)) yield `wrong pool: ${pool} instead of ${right}`;
    const isHeld = pool === heldPool && member === heldMember && isHoldingIn(period.number);
    if (POOLS[pool]?.discovery && member !== listedMemberIn(period.number) && !isHeld)
      yield `unlisted member: ${member} of ${pool}`;
  }

  // A backend that sends the response or confirms it pins the client, unless it fails.
  const served = confirmationOf(responseHeaders, deliveries) ?? (source?.requestId === request.id && source);
  const pinning = served && !isHit && served.reply.status < 500 ? served : undefined;
  const affinity = pinning && POOLS[pinning.pool]?.affinity;
  const [hostname = ''] = normalHost(request).split(':');
  const isStream = status === 101;
  const attributes = affinity &&
    ((isStream && !isHeldOfStream) || heldPool !== pinning?.pool || heldMember !== pinning?.member) && [
      'HttpOnly',
      `Max-Age=${isStream ? STREAM_SECONDS : affinity.ttlSeconds}`,
      'Path=/',
      `SameSite=${affinity.sameSite}`,
      ...(affinity.domain && hostname.endsWith(`.${DOMAIN}`) ? [`Domain=${DOMAIN}`] : []),
      ...(affinity.sameSite === 'None' || request.scheme === 'https' ? ['Secure'] : []),
    ];
  if (
    affinityCookie?.split('; ').slice(1).sort().join() !== (attributes ? attributes.sort().join() : undefined)
  ) {
    yield `wrong affinity cookie: ${affinityCookie}`;
  }
}
