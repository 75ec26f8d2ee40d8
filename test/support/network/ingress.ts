// Emulates Cloudflare between clients and the Worker: it normalizes the URL, adds the client's address and location,
// enforces size limits, and compresses or decompresses responses.
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Duplex, Readable } from 'node:stream';
import { recodedFields, recoders, recodingOf } from './content-coding.ts';
import { deliver, headText, tunnelTo } from './deliver.ts';
import { edited, type FieldLine, fieldValue, linesOf, without } from './field-lines.ts';
import type { Behaviour } from './messages.ts';
import { normalizedTarget } from './normalized-target.ts';
import { PlatformError } from './platform-error.ts';
import { CF_FIELD, CLIENT_FIELD, SCHEME_FIELD, withoutSideFields } from './side-fields.ts';
import { loopWithCloudflare } from './subrequests.ts';

export interface GeoLocation {
  readonly colo: string;
  readonly country: string;
  readonly continent: string;
  /** Degrees, as strings. */
  readonly latitude: string;
  readonly longitude: string;
}

interface Ingress extends Pick<Behaviour, 'scheme' | 'normalizesUrls'> {
  readonly location: GeoLocation;
  readonly workerPort: number;
}

/** From workers/platform/limits. The body limit is that of the Free and Pro plans. */
const URL_BYTES_MAX = 16_384;
const FIELD_BYTES_MAX = 131_072;
const BODY_BYTES_MAX = 100 * 1_048_576;

export async function serveClient(
  ingress: Ingress,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const { url = '/', headers, rawHeaders } = request;
  if (url.length > URL_BYTES_MAX) throw new PlatformError(414);
  if (rawHeaders.join('').length > FIELD_BYTES_MAX) throw new PlatformError(400);
  if (Number(headers['content-length'] ?? 0) > BODY_BYTES_MAX) throw new PlatformError(413);
  let workerResponse: IncomingMessage;
  try {
    workerResponse = await deliver(request, response, {
      port: ingress.workerPort,
      target: targetFor(ingress, request),
      fields: fieldsForWorker(ingress, request),
    });
  } catch {
    // workerd is down, which has no equivalent on Cloudflare.
    response.destroy();
    return;
  }
  workerResponse.on('error', () => response.destroy());
  const { statusCode: status = 0, statusMessage: reason = '' } = workerResponse;
  const fields = edited(without(linesOf(workerResponse), ['cache-tag', 'alt-svc']), { Server: 'cloudflare' });
  const recoding = isBodiless(request, status)
    ? null
    : recodingOf(status, fields, headers['accept-encoding']);
  response.writeHead(status, reason, (recoding ? recodedFields(fields, recoding) : fields).flat());
  // Sends the headers. `flushHeaders` would write them in UTF-8.
  response.write('', 'latin1');
  let body: Readable = workerResponse;
  for (const recoder of recoding ? recoders(recoding) : [])
    body = body.pipe(recoder.on('error', () => response.destroy()));
  body.pipe(response);
}

export async function proxyClientUpgrade(
  ingress: Ingress,
  request: IncomingMessage,
  socket: Duplex,
  first: Buffer,
): Promise<void> {
  const upgrade = { Connection: 'Upgrade', Upgrade: request.headers.upgrade ?? '' };
  const fields = edited(fieldsForWorker(ingress, request), upgrade);
  const head = headText(request, targetFor(ingress, request), fields);
  await tunnelTo(ingress.workerPort, socket, Buffer.concat([Buffer.from(head, 'latin1'), first])).catch(() =>
    socket.destroy(),
  );
}

const targetFor = ({ normalizesUrls }: Ingress, { url = '/' }: IncomingMessage) =>
  normalizesUrls ? normalizedTarget(url) : url;

const isBodiless = ({ method }: IncomingMessage, status: number) =>
  method === 'HEAD' || status === 204 || status === 304;

/** fundamentals/reference/http-headers; workers/runtime-apis/request for `cf`. */
function fieldsForWorker({ location, scheme }: Ingress, request: IncomingMessage): FieldLine[] {
  const received = linesOf(request);
  const { ip = '127.0.0.1', ...from } = JSON.parse(fieldValue(received, CLIENT_FIELD) ?? '{}') as Partial<
    GeoLocation & { readonly ip: string }
  >;
  const cf = {
    ...location,
    ...from,
    httpProtocol: 'HTTP/1.1',
    clientAcceptEncoding: fieldValue(received, 'accept-encoding') ?? '',
  };
  const forwardedFor = fieldValue(received, 'x-forwarded-for');
  return edited(withoutSideFields(received), {
    'Accept-Encoding': 'br, gzip',
    'CF-Connecting-IP': ip,
    'CF-IPCountry': cf.country,
    'CF-Visitor': JSON.stringify({ scheme }),
    'CDN-Loop': loopWithCloudflare(received),
    'X-Forwarded-For': forwardedFor === undefined ? ip : `${forwardedFor},${ip}`,
    'X-Forwarded-Proto': scheme,
    'X-Real-IP': ip,
    [CF_FIELD]: JSON.stringify(cf),
    [SCHEME_FIELD]: scheme,
  });
}
