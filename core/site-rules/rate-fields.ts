// Builds the RateLimit and RateLimit-Policy response headers (draft-ietf-httpapi-ratelimit-headers), which show clients
// their remaining quota, and merges them with the origin's. Each is a list with one item per policy.
import { type Fields, fieldLines } from '../http/fields.ts';
import type { RateLimitStatus, RateRule } from './rate-windows.ts';

const HEADERS = ['ratelimit-policy', 'ratelimit'];

/** The parameters of one limit's items. `mergedRateFields` names them. */
export function rateFields(
  { requests, windowMs }: RateRule,
  { remaining, resetMs }: RateLimitStatus,
): Fields {
  return [
    ['ratelimit-policy', `q=${requests};w=${windowMs / 1_000}`],
    ['ratelimit', `r=${remaining};t=${Math.ceil(resetMs / 1_000)}`],
  ];
}

/**
 * The edge's policies, then the origin's unchanged. Clients rely on the edge's being first and called "default"; it takes
 * another name only if that one is in use. `own`: the `rateFields` of each limit that applied.
 */
export function mergedRateFields(own: Fields, originHeader: (name: string) => string | null): Fields {
  if (own.length === 0) return own;
  const taken = new Set(
    HEADERS.map(originHeader)
      .join()
      .match(/"[^"]*"/g),
  );
  const names: string[] = [];
  for (let i = 0; names.length < own.length / HEADERS.length; i++) {
    const name = i === 0 ? '"default"' : `"edge-${i}"`;
    if (!taken.has(name)) names.push(name);
  }
  return HEADERS.map((header) => {
    const items = fieldLines(own, header).map((parameters, i) => `${names[i]};${parameters}`);
    return [header, [...items, originHeader(header)].filter(Boolean).join(', ')];
  });
}

/** Includes the headers of earlier drafts, and the customary `X-RateLimit-*`. `name` is in lower case. */
export const isRateHeader = (name: string): boolean => /^(?:x-)?rate-?limit(?:-|$)/.test(name);
