// Reads the IP address of a request's sender from the runtime's connection data and from CF-Connecting-IP.
// core/http/forwarding/visitor.ts decides which to trust as the client's.
import type { Requester } from '../../../core/config/routing/route-table.ts';
import { type Fields, fieldValue } from '../../../core/http/fields.ts';
import { type Peer, visitorOf } from '../../../core/http/forwarding/visitor.ts';
import { parseIp, withoutPort } from '../../../core/http/ip.ts';
import { isOnCloudflare } from '../../../runtime/on-cloudflare.ts';

export interface Incoming {
  /** What the runtime knows of the connection. Reading it is expensive. */
  readonly cf?: unknown;
}

/** `received`: the client's own fields. */
export function peerOf(request: Incoming, received: Fields): Peer {
  const named = fieldValue(received, 'cf-connecting-ip');
  const { cf } = request;
  const connectionIp = withoutPort((cf as { readonly clientIp?: string } | undefined)?.clientIp ?? '');
  const clientIp = named !== undefined && parseIp(named) !== null ? named : connectionIp;
  return { clientIp, connectionIp, isOnCloudflare: isOnCloudflare({ cf }) };
}

/** The client's address where no route names trusted proxies. */
export function directClientIp(request: Incoming, received: Fields): string {
  return visitorOf(received, { ...peerOf(request, received), scheme: 'http', host: '', trustedProxies: [] })
    .clientIp;
}

/** The peer is determined when it is first needed. */
export function requesterOf(request: Incoming, received: Fields, env: object): Requester {
  return new LazyRequester(request, received, env);
}

/** A class: a getter in an object literal would keep the request until a full garbage collection. */
class LazyRequester implements Requester {
  readonly received: Fields;
  readonly env: object;
  readonly #request: Incoming;
  #peer: Peer | null = null;

  constructor(request: Incoming, received: Fields, env: object) {
    this.env = env;
    this.received = received;
    this.#request = request;
  }

  get peer(): Peer {
    this.#peer ??= peerOf(this.#request, this.received);
    return this.#peer;
  }
}
