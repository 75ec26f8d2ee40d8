// Sends one request of a check, in the way by which its backend can be reached (core/origins/way.ts), as for requests
// of clients.
import type { OriginUrl } from '../../core/config/schema/origin-url.ts';
import { FailedByPlatform } from '../../core/origins/platform-failure.ts';
import {
  adviceOnHost,
  hostnameOf,
  isAddress,
  needsSocketOnCloudflare,
  renamedOrigin,
  SocketNotOpened,
  type WaysMet,
  wayTo,
  wayWithoutSocket,
} from '../../core/origins/way.ts';
import type { ProbeResponse } from './check-response.ts';
import { type FetchedCheck, fetchCheck, ServedByCache } from './fetch-check.ts';
import { probeOverSocket } from './socket-probe.ts';

export interface CheckToSend extends Omit<FetchedCheck, 'resolveOverride'> {
  /** The parsed form of `base`. */
  readonly origin: OriginUrl;
  /** The Host header, if it differs from that of the URL. */
  readonly host: string | undefined;
  readonly wantsBody: boolean;
  /** What this check learns is used by the next one. */
  readonly met: WaysMet;
  readonly isOnCloudflare: boolean;
}

export async function sendCheck(check: CheckToSend): Promise<ProbeResponse> {
  const { base, host, target, met } = check;
  if (check.isOnCloudflare && needsSocketOnCloudflare(base)) return bySocket(check);
  const way = wayTo({ origin: base, host, target }, met, Date.now());
  if (way === 'renamed') return fetchRenamed(check);
  if (way === 'socket') return trySocket(check);
  try {
    return await fetchCheck(check);
  } catch (error) {
    const isRefused = error instanceof FailedByPlatform && error.failure.isAddressRefused;
    if (!isRefused || !isAddress(hostnameOf(base))) throw error;
    met.addressRefusedAt = Date.now();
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
  const { base, host, met } = check;
  try {
    return await bySocket(check);
  } catch (error) {
    if (!(error instanceof SocketNotOpened) || isAddress(hostnameOf(base))) throw error;
    const isThere = fetchCheck(check);
    if (host === undefined) {
      const response = await isThere;
      met.socketRefusedAt = Date.now();
      return response;
    }
    await isThere.catch((why: unknown) => {
      if (!(why instanceof ServedByCache)) throw why;
    });
    if (wayWithoutSocket({ origin: base, host }) === null) {
      throw new Error(`it cannot be reached by a socket; ${adviceOnHost(base)}`);
    }
    met.socketRefusedAt = Date.now();
    return fetchRenamed(check);
  }
}

function fetchRenamed(check: CheckToSend): Promise<ProbeResponse> {
  const { base, host = '' } = check;
  return fetchCheck({ ...check, base: renamedOrigin(base, host), resolveOverride: hostnameOf(base) });
}
