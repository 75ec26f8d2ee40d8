// Groups URLs that differ only in the ids in their path, such as /orders/123 and /orders/456.

/** A percent-encoded byte is a token of its own, so that its digits are no id. */
const TOKEN = /%[\da-f]{2}|[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}|[\da-z]+/gi;
/** A number, a UUID, a hexadecimal hash, or a long mix of letters and digits. "v2" and "oauth2callback" are none. */
const ID = /^(?:\d+|(?=\D*\d)[\da-f-]{7,}|(?=\D*\d+\D+\d)\w{12,}|(?=\D*\d)\w{20,})$/i;

/** Replaces the ids in a URL's path, or in a bare path, by `{id}`. O(length). */
export function endpointOf(url: string): string {
  const start = url.startsWith('/') ? 0 : url.indexOf('/', url.indexOf('//') + 2);
  const mark = url.indexOf('?');
  const path = url.slice(start, mark === -1 ? undefined : mark);
  if (start === -1 || !/\d/.test(path)) return url;
  const grouped = path.replace(TOKEN, (token) => (ID.test(token) ? '{id}' : token));
  return url.slice(0, start) + grouped + url.slice(start + path.length);
}
