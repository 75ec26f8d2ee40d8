// Lets the rate-limited routes of some sites share one limit.
import { diceOf } from './dice.ts';
import type { Route, Site } from './types.ts';

/** Routes with the same result count together. */
export const limitOf = ({ id, rateLimit }: Route): string => rateLimit?.name ?? id;

/** Changes the routes in place, because periods and requests refer to them. */
export function withSharedLimit(site: Site): Site {
  const { seed, periods, rewriting = [] } = site;
  // With dice of its own, a site stays the same in all other respects.
  const { chance, pick } = diceOf(seed + 2_000_000_011);
  if (!chance(0.6)) return site;
  const shared = {
    name: `site${seed}`,
    requests: pick([2, 5]),
    windowSeconds: 86_400,
    scope: pick(['edge', 'global']),
  };
  for (const route of [...rewriting, ...periods.flatMap(({ routes }) => routes)]) {
    if (route.rateLimit && !route.rateLimit.key) route.rateLimit = shared;
  }
  return site;
}
