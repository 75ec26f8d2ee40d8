// Tells whether the cookies of a request can make a stored response personal.
import { compileGlob } from '../glob.ts';
import { type Fields, fieldLines } from '../http/fields.ts';
import type { SelectingFields } from '../http/vary.ts';

/** `keyed`: only requests with the same cookies get the response. */
export type RequestCookies = 'none' | 'keyed' | 'unkeyed';

/** `fields` as the origin gets them. `selecting`: the key parts and the headers in Vary. O(cookies × parts). */
export function requestCookies(fields: Fields, selecting: SelectingFields): RequestCookies {
  const cookies = fieldLines(fields, 'cookie')
    .flatMap((line) => line.split(';'))
    .filter((cookie) => cookie.trim() !== '');
  if (cookies.length === 0) return 'none';
  if (selecting.some(([name]) => name === 'cookie')) return 'keyed';
  const parts = selecting.filter(([name]) => name.startsWith('cookie:')).map(([name]) => compileGlob(name));
  const names = cookies.map((cookie) => cookie.slice(0, Math.max(0, cookie.indexOf('='))).trim());
  const isKeyed = (name: string) => name !== '' && parts.some((matches) => matches(`cookie:${name}`));
  // Of two cookies with one name the key has the first, and many origins read the last.
  return names.every(isKeyed) && new Set(names).size === names.length ? 'keyed' : 'unkeyed';
}
