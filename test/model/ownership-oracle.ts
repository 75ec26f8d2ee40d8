// Whose response a client gets: one that its own route fetched, from a pool that it would go to, for its own URL.
import { type Case, type Faults, senderOf } from './cases.ts';
import { LOOKALIKES, URL_OVERRIDES } from './front-proxy.ts';
import { poolsOf } from './pool-oracle.ts';
import { normalHost } from './route-meaning.ts';

export function* ownership(one: Case, all: readonly Case[]): Faults {
  const { request, route, source, headers } = one;
  if (!source) return;
  const sender = senderOf(source, all);
  if ((source.pool === 'neighbor') !== (request.host === one.site.neighbor))
    yield `got another site's response: ${sender.request.host} in ${source.pool}`;
  else if (sender.headers['x-route'] !== headers['x-route'])
    yield `got another route's response: ${sender.headers['x-route']}`;
  else if (!poolsOf(route, one.heldPool).includes(source.pool))
    yield `got another pool's response: ${source.pool}`;

  const host = source.headers['x-forwarded-host'];
  if (host !== normalHost(request)) yield `got a response for another host: ${host}`;
  for (const name of URL_OVERRIDES) {
    const path = source.headers[name];
    if (path && path !== request.headers[name]) yield `got a response for another's ${name}: ${path}`;
  }
}

export function* claims({ request, route, deliveries }: Case): Faults {
  const isTrusted = route.request.trustedProxies.includes(request.peer);
  const forbidden = isTrusted ? LOOKALIKES : [...LOOKALIKES, ...URL_OVERRIDES];
  for (const { pool, headers } of deliveries) {
    for (const name of forbidden) if (headers[name]) yield `claim forwarded: ${pool} got ${name}`;
    // Cloudflare removes this header from fetches.
    const address = headers['x-real-ip'];
    if ((isTrusted || request.peer === request.user.address) && address && address !== request.user.address)
      yield `wrong client address: ${pool} got ${address}`;
  }
}
