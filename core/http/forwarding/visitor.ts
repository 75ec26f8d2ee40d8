// Determines the client's IP address and the URL that it requested: from the headers of trusted proxies in front of the
// edge (X-Forwarded-*, otherwise Forwarded of RFC 7239), or from the connection itself. Routing, cache keys, origins
// and balancing strategies all use this result.
import { splitOutsideQuotes } from '../field-syntax.ts';
import { type Fields, fieldValue } from '../fields.ts';
import { canonicalIp, isInNetworks, withoutPort } from '../ip.ts';
import { canonicalHost, type Target, targetAs } from '../url/target.ts';

export interface Peer {
  /** From CF-Connecting-IP, which may be forged, else from the connection. Without port; '' if unknown. */
  readonly clientIp: string;
  /** Address of the connection, if CF-Connecting-IP provides `clientIp` and the runtime shows both. */
  readonly connectionIp?: string;
  /** True on Cloudflare's network. Default false. */
  readonly isOnCloudflare?: boolean;
}

export interface Requester {
  /** The headers as received. */
  readonly received: Fields;
  /** Expensive to determine, and rarely needed. */
  readonly peer: Peer;
  /** The Worker's bindings, for conditions that name a secret. Without them no such condition is met. */
  readonly env?: object | undefined;
}

export interface Arrival extends Peer {
  readonly scheme: 'http' | 'https';
  /** As the peer sent it, with its port. */
  readonly host: string;
  /** The addresses and CIDR ranges of trusted proxies. */
  readonly trustedProxies: readonly string[];
  /** `host` is the one that routing has chosen, so no forwarded host replaces it. Default false. */
  readonly isHostChosen?: boolean;
}

export interface Visitor {
  /** '' if unknown. */
  readonly clientIp: string;
  readonly scheme: 'http' | 'https';
  readonly host: string;
  /** Null if no trusted proxy is in between. */
  readonly proxy: Proxy | null;
}

/** The trusted proxy that is connected to the edge. */
export interface Proxy {
  readonly ip: string;
  /** The addresses before it as the proxy reports them, the furthest first. */
  readonly chain: readonly string[];
  /** Its X-Real-IP; '' if that is the proxy itself. */
  readonly realIp: string;
  /** The client, or the proxy nearest to it if the client is unknown. */
  readonly furthestIp: string;
}

/** Headers that state the URL a client requested. In lower case. */
const FORWARDED_URL_FIELDS = new Set(['x-forwarded-host', 'x-forwarded-proto', 'forwarded']);

/** False if the client's URL is certainly that of the request. O(fields). */
export function mayHaveForwardedUrl(fields: Fields): boolean {
  return fields.some(([name]) => FORWARDED_URL_FIELDS.has(name));
}

/** The headers from which `visitorOf` takes the client or its URL, by their names in lower case. */
const PROXY_FIELDS = new Map(
  [
    'X-Forwarded-For',
    'X-Forwarded-Proto',
    'X-Forwarded-Host',
    'Forwarded',
    'X-Real-IP',
    'CF-Connecting-IP',
  ].map((name) => [name.toLowerCase(), name]),
);

/** The names of the headers that count only from a trusted proxy. O(fields). */
export const proxyFieldsIn = (fields: Fields): string[] =>
  fields.flatMap(([name]) => PROXY_FIELDS.get(name) ?? []);

/** Every host that `visitorOf` may take from the headers, whichever proxies are trusted. O(length). */
export function forwardedHostsOf(fields: Fields): string[] {
  const named = [
    ...valuesOf(fields, 'x-forwarded-host'),
    ...elementsOf(fields).map((hop) => hop.get('host') ?? ''),
  ];
  return named.map((host) => canonicalHost(host, 'http')).filter((host) => host !== null);
}

/**
 * `fields`: headers of the request, including those that Connection names. Proxies pass a client's Connection on, so it
 * must not remove what they report. O(length).
 */
export function visitorOf(fields: Fields, arrival: Arrival): Visitor {
  const { connectionIp = '', trustedProxies, scheme, host } = arrival;
  const clientIp = trustsConnectingIp(fields, arrival) ? arrival.clientIp : connectionIp;
  const isPeerTrusted = isInNetworks(clientIp, trustedProxies);
  if (!isPeerTrusted && !isInNetworks(connectionIp, trustedProxies)) {
    return { clientIp: canonicalIp(clientIp), scheme, host, proxy: null };
  }
  const ip = canonicalIp(isPeerTrusted ? clientIp : connectionIp);
  // A trusted proxy has named the client in CF-Connecting-IP alone.
  const connecting = isPeerTrusted ? '' : canonicalIp(clientIp);
  const chain = valuesOf(fields, 'x-forwarded-for');
  // Cloudflare has already added the proxy ("will append the IP address of the HTTP proxy connecting to Cloudflare").
  while (canonicalIp(chain.at(-1) ?? '') === ip) chain.pop();
  const elements = chain.length > 0 || hasXForwardedUrl(fields, arrival) ? null : elementsOf(fields);
  const nodes = elements?.map((element) => addressOf(element.get('for') ?? '') || 'unknown') ?? chain;
  const { furthest, hops } = walkTrustedHops(nodes, trustedProxies);
  // The node at which the chain of trusted proxies ends, unless all nodes are trusted proxies.
  const reported = elements === null ? chain.at(-hops) : elements.at(-hops)?.get('for');
  const named = canonicalIp(fieldValue(fields, 'x-real-ip') ?? '');
  // Cloudflare writes X-Real-IP itself, and with the proxy's address.
  const realIp = named === ip ? '' : named;
  const forwardedValue = (name: string, parameter: string): string =>
    elements === null
      ? (fromHop(valuesOf(fields, name), hops) ?? '')
      : (elements
          .slice(-hops)
          .find((element) => element.has(parameter))
          ?.get(parameter) ?? '');
  const seenScheme = SCHEMES.get(forwardedValue('x-forwarded-proto', 'proto').toLowerCase()) ?? scheme;
  // A client that cannot be read must not get the rights of the proxy's address.
  const isHidden =
    reported === undefined ? !furthest && !realIp && hasUnreadableClient(fields) : addressOf(reported) === '';
  const furthestIp = connecting || furthest || (isHidden ? '' : realIp) || ip;
  const forwardedHost = arrival.isHostChosen
    ? null
    : canonicalHost(forwardedValue('x-forwarded-host', 'host'), seenScheme);
  return {
    clientIp: isHidden ? connecting : furthestIp,
    scheme: seenScheme,
    host: forwardedHost ?? canonicalHost(host, seenScheme) ?? host,
    proxy: { ip, chain: nodes, realIp: connecting === '' ? realIp : '', furthestIp },
  };
}

