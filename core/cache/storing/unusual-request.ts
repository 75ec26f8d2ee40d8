// Recognizes requests that many origins refuse although the edge accepts them. An error for such a request must not be
// stored, because others who request the same URL would get it (cache-poisoned denial of service).
import type { Fields } from '../../http/fields.ts';
import { headerBlockBytes } from '../../http/request-limits.ts';

/** Below the usual limits of servers: 8 KiB, part of which the edge's own headers take, and 100 lines. */
const BLOCK_BYTES_MAX = 7_168;
const LINES_MAX = 90;
const ORDINARY = /^[\t\x20-\x7e]*$/;

/** `fields` as the origin gets them. O(bytes). */
export function isUnusual(fields: Fields): boolean {
  if (fields.length > LINES_MAX || headerBlockBytes(fields) > BLOCK_BYTES_MAX) return true;
  return fields.some(([name, value]) => name === 'expect' || !ORDINARY.test(value));
}
