// Sends an HTTP/1.1 request to a backend over a raw socket, for what fetch cannot do, such as a custom Host header or
// an IP address on Cloudflare. If no connection opens, it rejects with SocketNotOpened, and the body is still unread.
import { parseOriginUrl } from '../../../core/config/values/origin-url.ts';
import { fieldValue } from '../../../core/http/fields.ts';
import { mayShareConnection } from '../../../core/http/wire/keep-alive.ts';
import { exactHeaders, fieldsOf } from '../request/headers.ts';
import { exactFields, exactHead } from './exact-fields.ts';
import { upgradeNatively } from './native-websocket.ts';
import { bodyBytesOf, type OriginRequest, type OriginResponse } from './origin-message.ts';
import { pooledFetch } from './pooled-fetch.ts';
import { socketFetch } from './socket-fetch.ts';
import { handshakeFor } from './socket-websocket.ts';

export async function sendBySocket(origin: OriginRequest, mayReuse = true): Promise<OriginResponse> {
  const { request, backend, target, fields, body, signal, openMs } = origin;
  const parsed = parseOriginUrl(backend.origin);
  if (!parsed.ok) throw new Error(`Cannot connect to ${backend.origin}: ${parsed.message}`);
  const { scheme, host, port } = parsed.url;
  const isTls = scheme === 'https';
  const length = request.headers.get('content-length');
  const isUpgrade = fieldValue(fields, 'upgrade') !== undefined;
  const address = {
    isTls,
    hostname: host,
    port: port ?? (isTls ? 443 : 80),
    serverName: backend.config.tlsServerName,
    host: origin.host ?? backend.origin.slice(backend.origin.indexOf('://') + 3),
  };
  const upgraded = isUpgrade ? await upgradeNatively(origin, address) : null;
  if (upgraded !== null) return upgraded;
  const handshake = isUpgrade ? handshakeFor(fields) : null;
  const exact = await exactFields(fields, () => exactHeaders(fields, request.headers));
  const sent = handshake?.fields ?? exact ?? fields.filter(([name]) => name !== 'content-length');
  const { method } = request;
  const socketRequest = { ...address, method, target, fields: sent, isWireText: sent === exact, openMs };
  const pooled =
    mayReuse && mayShareConnection(method, fields, body !== null)
      ? await pooledFetch(socketRequest, signal)
      : null;
  const {
    body: responseBody,
    switched,
    ...head
  } = pooled ??
  (await socketFetch({
    ...socketRequest,
    handshake,
    body: body instanceof ArrayBuffer ? new Response(body).body : body,
    // A Worker that has replaced the body may have left the original Content-Length.
    bodyBytes: body instanceof ArrayBuffer ? body.byteLength : length === null ? null : Number(length),
    signal,
  }));
  const platform = switched ?? (await exactHead(head));
  return {
    status: head.status,
    reason: head.reason,
    fields: platform === null ? head.fields : fieldsOf(platform.headers),
    platform,
    body: responseBody,
    pipeable: pooled?.body ?? null,
    bodyBytes: responseBody === null ? null : bodyBytesOf(head.fields),
    webSocket: switched?.webSocket ?? null,
  };
}
