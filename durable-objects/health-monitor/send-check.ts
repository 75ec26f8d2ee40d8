// Sends one request of a health check. Its transport is chosen like that of a client's request
// (core/http/origins/plan-transports.ts), except that a check uses no connection pool.
import type { OriginUrl } from '../../core/config/values/origin-url.ts';
import type { Binding } from '../../core/http/origins/binding.ts';
import {
  mayBeProxied,
  type PlannedTransport,
  type TransportFacts,
} from '../../core/http/origins/plan-transports.ts';
import {
  hostnameOf,
  mayShareZone,
  newTransportLimits,
  SocketNotOpened,
  type TransportLimits,
} from '../../core/http/origins/transport.ts';
import { tryTransports } from '../../runtime/try-transports.ts';
import type { ProbeResponse } from './check-response.ts';
import { type FetchedCheck, fetchCheck, fetchThroughBinding, ServedByCache } from './fetch-check.ts';
import { probeOverSocket } from './socket-probe.ts';

export interface CheckToSend extends FetchedCheck {
  /** The parsed form of `base`. */
  readonly origin: OriginUrl;
  /** The Host header, if it differs from that of the URL. */
  readonly host: string | undefined;
  /** The TLS server name, if it differs from the host of the URL. Only a socket can send it. */
  readonly serverName: string | undefined;
  readonly binding: Binding<Fetcher> | undefined;
  readonly wantsBody: boolean;
  /** What this check learns is used by the next one. */
  readonly transportHistory: TransportLimits;
}

export function sendCheck(check: CheckToSend): Promise<ProbeResponse> {
  const { base, host, method, target, binding, signal } = check;
  const facts: TransportFacts = {
    platform: check.isOnCloudflare ? 'cloudflare' : 'self-hosted',
    origin: base,
    host,
    method,
    target,
    hasBinding: binding !== undefined,
    hasServerName: check.serverName !== undefined,
  };
  const send = (planned: PlannedTransport): Promise<ProbeResponse> => {
    const { transport } = planned;
    if (transport === 'binding' && binding !== undefined) return fetchThroughBinding(check, binding);
    if (transport === 'fetch') return fetchCheck(check);
    if (transport === 'renamed') return fetchUnderOwnName(check);
    const sent = bySocket(check);
    const isLast = mayBeProxied(facts, planned) && !mayShareZone(hostnameOf(base), hostnameOf(host ?? ''));
    return isLast ? sent.catch((error) => rethrowWithCause(check, error)) : sent;
  };
  // Only a socket has the right Host, so one that did not open during a restart must not be left out afterwards.
  const history = host === undefined ? check.transportHistory : newTransportLimits();
  return tryTransports(facts, history, Date.now(), send, () => !signal.aborted);
}

/**
 * Durable Objects ignore `resolveOverride` (cloudflare/workerd#4129), so a URL with the Host would test whoever serves that
 * name.
 */
async function fetchUnderOwnName(check: CheckToSend): Promise<ProbeResponse> {
  return { ...(await fetchCheck(check)), otherHost: hostnameOf(check.base) };
}

function bySocket({
  origin,
  base,
  host = base.replace(/^.*:\/\//, ''),
  ...check
}: CheckToSend): Promise<ProbeResponse> {
  return probeOverSocket({ ...check, origin, host });
}

/**
 * A socket that does not open gives no reason. If `fetch` does get a response under the backend's own name, sockets
 * cannot reach it, as with everything that Cloudflare proxies. Otherwise the backend is down, and `fetch` says why.
 */
async function rethrowWithCause(check: CheckToSend, error: unknown): Promise<never> {
  if (error instanceof SocketNotOpened) {
    await fetchCheck(check).catch((cause: unknown) => {
      if (!(cause instanceof ServedByCache)) throw cause;
    });
  }
  throw error;
}
