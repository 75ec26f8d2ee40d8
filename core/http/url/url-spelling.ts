// Normalizes the percent-encoding of a URL to its "usual spelling", for the cache key. Spellings such as "/%d9%85" and
// "/%D9%85", "/a?" and "/a", or "/it's" and "/it%27s" share a key, so that purging one removes all. Under the key each
// spelling has its own responses, since some origins redirect one to the other.

/** Nearly all URLs contain none of these and need no work. Spaces and the like never occur unescaped. */
const MAY_DIFFER = /%|[^\x21-\x7e]|\?$/;
/** The second alternative is a "%" that starts no escape and stands for itself. */
const ESCAPE = /%[0-9a-f]{2}|%/gi;
// biome-ignore lint/suspicious/noControlCharactersInRegex: it searches for characters that are not ASCII.
const NOT_ASCII = /[^\x00-\x7f]+/g;

const LONE = /\p{Cs}/gu;

/** Printable characters that existing origins treat the same, escaped or not. */
const SAME_IN_QUERY = /[A-Za-z0-9\-._~!$'()*,:@/?[\]{}|^`"<>]/;
const SAME_IN_PATH = /[A-Za-z0-9\-._~!$&'()*+,;=:@[\]{}|^`"<>]/;

/** `url` is canonical (target.ts) and may have a query. Idempotent. O(length). */
export function usualSpelling(url: string): string {
  if (!MAY_DIFFER.test(url)) return url;
  const mark = url.indexOf('?');
  if (mark === -1) return respelt(url, SAME_IN_PATH);
  const query = respelt(url.slice(mark + 1), SAME_IN_QUERY);
  return respelt(url.slice(0, mark), SAME_IN_PATH) + (query === '' ? '' : `?${query}`);
}

function respelt(part: string, same: RegExp): string {
  return escapedBeyondAscii(part).replace(ESCAPE, (text) => {
    if (text === '%') return '%25';
    const character = String.fromCharCode(Number.parseInt(text.slice(1), 16));
    return same.test(character) ? character : text.toUpperCase();
  });
}

/** Escapes other characters as browsers do. A lone surrogate, which no request contains, becomes U+FFFD. */
export function escapedBeyondAscii(text: string): string {
  return text.replace(NOT_ASCII, (run) => encodeURIComponent(run.replace(LONE, '\ufffd')));
}
