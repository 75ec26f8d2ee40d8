// The forwarding headers with which a request arrives: what a client claims, and what a trusted proxy makes of that.
import type { Dice } from './dice.ts';
import type { Plan } from './plan.ts';
import type { ClientRequest, HeaderMap } from './types.ts';
import { LOCAL_PROXY, USERS } from './users.ts';

/** Some frameworks serve the path in such a header instead of the request's. */
export const URL_OVERRIDES = ['x-original-url', 'x-rewrite-url', 'x_original_url'];
/** CGI-style servers read these as the headers that the edge writes. */
export const LOOKALIKES = ['x_forwarded_for', 'x_forwarded_host'];

type Sender = Pick<ClientRequest, 'user' | 'host' | 'scheme'>;

/** A trusted proxy adds the true address to whatever the client claimed. */
export function proxyHeaders(
  { proxy, isTrustedByAll, pick, chance }: Plan,
  { user, host, scheme }: Sender,
): HeaderMap {
  const forged = pick(USERS).address;
  const chain = chance(0.3) ? [forged, user.address] : [user.address];
  const forwarded = chain.map((ip) => (ip.includes(':') ? `for="[${ip}]"` : `for=${ip}`)).join(', ');
  // Cloudflare overwrites X-Forwarded-Proto.
  const headers: HeaderMap =
    scheme === 'https'
      ? { forwarded: `${forwarded};proto=https` }
      : pick<HeaderMap>([{ 'x-forwarded-for': chain.join(', ') }, { forwarded }]);
  if (isTrustedByAll && chance(0.5)) {
    headers.host = 'edge.test';
    if (headers.forwarded) headers.forwarded += `;host="${host}"`;
    else headers['x-forwarded-host'] = host;
  }
  if (proxy === LOCAL_PROXY && chance(0.3)) headers['cf-connecting-ip'] = forged;
  return headers;
}

/** Like nginx and HAProxy with their usual settings, this proxy sets `X-Forwarded-For` and passes on all else. */
export function passedOnHeaders(plan: Plan, { user, host }: Sender): HeaderMap {
  const { neighbor = 'other.test', pick } = plan;
  const otherHost = host === neighbor ? plan.host : neighbor;
  const { address } = pick(USERS);
  const claims = pick<HeaderMap>([
    { 'x-forwarded-host': otherHost },
    { 'x-forwarded-host': pick([otherHost, 'other.test']) },
    { forwarded: `for="${address}";host=${otherHost};proto=https` },
    { connection: pick(['x-forwarded-for', 'keep-alive, X-Forwarded-For, X-Forwarded-Host']) },
    { connection: 'x-forwarded-for', forwarded: `for=${USERS[0].address}` },
    { [pick(URL_OVERRIDES)]: '/admin/page' },
    { [pick(LOOKALIKES)]: address },
  ]);
  return { ...claims, 'x-forwarded-for': user.address };
}

/** The headers that a client forges when it connects to the edge directly. */
export function forgedHeaders({ pick, chance }: Dice): HeaderMap {
  if (chance(0.7)) return {};
  const [{ address }] = USERS;
  return pick<HeaderMap>([
    { 'x-forwarded-for': address },
    { 'x-real-ip': address },
    { forwarded: `for=${address}` },
    { 'x-forwarded-host': 'other.test' },
    { 'x-forwarded-proto': 'https' },
    { [pick([...URL_OVERRIDES, ...LOOKALIKES])]: address },
  ]);
}
