// Chooses the transport for a request to a backend: the runtime's `fetch` if that can send it unchanged, otherwise a
// socket, or `fetch` again if sockets are refused. On Cloudflare both have limits: `fetch` accepts no IP addresses
// (workers/platform/known-issues), and sockets cannot connect to Cloudflare's own addresses
// (workers/runtime-apis/tcp-sockets), where most sites are. User requests and health checks follow the same rule.
import { parseIp } from '../http/ip.ts';

/**
 * `renamed`: by fetch with the name of the Host header in the URL, and `resolveOverride` to reach the backend's
 * address.
 */
export type OriginTransport = 'fetch' | 'socket' | 'renamed';

/**
 * When requests to one backend last ran into each platform limit, as epoch ms. Each one is assumed to hold for
 * REFUSED_MS.
 */
export interface TransportLimits {
  addressRefusedAt: number;
  socketRefusedAt: number;
  /** Cloudflare responded from its cache although the request disabled it. */
  cacheMetAt: number;
  /** A fetch has got a response from it. */
  hasResponded: boolean;
}

export interface Destination {
  /** The backend's scheme://host[:port]. */
  readonly origin: string;
  /** The Host header, if it differs from the host of the URL. */
  readonly host: string | undefined;
  /** Path and query. */
  readonly target: string;
  /**
   * The chunked body may be left unfinished. If the origin has responded by then, `fetch` would end it as if it were
   * complete.
   */
  readonly mayBeTruncated?: boolean | undefined;
}

/** After this time a refused transport is tried again, since DNS records and cache rules may have been corrected. */
const REFUSED_MS = 60_000;
const NEVER = Number.NEGATIVE_INFINITY;

export function newTransportLimits(): TransportLimits {
  return {
    addressRefusedAt: NEVER,
    socketRefusedAt: NEVER,
    cacheMetAt: NEVER,
    hasResponded: false,
  };
}

/**
 * `fetch` sends the URL's host as Host and re-encodes some characters. A socket sends everything unchanged, but costs
 * more CPU, and on Cloudflare a connection for each request. O(target).
 */
export function chooseTransport(
  destination: Destination,
  limits: TransportLimits,
  nowMs: number,
): OriginTransport {
  if (nowMs - limits.addressRefusedAt < REFUSED_MS) return 'socket';
  if (destination.host === undefined && isSentUnchanged(destination.target) && !destination.mayBeTruncated)
    return 'fetch';
  const isRefused = nowMs - limits.socketRefusedAt < REFUSED_MS;
  return (isRefused ? transportWithoutSocket(destination) : null) ?? 'socket';
}

/**
 * True if `fetch` on Cloudflare is certain to refuse the backend, so that a socket is used at once. A loopback address is
 * left out: it means that the Worker runs under `wrangler dev`, whose `fetch` accepts it.
 */
export function needsSocketOnCloudflare(origin: string): boolean {
  const hostname = hostnameOf(origin);
  return isAddress(hostname) && !/^(?:127\.|\[::1\]$)/.test(hostname);
}

/** True if `fetch` should use `cache: "no-store"`, which adds two headers to the request. O(1). */
export function mustBypassPlatformCache({ cacheMetAt }: TransportLimits, nowMs: number): boolean {
  return nowMs - cacheMetAt < REFUSED_MS;
}

/** The remaining transport on Cloudflare if no socket can be opened; null = none. */
export function transportWithoutSocket({
  origin,
  host,
}: Pick<Destination, 'origin' | 'host'>): OriginTransport | null {
  const hostname = hostnameOf(origin);
  if (isAddress(hostname)) return null;
  if (host === undefined) return 'fetch';
  return mayShareZone(hostname, hostnameOf(host)) ? 'renamed' : null;
}

/** The URL's origin for `renamed`, with the backend's own port. */
export function renamedOrigin(origin: string, host: string): string {
  const [, scheme = '', port = ''] = /^(.*:\/\/).*?(:\d+)?$/.exec(origin) ?? [];
  return scheme + hostnameOf(host) + port;
}

/**
 * Advice for the operator if a backend with its own Host header cannot be reached. Long texts are cut off, so the
 * advice comes first.
 */
export function adviceOnHost(origin: string): string {
  return `if Cloudflare proxies ${hostnameOf(origin)}, set its DNS record to "DNS only" or remove "hostHeader" and "passHost": otherwise its Host can only be a name in this Worker's own zone`;
}

/** The binding through which self-hosted workerd may reach a backend. `origin`: its scheme://host[:port]. */
export const serviceNameOf = (origin: string): string => `ORIGIN ${origin}`;

/** `authority`: an origin, or the value of a Host header. */
export function hostnameOf(authority: string): string {
  return authority.replace(/^.*:\/\//, '').replace(/:\d*$/, '');
}

/** Accepts IPv6 with or without brackets. */
export function isAddress(hostname: string): boolean {
  return parseIp(hostname.replace(/^\[(.*)\]$/, '$1')) !== null;
}

/**
 * `resolveOverride` "will only take effect if both the URL host and the host specified … are within your zone";
 * otherwise it is ignored, and the request goes to the owner of the Host name (workers/runtime-apis/request). So it
 * is not used for names that share only a public suffix such as co.uk.
 */
export function mayShareZone(a: string, b: string): boolean {
  const [one, other] = [labelsFromEnd(a), labelsFromEnd(b)];
  let shared = 0;
  while (shared < one.length && one[shared] === other[shared]) shared++;
  return shared > 2 || (shared === 2 && !REGISTRY.test(`${one[1]}.${one[0]}`));
}

const REGISTRY = /^(?:ac|co|com|edu|go|gov|ne|net|or|org)\.[a-z]{2}$/;

function labelsFromEnd(hostname: string): string[] {
  return hostname.toLowerCase().replace(/\.$/, '').split('.').reverse();
}

/** A lost packet is retransmitted after a second. A server that has not responded to two of them is considered down. */
const OPEN_MS_MAX = 3_000;

/** How much of an attempt's time may be spent on opening a connection. The rest is for another backend. */
export function openMsOf(limitMs: number): number {
  return Math.min(OPEN_MS_MAX, Math.ceil(limitMs / 2));
}

/** No connection could be opened, so nothing was sent. The runtime gives no reliable reason. */
export class SocketNotOpened extends Error {
  override readonly name = 'SocketNotOpened';
  /** True if the connection timed out. */
  readonly isSilent: boolean;

  constructor(message: string, isSilent = false) {
    super(message);
    this.isSilent = isSilent;
  }
}

/**
 * True if the runtime's `fetch` sends the text unchanged. Its URL parser re-encodes some characters that clients do
 * send (WHATWG URL: the path and special-query percent-encode sets, and everything beyond ASCII).
 */
export function isSentUnchanged(pathAndQuery: string): boolean {
  return !RE_ENCODED.test(pathAndQuery);
}

// Characters beyond ASCII and three others anywhere, four more in the path, and the apostrophe in the query. Takes
// linear time, since no two repetitions overlap.
const RE_ENCODED = /[^\x21-\x7e]|["<>]|^[^?]*[\^`{}]|^[^?]*\?[^']*'/;