function hasUnreadableClient(fields: Fields): boolean {
  return ['x-real-ip', 'cf-connecting-ip'].some((name) => {
    const value = fieldValue(fields, name) ?? '';
    return value !== '' && canonicalIp(value) === '';
  });
}

/**
 * Cloudflare overwrites a client's CF-Connecting-IP. Other proxies pass it on unless they are configured to set it, so
 * it counts only from a trusted one, whose standard forwarding headers take precedence.
 */
function trustsConnectingIp(
  received: Fields,
  { clientIp, connectionIp = '', isOnCloudflare, trustedProxies }: Arrival,
): boolean {
  // A request without a connection address comes from the operator's own code, such as a Worker with a service binding.
  if (isOnCloudflare || connectionIp === '' || clientIp === '' || clientIp === connectionIp) return true;
  if (!isInNetworks(connectionIp, trustedProxies)) return false;
  return !fieldValue(received, 'x-forwarded-for') && !elementsOf(received).some((hop) => hop.has('for'));
}

/** The request's target with the URL that trusted proxies report. Its host may be a client's claim (forwarded-host.ts). */
export function targetOfVisitor(
  target: Target,
  fields: Fields,
  peer: Peer,
  trustedProxies: readonly string[],
): Target {
  const { scheme, host } = visitorOf(fields, {
    ...peer,
    scheme: target.scheme,
    host: target.host,
    trustedProxies,
  });
  return targetAs(target, scheme, host);
}

const SCHEMES = new Map<string, 'http' | 'https'>([
  ['http', 'http'],
  ['https', 'https'],
  // Some proxies send this for a WebSocket handshake.
  ['ws', 'http'],
  ['wss', 'https'],
]);

/**
 * Most proxies write X-Forwarded-* and pass on a client's Forwarded. So if both are present, X-Forwarded-* is right.
 * On Cloudflare, X-Forwarded-Proto is written by Cloudflare itself.
 */
function hasXForwardedUrl(fields: Fields, { isOnCloudflare = false }: Peer): boolean {
  return fields.some(
    ([name]) => name === 'x-forwarded-host' || (name === 'x-forwarded-proto' && !isOnCloudflare),
  );
}

/**
 * Finds the address in front of the trusted proxies at the end of a chain. Each of them has seen the one before it;
 * anything further to the left may be invented. '' if they report none. `hops`: number of trusted proxies.
 */
function walkTrustedHops(
  chain: readonly string[],
  trustedProxies: readonly string[],
): { readonly furthest: string; readonly hops: number } {
  let furthest = '';
  let hops = 1;
  for (const node of chain.toReversed()) {
    const address = canonicalIp(withoutPort(node));
    if (address === '') break;
    furthest = address;
    if (!isInNetworks(address, trustedProxies)) break;
    hops++;
  }
  return { furthest, hops };
}

/** Each proxy may add the host that it received (Apache does), or pass on the value from the one before. */
function fromHop(values: readonly string[], hops: number): string | undefined {
  return values[Math.max(0, values.length - hops)];
}

/** X-Forwarded-* has no quoted strings. A client's open quote must not swallow what a proxy appends. */
function valuesOf(fields: Fields, name: string): string[] {
  return (fieldValue(fields, name) ?? '')
    .split(',')
    .map((value) => value.trim())
    .filter((value) => value !== '');
}

/** Pairs quotes from the end, where the proxies write, because a client may have left one open before that. */
function splitListFromEnd(list: string): string[] {
  const members: string[] = [];
  const unescaped = list.replace(/\\["\\]/g, '__');
  let end = list.length;
  let isQuoted = false;
  for (let at = end - 1; at >= -1; at--) {
    if (unescaped[at] === '"') isQuoted = !isQuoted;
    if (at >= 0 && (isQuoted || unescaped[at] !== ',')) continue;
    members.push(list.slice(at + 1, end).trim());
    end = at;
  }
  return members.filter((member) => member !== '').reverse();
}

/** RFC 7239 §4: parameters by name in lower case, with values without quotes. */
function elementsOf(fields: Fields): ReadonlyMap<string, string>[] {
  return splitListFromEnd(fieldValue(fields, 'forwarded') ?? '').map(
    (member) =>
      new Map(
        splitOutsideQuotes(member, ';').map((pair) => {
          const nameEnd = pair.indexOf('=');
          return [pair.slice(0, nameEnd).toLowerCase(), unquoted(pair.slice(nameEnd + 1))] as const;
        }),
      ),
  );
}

function unquoted(text: string): string {
  return text.startsWith('"') ? text.slice(1, -1).replace(/\\(.)/g, '$1') : text;
}

/** RFC 7239 §6: with or without a port. '' if the address is hidden. */
function addressOf(node: string): string {
  return canonicalIp(withoutPort(node));
}
