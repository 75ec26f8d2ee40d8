// Converts between the runtime's Headers and `Fields`, the lists of [name, value] header lines that core/ works with.
// Making Headers from a list is expensive (1–2 µs a line) and copying them is cheap, so changes are applied to a copy.
// That also keeps the bytes of unchanged lines.
import type { Fields } from '../../../core/http/fields.ts';

/** Names in lower case. The runtime joins lines of one name, except Set-Cookie. */
export function fieldsOf(headers: Headers): Fields {
  const fields: (readonly [name: string, value: string])[] = [];
  // Cheaper than its iterator.
  headers.forEach((value, name) => {
    fields.push([name, value]);
  });
  return fields;
}

export function headersOf(fields: Fields): Headers {
  const headers = new Headers();
  for (const [name, value] of fields) headers.append(name, value);
  return headers;
}

/**
 * Headers with exactly the lines of `fields`. `original` only lends the lines that it has too, with their bytes, so
 * nothing that is missing from the list can reach an origin. `lines`: all lines of `original`. O(lines).
 */
export function exactHeaders(fields: Fields, original: Headers, lines = fieldsOf(original)): Headers {
  const wanted = new Map<string, string>();
  for (const [name, value] of fields)
    wanted.set(name, wanted.has(name) ? `${wanted.get(name)}, ${value}` : value);
  const headers = new Headers(original);
  for (const [name, value] of lines) {
    // Only Set-Cookie can come twice, and the second line would delete the first.
    if (wanted.get(name) === value && name !== 'set-cookie') wanted.delete(name);
    else headers.delete(name);
  }
  for (const [name, value] of fields) if (wanted.has(name)) headers.append(name, value);
  return headers;
}

/**
 * Changes the lines of `headers` from `before` to `after`. Lines that stay must be the same tuple objects, in the same
 * order. O(lines × lines added).
 */
export function editHeaders(headers: Headers, before: Fields, after: Fields): void {
  const added: (readonly [name: string, value: string])[] = [];
  let next = 0;
  let losesCookie = false;
  const removeUpTo = (end: number): void => {
    for (; next < end; next++) {
      const name = before[next]?.[0] ?? '';
      headers.delete(name);
      if (name === 'set-cookie') losesCookie = true;
    }
  };
  for (const line of after) {
    const at = before.indexOf(line, next);
    if (at === -1) {
      added.push(line);
      continue;
    }
    removeUpTo(at);
    next = at + 1;
  }
  removeUpTo(before.length);
  // Only Set-Cookie has several lines, and Headers can only delete all of them.
  const isCookie = ([name]: Fields[number]): boolean => name === 'set-cookie';
  const missing = losesCookie
    ? [...added.filter((line) => !isCookie(line)), ...after.filter(isCookie)]
    : added;
  for (const [name, value] of missing) headers.append(name, value);
}
