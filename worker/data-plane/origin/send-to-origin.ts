// Chooses the transport for one request to one backend, and sends it: through the backend's Worker binding if it has
// one, otherwise by fetch or over a raw socket (core/origins/transport.ts). If Cloudflare refuses one of the last two,
// the other is used if possible.
import { fieldValue } from '../../../core/http/fields.ts';
import { authenticatesConnection } from '../../../core/http/wire/keep-alive.ts';
import { FailedByPlatform } from '../../../core/origins/platform-failure.ts';
import {
  adviceOnHost,
  chooseTransport,
  hostnameOf,
  isAddress,
  needsSocketOnCloudflare,
  SocketNotOpened,
  transportWithoutSocket,
} from '../../../core/origins/transport.ts';
import { isOnCloudflare } from '../../../runtime/on-cloudflare.ts';
import { isLocalError } from './attempt.ts';
import { canUpgradeNatively } from './native-websocket.ts';
import { isBodyOfGet, type OriginRequest, type OriginResponse } from './origin-message.ts';
import { sendByBinding } from './send-by-binding.ts';
import { sendByFetch, sendRenamed } from './send-by-fetch.ts';
import { sendByService } from './send-by-service.ts';
import { sendBySocket } from './send-by-socket.ts';

/** Rejects if no response headers come. */
export function sendToOrigin(origin: OriginRequest): Promise<OriginResponse> {
  const { backend, host, target, sentAt } = origin;
  if (backend.binding !== null) return sendByBinding(origin, backend.binding);
  // fetch would check the certificate against the host of the URL.
  if (backend.config.tlsServerName !== undefined) return sendBySocket(origin);
  const isUpgrade = fieldValue(origin.fields, 'upgrade') !== undefined;
  // A drain could not close a WebSocket that fetch has opened.
  if (isUpgrade && canUpgradeNatively) return sendBySocket(origin);
  // Elsewhere fetch is better for WebSockets, and the path that it encodes again matters less.
  const destination = {
    origin: backend.origin,
    host,
    target: isUpgrade ? '/' : target,
    mayBeTruncated: origin.mayBeTruncated,
  };
  const transport = chooseTransport(destination, backend.transportLimits, sentAt);
  if (transport === 'socket') {
    // A backend that has been quiet needs a new connection, and only a socket shows whether that opens.
    const isWarm = sentAt - backend.state.lastResponseAt < KEEP_ALIVE_MS;
    return (isWarm ? sendByService(origin) : null) ?? trySocket(origin);
  }
  if (transport === 'renamed') return sendRenamed(origin);
  const { hasResponded } = backend.transportLimits;
  if (!hasResponded && needsSocketOnCloudflare(backend.origin) && isOnCloudflare(origin.request))
    return sendBySocket(origin);
  if (origin.isOnce && needsNewConnection(origin)) return trySocket(origin).catch(rethrowLikeFetch);
  // fetch would give the connection to other clients afterwards.
  if (authenticatesConnection(origin.fields) && !isOnCloudflare(origin.request)) return sendBySocket(origin);
  return hasResponded ? sendByFetch(origin) : tryFetch(origin);
}

/** fetch keeps an unused connection this long, whatever `Keep-Alive` says (`HttpClientSettings.idleTimeout` of KJ). */
const KEEP_ALIVE_MS = 5_000;
/** With a lower limit, fetch may have an expired connection even while the backend responds on others. */
const REUSABLE_MS_MIN = 4_000;

/**
 * True if the backend may not accept connections, or may be closing the one that fetch would reuse. A socket is then
 * used: it shows whether a connection opened, and a request that was not sent may go to another backend. A new
 * connection costs fetch as much. On Cloudflare, fetch reports this by itself.
 */
function needsNewConnection({ request, backend, body, sentAt }: OriginRequest): boolean {
  const { lastResponseAt, reusableMs } = backend.state;
  const isWarm =
    reusableMs >= REUSABLE_MS_MIN && sentAt - lastResponseAt < Math.min(KEEP_ALIVE_MS, reusableMs);
  return !isWarm && !isBodyOfGet(request, body) && !isOnCloudflare(request);
}

/** Gives every failure of the backend, except a connection that did not open, the same message as fetch would. */
function rethrowLikeFetch(error: unknown): never {
  throw error instanceof SocketNotOpened || isLocalError(error)
    ? error
    : new Error('Network connection lost.');
}

/**
 * Cloudflare refuses to fetch IP addresses, and a request does not always show that it is on Cloudflare: one that
 * another Worker has made has no `cf`. So until a backend has responded to a fetch, a refusal is expected.
 */
async function tryFetch(origin: OriginRequest): Promise<OriginResponse> {
  const { request, backend, body, sentAt } = origin;
  const isStream = body instanceof ReadableStream;
  const isByAddress = isAddress(hostnameOf(backend.origin));
  // A stream cannot be sent a second time.
  if (isStream && isByAddress && isOnCloudflare(request)) return sendBySocket(origin);
  try {
    const response = await sendByFetch(origin);
    backend.transportLimits.hasResponded = true;
    return response;
  } catch (error) {
    if (!isByAddress || !(error instanceof FailedByPlatform) || !error.failure.isAddressRefused) throw error;
    backend.transportLimits.addressRefusedAt = sentAt;
    if (isStream) throw error;
    return sendBySocket(origin);
  }
}

/**
 * On Cloudflare, a socket that does not open may mean that the backend is down, or that Cloudflare proxies it: the
 * error is the same. Nothing was sent yet, so fetch tries, and its result counts.
 */
async function trySocket(origin: OriginRequest): Promise<OriginResponse> {
  const { request, backend, host, sentAt, signal } = origin;
  try {
    return await sendBySocket(origin);
  } catch (error) {
    // Outside of Cloudflare, sockets reach all that fetch reaches.
    if (!(error instanceof SocketNotOpened) || signal.aborted || !isOnCloudflare(request)) throw error;
    const transport = transportWithoutSocket({ origin: backend.origin, host });
    if (transport === null) {
      throw host === undefined ? error : new Error(`cannot open a socket; ${adviceOnHost(backend.origin)}`);
    }
    const response = await (transport === 'renamed' ? sendRenamed(origin) : sendByFetch(origin));
    backend.transportLimits.socketRefusedAt = sentAt;
    return response;
  }
}
