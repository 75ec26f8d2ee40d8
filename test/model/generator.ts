// Makes a site from a seed: routes that combine features, then requests and purges. A site uses only a few
// resources, so that its requests meet in the same rules and cache entries.
import { type Dice, diceOf } from './dice.ts';
import { readPath, SERVERS, type Server } from './path-readers.ts';
import { RESOURCES, type Resource } from './resources.ts';
import { ACCESS_RULES, CONDITIONS, type Feature, FORWARDING } from './route-features.ts';
import { respellHost, respellPath } from './spellings.ts';
import type { ClientRequest, HeaderMap, Purge, Route, Site, Step, User } from './types.ts';
import { ACCOUNTS, basicAuthOf, LOCAL_PROXY, REMOTE_PROXY, USERS } from './users.ts';

export const EDGES = [0, 1];
const STEPS = 32;
const PURGE_STEPS = [14, 24];

interface Plan extends Dice {
  readonly host: string;
  readonly server: Server;
  readonly resources: readonly Resource[];
  readonly proxy: string | null;
  /** Otherwise only the routes that need the client's address trust the proxy. */
  readonly isTrustedByAll: boolean;
}

export function generateSite(seed: number): Site {
  const dice = diceOf(seed);
  const { pick } = dice;
  const host = `site${seed}.test`;
  const server = pick(SERVERS);
  const resources = [pick(RESOURCES), pick(RESOURCES), pick(RESOURCES)];
  const plan: Plan = {
    ...dice,
    host,
    server,
    resources,
    proxy: pick([null, LOCAL_PROXY, REMOTE_PROXY]),
    isTrustedByAll: dice.chance(0.7),
  };

  const count = pick([2, 3, 4, 5]);
  const routes = Array.from({ length: count }, (_, n) =>
    generateRoute(plan, `r${seed}-${n}`, n === count - 1),
  );

  return { seed, host, server, routes, steps: generateSteps(plan, routes, seed) };
}

function generateSteps(plan: Plan, routes: readonly Route[], seed: number): Step[] {
  const { pick, chance } = plan;
  const sent: ClientRequest[] = [];
  let url = generateUrl(plan);
  const next = (isExplained: boolean): ClientRequest => {
    const isReload = sent.length > 0 && chance(0.3);
    const visit = isReload ? pick(sent.slice(-6)) : generateVisit(plan, routes, url);
    const id = `${seed}.${sent.length}`;
    const request = {
      ...visit,
      id,
      headers: { ...visit.headers, 'x-trace': id },
      edge: pick(EDGES),
      isExplained,
    };
    sent.push(request);
    return request;
  };
  return Array.from({ length: STEPS }, (_, n) => {
    if (PURGE_STEPS.includes(n)) return { requests: [next(false)], purge: generatePurge(plan, url.resource) };
    if (chance(0.4)) url = generateUrl(plan);
    return { requests: chance(0.1) ? [next(false), next(false), next(false)] : [next(chance(0.25))] };
  });
}

function generateRoute(plan: Plan, id: string, isCatchAll: boolean): Route {
  const { host, proxy, pick, chance } = plan;
  const route: Route = {
    id,
    // The catch-all also takes any spelling of the host that the other routes miss.
    match: { hosts: [isCatchAll ? `${host}*` : pick([host, host, `${host}:80`])] },
    request: { trustedProxies: [] },
    response: { setHeaders: { 'x-route': id } },
    cache: { key: {} },
  };
  const add = (features: readonly Feature[]) => {
    for (const [probability, addTo] of features) if (chance(probability)) addTo(route, plan);
  };
  if (!isCatchAll) {
    const { directory, name, path } = pick(plan.resources);
    const top = `/${directory.split('/')[1]}`;
    route.match.paths = [pick([`${directory}*`, `${top}/*`, `${top}*`, path, `/*/${name}`, '*.txt', '/*'])];
    add(CONDITIONS);
  }
  if (chance(isCatchAll ? 0.25 : 0.8)) add(ACCESS_RULES);
  if (!route.respond) add(FORWARDING);
  if (proxy && (plan.isTrustedByAll || route.allow || route.deny || route.rateLimit)) {
    route.request.trustedProxies = [proxy];
  }
  return route;
}

interface Url extends Pick<ClientRequest, 'host' | 'path' | 'isOrdinary'> {
  readonly resource: Resource;
  readonly hasQuery: boolean;
}

