// Emulates Cloudflare's choice of the content coding in which a client gets the Worker's response
// (speed/optimization/content/compression; cache/reference/range-requests for a 206; cache/reference/etag-headers for
// the effect on the ETag).
import type { Transform } from 'node:stream';
import { constants, createBrotliCompress, createBrotliDecompress, createGunzip, createGzip } from 'node:zlib';
import { edited, type FieldLine, fieldValue } from './field-lines.ts';

type Coding = 'br' | 'gzip';

/** Null means uncompressed. */
export interface Recoding {
  readonly from: Coding | null;
  readonly to: Coding | null;
}

const COMPRESSED_TYPES = new Set(
  Object.entries({
    text: 'html richtext plain css x-script x-component x-java-source x-markdown javascript js xml',
    application:
      'javascript x-javascript x-perl x-httpd-cgi xml rss+xml vnd.api+json x-protobuf json xhtml+xml ' +
      'vnd.ms-fontobject ttf x-ttf otf x-otf truetype opentype x-opentype font-woff eot font font-sfnt wasm ' +
      'javascript-binast manifest+json ld+json graphql+json geo+json',
    image: 'x-icon vnd.microsoft.icon svg+xml',
    multipart: 'bag mixed',
    font: 'ttf otf x-woff',
  }).flatMap(([type, subtypes]) => subtypes.split(' ').map((subtype) => `${type}/${subtype}`)),
);
const COMPRESSED_STATUSES = [200, 403, 404];
const BYTES_MIN = { br: 50, gzip: 48 };

/** The codings that a client names without `q=0`, the better one first. */
function acceptedCodings(acceptEncoding: string): Coding[] {
  const named = acceptEncoding
    .toLowerCase()
    .split(',')
    .filter((element) => !/;\s*q=0(?:\.0*)?\s*$/.test(element))
    .map((element) => element.split(';')[0]?.trim());
  return (['br', 'gzip'] as const).filter((coding) => named.includes(coding));
}

/** Returns null if the body passes unchanged. `acceptEncoding` is the client's original header. */
export function recodingOf(
  status: number,
  fields: readonly FieldLine[],
  acceptEncoding = '',
): Recoding | null {
  if (status === 206) return null;
  const accepted = acceptedCodings(acceptEncoding);
  const from = fieldValue(fields, 'content-encoding')?.toLowerCase() ?? null;
  if (from !== null && ((from !== 'br' && from !== 'gzip') || accepted.includes(from))) return null;
  const type = fieldValue(fields, 'content-type')?.split(';')[0]?.trim().toLowerCase() ?? '';
  const bytes = Number(fieldValue(fields, 'content-length') ?? Number.POSITIVE_INFINITY);
  const mayCompress =
    COMPRESSED_STATUSES.includes(status) &&
    COMPRESSED_TYPES.has(type) &&
    !/\bno-transform\b/i.test(fieldValue(fields, 'cache-control') ?? '');
  const to = accepted.find((coding) => mayCompress && bytes >= BYTES_MIN[coding]) ?? null;
  return from === null && to === null ? null : { from, to };
}

export function recodedFields(fields: readonly FieldLine[], { to }: Recoding): FieldLine[] {
  const tag = fieldValue(fields, 'etag');
  return edited(fields, {
    'Content-Encoding': to,
    'Content-Length': null,
    'Transfer-Encoding': 'chunked',
    // A strong ETag does not describe the recoded bytes, so it is weakened. An unquoted one is removed.
    ...(tag === undefined || tag.startsWith('W/') ? {} : { ETag: tag.startsWith('"') ? `W/${tag}` : null }),
  });
}

/** Returns the transforms for the body, in order. They flush every chunk immediately. */
export function recoders({ from, to }: Recoding): Transform[] {
  const streams: Transform[] = [];
  if (from !== null) streams.push(from === 'br' ? createBrotliDecompress() : createGunzip());
  if (to === 'gzip') streams.push(createGzip({ flush: constants.Z_SYNC_FLUSH, level: 1 }));
  if (to === 'br') {
    const params = { [constants.BROTLI_PARAM_QUALITY]: 1 };
    streams.push(createBrotliCompress({ flush: constants.BROTLI_OPERATION_FLUSH, params }));
  }
  return streams;
}
