// Every third site caches its pages in slices: its origins pad them and serve ranges, and its routes get size limits that
// fit. The other properties hold unchanged, since they are about the response that brought the headers.
import type { Case, Faults } from './cases.ts';
import type { Control } from './coverage.ts';
import type { Delivery, HeaderMap, Reply, Route, Site } from './types.ts';

/** Longer than any mark. */
const WHOLE_BYTES_MAX = 50;
export const PAGE_BYTES = 100;
const OBJECT_BYTES_DEFAULT = 2_097_152;

export const isSliced = ({ seed }: Site): boolean => seed % 3 === 0;

/** The route caches responses of the same sizes as without slices. */
export function withSlices(route: Route): Route {
  const { maxObjectBytes: maxSlicedBytes = OBJECT_BYTES_DEFAULT } = route.cache;
  const cache = { ...route.cache, maxObjectBytes: WHOLE_BYTES_MAX, maxSlicedBytes };
  return { ...route, cache };
}

/** No client of the model sends a range. */
export const isForSlice = ({ headers }: Pick<Delivery, 'headers'>): boolean => headers.range !== undefined;

/**
 * The request hit a head whose slice was not stored yet, which depends on timing. It fetched the slice, or found the page
 * changed and started over, or was not allowed to fetch, so Cache-Status shows no hit.
 */
export const hasMissedSlice = ({ site, request, status, deliveries, slice, headers }: Case): boolean =>
  (slice !== undefined && headers['cache-status']?.includes('fwd=partial') === true) ||
  deliveries.some((one) => isForSlice(one) && one !== slice) ||
  (isSliced(site) &&
    status === 504 &&
    request.headers['cache-control'] === 'only-if-cached' &&
    deliveries.some((sent) => sent.headers['if-none-match']));

/** What a server with ranges makes of a page. A page is shorter than a slice. */
export function withRanges(reply: Reply, requested: HeaderMap): Reply {
  const headers = { ...reply.headers, 'accept-ranges': 'bytes' };
  const all = `0-${PAGE_BYTES - 1}`;
  if (requested.range !== `bytes=${all}` || requested['if-range'] !== reply.headers.etag)
    return { ...reply, headers };
  return { status: 206, headers: { ...headers, 'content-range': `bytes ${all}/${PAGE_BYTES}` } };
}

export function* slices({ source, slice }: Case): Faults {
  if (!source || !slice) return;
  if (slice.reply.status !== 206) yield `body of another response: ${slice.reply.status}`;
  for (const part of ['pool', 'resource', 'version', 'user', 'state'] as const) {
    if (slice[part] !== source[part]) yield `slice of another ${part}: from ${slice.requestId}`;
  }
}

/** Its body was cut into slices, unless a request for a slice has brought it. */
const isInSlices = ({ source }: Case) => source?.reply.headers['accept-ranges'] === 'bytes';

export const SLICE_CONTROLS: Record<string, Control> = {
  'slice behind a rule': (one) =>
    one.isHit && isInSlices(one) && one.guards.some(({ basicAuth, allow }) => basicAuth ?? allow),
  'slice of a personal page': (one) => isInSlices(one) && one.source?.user,
  'slice after a purge': (one) => one.isHit && isInSlices(one) && one.source?.version,
  'slice kept by a 304': (one) => isInSlices(one) && one.headers['cache-status']?.includes('fwd-status=304'),
};
