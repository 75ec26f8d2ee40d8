// Tells the origin who the client is: X-Forwarded-*, Forwarded (RFC 7239), X-Real-IP and CF-Connecting-IP. They are
// rebuilt, so that origins do not believe what an untrusted client says about itself.
import { isToken } from '../field-syntax.ts';
import type { Fields } from '../fields.ts';
import { canonicalIp, withoutPort } from '../ip.ts';
import { type Arrival, type Visitor, visitorOf } from './visitor.ts';

/** Claims about the client, the host or the target that some origins act upon. */
export const CLAIMS = new Set([
  'forwarded',
  'x-host',
  'x-http-host-override',
  'x-original-host',
  'x-original-forwarded-for',
  'x-original-method',
  'x-original-uri',
  'x-original-url',
  'x-override-url',
  'x-rewrite-url',
  'x-http-destinationurl',
  'x-http-path-override',
  'x-envoy-original-path',
  'x-real-ip',
  'client-ip',
  'fastly-client-ip',
  'x-client-ip',
  'x-envoy-external-address',
  'x-originating-ip',
  'x-proxyuser-ip',
  'x-remote-addr',
  'x-remote-ip',
  'x-cluster-client-ip',
  'true-client-ip',
  'cf-connecting-ip',
  'front-end-https',
  'x-arr-ssl',
  'x-scheme',
  'x-url-scheme',
  // Tells the origin whether it may send markup that only an edge can process (Edge Architecture Specification §2).
  'surrogate-capability',
]);

/**
 * Used by clients that can send only GET and POST. Many applications obey them, so a response to such a request must
 * not be cached as the answer to the request's real method.
 */
export const METHOD_OVERRIDES = new Set(['x-http-method', 'x-http-method-override', 'x-method-override']);

/** True for headers that are passed on only if the sender is trusted. `name` in lower case. */
export function isClaim(name: string): boolean {
  const read = asRead(name);
  return (
    CLAIMS.has(read) ||
    METHOD_OVERRIDES.has(read) ||
    read.startsWith('x-forwarded-') ||
    read === 'x-forwarded'
  );
}

/** CGI and similar interfaces (RFC 3875 §4.1.18) read "X_Forwarded_Host" as X-Forwarded-Host. */
function asRead(name: string): string {
  return name.includes('_') ? name.replaceAll('_', '-') : name;
}

const REBUILT = new Set([
  'forwarded',
  'x-forwarded-for',
  'x-forwarded-proto',
  'x-forwarded-host',
  'x-real-ip',
]);

/**
 * Sent only on Cloudflare's network. Cloudflare refuses requests from elsewhere that contain it ("The request
 * includes a CF-Connecting-IP header" is a cause of its error 1000), and origins may be behind Cloudflare.
 */
const CONNECTING = 'cf-connecting-ip';

/**
 * Removes or keeps each claim in `fields` according to trust, and rebuilds those that the edge writes. `isCached`:
 * the answer may be stored for others.
 */
export function withForwardedFields(fields: Fields, arrival: Arrival, isCached: boolean): Fields {
  const visitor = visitorOf(fields, arrival);
  const trusted = visitor.proxy !== null;
  const isRebuilt = (read: string) => REBUILT.has(read) || (arrival.isOnCloudflare && read === CONNECTING);
  const isKept = ([name, value]: Fields[number]): boolean => {
    if (!isClaim(name)) return true;
    const read = asRead(name);
    // Origins must not believe an address that the edge has ignored.
    if (read === CONNECTING && canonicalIp(value) !== visitor.clientIp) return false;
    return trusted ? !isRebuilt(read) : !isCached && METHOD_OVERRIDES.has(read);
  };
  const kept = fields.filter(isKept);
  return [...kept, ...rebuiltFields(visitor, arrival.isOnCloudflare ?? false)];
}

function rebuiltFields(visitor: Visitor, isOnCloudflare: boolean): Fields {
  const { clientIp, scheme, host, proxy } = visitor;
  const url = `host=${tokenOrQuoted(host)};proto=${scheme}`;
  const connecting = isOnCloudflare ? (proxy?.furthestIp ?? clientIp) : null;
  if (proxy === null) {
    return [
      ...ofClient(clientIp, clientIp, connecting),
      ...ofTarget(scheme, host, `for=${nodeOf(clientIp)};${url}`),
    ];
  }
  const chain = [...proxy.chain, proxy.ip];
  // Some origins read the first element, others the last. So both say the same as X-Forwarded-*.
  const elements = chain.map((node, i) => {
    const hop = `for=${nodeOf(canonicalIp(withoutPort(node)))}`;
    return i === 0 || i === chain.length - 1 ? `${hop};${url}` : hop;
  });
  return [
    ...ofClient(chain.join(', '), proxy.realIp || proxy.furthestIp, connecting),
    ...ofTarget(scheme, host, elements.join(', ')),
  ];
}

/**
 * Includes only what is known. To a host in the Worker's own zone, Cloudflare sends X-Real-IP as CF-Connecting-IP.
 */
function ofClient(chain: string, real: string, connecting: string | null): Fields {
  if (chain === '') return [];
  const fields: Fields = [
    ['x-forwarded-for', chain],
    ['x-real-ip', real],
  ];
  return connecting === null ? fields : [...fields, [CONNECTING, connecting]];
}

function ofTarget(proto: string, host: string, forwarded: string): Fields {
  return [
    ['x-forwarded-proto', proto],
    ['x-forwarded-host', host],
    ['forwarded', forwarded],
  ];
}

/** RFC 7239 §6: an address, with IPv6 in brackets and quotes. Anything else is `unknown`. */
function nodeOf(address: string): string {
  if (address === '') return 'unknown';
  return address.includes(':') ? `"[${address}]"` : address;
}

/** RFC 7239 §4: a value is a token or a quoted string. A host with a port is not a token. */
function tokenOrQuoted(text: string): string {
  if (isToken(text)) return text;
  return `"${NEEDS_ESCAPE.test(text) ? text.replace(/["\\]/g, '\\$&') : text}"`;
}

const NEEDS_ESCAPE = /["\\]/;
