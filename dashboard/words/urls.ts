// Formats the URLs that the edge reports, which lack most query values.
import { plain } from '../../core/text/plain-text.ts';

const ORIGIN = /^https?:\/\/[^/]+/;
/** A parameter of the query without a value. */
const VALUELESS = /([?&][^=&]*=)(?=&|$)/g;

/** The scheme and host of all URLs; null if they differ. */
export function sharedOrigin(urls: readonly string[]): string | null {
  const origins = new Set(urls.map((url) => ORIGIN.exec(url)?.[0] ?? ''));
  const [first = ''] = origins;
  return origins.size === 1 && first !== '' ? first : null;
}

/** The heading of a column whose URLs are shown without `origin`. */
export const urlHeading = (origin: string | null): string =>
  origin === null ? 'URL' : `URL at ${plain(origin)}`;

export const lacksValues = (url: string): boolean => url.search(VALUELESS) !== -1;

export const VALUES_MISSING = 'Query values are not recorded. Fill them in: each value is a separate URL.';

/** Marks omitted query values: "/find?q=…". */
export const withGaps = (url: string): string => url.replaceAll(VALUELESS, '$1…');
