// What `forwardAuth` promises besides access: origins learn the true user, and no cache in front may keep a response.
import type { Case, Faults } from './cases.ts';
import { IDENTITY_HEADER } from './credential-names.ts';
import { directive } from './freshness.ts';
import { FORGED_HEADERS } from './sign-in.ts';

export function* identity(one: Case): Faults {
  const { request, guards, possibleGuards, deliveries, firstDeliveries, source, headers } = one;
  const isSignedIn = guards.some(({ forwardAuth }) => forwardAuth);
  const maybe = possibleGuards.some(({ forwardAuth }) => forwardAuth) ? [request.user.name] : [];
  const right = isSignedIn ? [request.user.name] : [undefined, ...maybe];
  const beforeRewrite = request.via?.route.forwardAuth ? [request.user.name] : [undefined, ...maybe];
  for (const sent of [...firstDeliveries, ...deliveries]) {
    const users = deliveries.includes(sent) ? right : beforeRewrite;
    for (const name of FORGED_HEADERS) {
      const value = sent.headers[name];
      if (name === IDENTITY_HEADER ? !users.includes(value) : value !== undefined)
        yield `wrong identity: ${sent.pool} got ${name}: ${value}`;
    }
  }
  if (isSignedIn && source && !directive('private', headers) && !directive('no-store', headers))
    yield `protected response may be shared: ${headers['cache-control']}`;
}
