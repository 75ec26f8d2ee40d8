// Reads the validators of a stored response (RFC 9110 §8.8), ETag and Last-Modified, which revalidation sends to the
// origin.
import { type EntityTag, parseEntityTag } from '../http/caching/etag.ts';
import { type Fields, fieldLines } from '../http/fields.ts';
import { parseHttpDate } from '../http/http-date.ts';

/** The tag, if there is exactly one well-formed ETag line; otherwise null. */
export function entityTagOf(fields: Fields): EntityTag | null {
  const lines = fieldLines(fields, 'etag');
  return lines.length === 1 ? parseEntityTag(lines[0] ?? '') : null;
}

/** Epoch ms, if there is exactly one valid Last-Modified line; otherwise null. */
export function lastModifiedAt(fields: Fields, nowMs: number): number | null {
  const lines = fieldLines(fields, 'last-modified');
  return lines.length === 1 ? parseHttpDate(lines[0] ?? '', nowMs) : null;
}

export function hasValidator(fields: Fields, nowMs: number): boolean {
  return entityTagOf(fields) !== null || lastModifiedAt(fields, nowMs) !== null;
}
