// Sends one request of a health check over the same transport as client requests (core/origins/transport.ts): plain
// `fetch`, a raw socket, or a "renamed" `fetch`, whose URL has the desired Host and which connects to the backend with
// `resolveOverride`. It falls back to another transport if the platform refuses one.
import type { OriginUrl } from '../../core/config/values/origin-url.ts';
import { FailedByPlatform } from '../../core/origins/platform-failure.ts';
import {
  adviceOnHost,
  chooseTransport,
  hostnameOf,
  isAddress,
  needsSocketOnCloudflare,
  renamedOrigin,
  SocketNotOpened,
  type TransportLimits,
  transportWithoutSocket,
} from '../../core/origins/transport.ts';
import type { ProbeResponse } from './check-response.ts';
import { type FetchedCheck, fetchCheck, ServedByCache } from './fetch-check.ts';
import { probeOverSocket } from './socket-probe.ts';

export interface CheckToSend extends Omit<FetchedCheck, 'resolveOverride'> {
  /** The parsed form of `base`. */
  readonly origin: OriginUrl;
  /** The Host header, if it differs from that of the URL. */
  readonly host: string | undefined;
  /** The TLS server name, if it differs from the host of the URL. Only a socket can send it. */
  readonly serverName: string | undefined;
  readonly wantsBody: boolean;
  /** What this check learns is used by the next one. */
  readonly transportHistory: TransportLimits;
  readonly isOnCloudflare: boolean;
}

export async function sendCheck(check: CheckToSend): Promise<ProbeResponse> {
  const { base, host, target, transportHistory } = check;
  if (check.serverName !== undefined) return bySocket(check);
  if (check.isOnCloudflare && needsSocketOnCloudflare(base)) return bySocket(check);
  const transport = chooseTransport({ origin: base, host, target }, transportHistory, Date.now());
  if (transport === 'renamed') return fetchRenamed(check);
  if (transport === 'socket') return trySocket(check);
  try {
    return await fetchCheck(check);
  } catch (error) {
    const isRefused = error instanceof FailedByPlatform && error.failure.isAddressRefused;
    if (!isRefused || !isAddress(hostnameOf(base))) throw error;
    transportHistory.addressRefusedAt = Date.now();
    return bySocket(check);
  }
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
 * cannot reach it, as with everything that Cloudflare proxies. Otherwise the backend is down.
 */
async function trySocket(check: CheckToSend): Promise<ProbeResponse> {
  const { base, host, transportHistory } = check;
  try {
    return await bySocket(check);
  } catch (error) {
    if (!(error instanceof SocketNotOpened) || isAddress(hostnameOf(base))) throw error;
    const directFetch = fetchCheck(check);
    if (host === undefined) {
      const response = await directFetch;
      transportHistory.socketRefusedAt = Date.now();
      return response;
    }
    await directFetch.catch((why: unknown) => {
      if (!(why instanceof ServedByCache)) throw why;
    });
    if (transportWithoutSocket({ origin: base, host }) === null) {
      throw new Error(`it cannot be reached by a socket; ${adviceOnHost(base)}`);
    }
    transportHistory.socketRefusedAt = Date.now();
    return fetchRenamed(check);
  }
}

function fetchRenamed(check: CheckToSend): Promise<ProbeResponse> {
  const { base, host = '' } = check;
  return fetchCheck({ ...check, base: renamedOrigin(base, host), resolveOverride: hostnameOf(base) });
}