function generateUrl(plan: Plan): Url {
  const { pick, chance } = plan;
  const resource = pick(plan.resources);
  let { path } = resource;
  if (chance(0.45)) {
    // Mostly a spelling that this site's server understands.
    do path = respellPath(resource.path, plan);
    while (!readPath(plan.server, path) && chance(0.8));
  }
  const host = chance(0.15) ? respellHost(plan.host, plan) : plan.host;
  const isOrdinary = host === plan.host && path === resource.path;
  return { resource, host, path, isOrdinary, hasQuery: chance(resource.status ? 0.7 : 0.25) };
}

function generateVisit(
  plan: Plan,
  routes: readonly Route[],
  url: Url,
): Omit<ClientRequest, 'id' | 'edge' | 'isExplained'> {
  const { proxy, pick, chance } = plan;
  const { host, path, isOrdinary } = url;
  const user = pick(USERS);
  const campaign = `utm_id=${user.name}`;
  const query = url.hasQuery
    ? `?${pick(['page=2', campaign, `page=2&${campaign}`, `${campaign}&page=2`])}`
    : '';
  const isWebSocket = chance(0.06);
  const method = isWebSocket || chance(0.9) ? 'GET' : pick(['HEAD', 'POST']);
  const isProxied = proxy === LOCAL_PROXY || (proxy !== null && chance(0.6));
  const headers: HeaderMap = {
    host,
    ...userHeaders(plan, user),
    ...(isProxied ? proxyHeaders(plan, user, host) : forgedHeaders(plan)),
  };
  if (!isWebSocket && chance(0.05)) {
    const name = pick(['x-lang', 'cookie', 'authorization']);
    // Cloudflare drops a hop-by-hop header before the routes see it, and plain workerd does not.
    if (!routes.some((route) => mayRead(route, name))) headers.connection = name;
  }
  const hasPassword = headers.authorization === basicAuthOf(user.name);
  const peer = isProxied ? proxy : user.address;
  return { user, hasPassword, peer, method, isWebSocket, host, path, query, headers, isOrdinary };
}

function mayRead({ match, basicAuth }: Route, header: string): boolean {
  if (header === 'cookie') return match.cookies !== undefined;
  return match.headers !== undefined || (header === 'authorization' && basicAuth !== undefined);
}

function userHeaders({ pick, chance }: Dice, { name }: User): HeaderMap {
  const headers: HeaderMap = {};
  const session = `session_0a1b=${name}`;
  if (chance(0.5)) headers.cookie = pick([session, `theme=dark; ${session}`, 'theme=dark']);
  // Only one wrong password, because the edge has a budget for them.
  if (chance(0.45))
    headers.authorization = name in ACCOUNTS ? basicAuthOf(name) : basicAuthOf('user1', 'wrong');
  else if (chance(0.1)) headers.authorization = `Bearer ${name}`;
  if (chance(0.3)) headers['x-lang'] = pick(['de', 'fr', 'es']);
  if (chance(0.05)) headers[pick(['proxy-authorization', 'roundel-explain'])] = 'for-the-edge';
  return headers;
}

/** A trusted proxy adds the true address to whatever the client claimed. */
function proxyHeaders(
  { proxy, isTrustedByAll, pick, chance }: Plan,
  { address }: User,
  host: string,
): HeaderMap {
  const forged = pick(USERS).address;
  const chain = chance(0.3) ? [forged, address] : [address];
  const forwarded = chain.map((ip) => (ip.includes(':') ? `for="[${ip}]"` : `for=${ip}`)).join(', ');
  const headers = pick<HeaderMap>([{ 'x-forwarded-for': chain.join(', ') }, { forwarded }]);
  if (isTrustedByAll && chance(0.5)) {
    headers.host = 'edge.test';
    if (headers.forwarded) headers.forwarded += `;host="${host}"`;
    else headers['x-forwarded-host'] = host;
  }
  if (proxy === LOCAL_PROXY && chance(0.3)) headers['cf-connecting-ip'] = forged;
  return headers;
}

function forgedHeaders({ pick, chance }: Dice): HeaderMap {
  if (chance(0.7)) return {};
  const [{ address }] = USERS;
  return pick<HeaderMap>([
    { 'x-forwarded-for': address },
    { 'x-real-ip': address },
    { forwarded: `for=${address}` },
    { 'x-forwarded-host': 'other.test' },
  ]);
}

function generatePurge({ host, pick, chance }: Plan, { path, directory, name }: Resource): Purge {
  const [by, value] = pick([
    ['urls', `http://${host}${path}`],
    ['prefixes', `http://${host}${pick([directory, '/'])}`],
    ['tags', `${host}/${name}`],
  ]);
  return { by, value, isStrict: chance(0.3) };
}
