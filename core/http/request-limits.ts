// The edge's own limits for a request's URL and headers. They are checked before the request is forwarded, because an
// origin with lower limits would respond with its own error, which must not be stored.
import { type Fields, fieldValue } from './fields.ts';

/** For the whole URL. Longer ones get 414. */
export const URL_BYTES_MAX = 16 * 1024;

/** For all header lines as HTTP/1.1 writes them. More gets 431 (RFC 6585 §5). */
export const HEADER_BLOCK_BYTES_MAX = 64 * 1024;

/** Length of the header lines including ": " and line ends. Each character counts as one byte. O(n). */
export function headerBlockBytes(fields: Fields): number {
  let bytes = 0;
  for (const [name, value] of fields) bytes += name.length + value.length + 4;
  return bytes;
}

export function isHeaderBlockTooLarge(fields: Fields): boolean {
  return headerBlockBytes(fields) > HEADER_BLOCK_BYTES_MAX;
}

/** True if the headers indicate that a body follows (RFC 9112 §6.3). */
export function announcesBody(fields: Fields): boolean {
  return (
    fieldValue(fields, 'transfer-encoding') !== undefined || Number(fieldValue(fields, 'content-length')) > 0
  );
}
