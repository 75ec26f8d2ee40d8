// Checks that weights hold while a site is healthy.
import { sum } from '../../../../tools/bench/support/statistics.ts';
import type { History } from '../model/history.ts';
import type { Settings } from '../model/settings.ts';
import type { Site } from '../model/site.ts';

/** Standard deviations of a random choice, and requests beyond those. */
const TOLERANCE = { deviations: 4, requests: 2 };

/**
 * The requests that the lighter backends have got beyond their share and beyond chance. It is 0 if a setting lets the load
 * or the client decide. Sticky sessions do not count.
 */
export function excessOverShares(site: Site, history: History, settings: Settings): number {
  const { balancesBy, shares, isSticky, maxInFlight } = settings;
  if ((balancesBy !== 'turn' && balancesBy !== 'chance') || maxInFlight < Infinity) return 0;
  const pinned = new Set(site.visits.flatMap(({ signsIn, client }) => (isSticky && signsIn ? client : [])));
  const balanced = history.fetches.filter(
    ({ purpose, visit, sentMs }) =>
      purpose === 'visit' &&
      sentMs < site.healthyUntilMs &&
      !pinned.has(site.visits[visit ?? -1]?.client ?? -1),
  );
  const lighter = [...shares].filter(([, share]) => share < Math.max(...shares.values()));
  return sum(
    lighter.map(([id, share]) => {
      const due = share * balanced.length;
      const limit = Math.ceil(due + TOLERANCE.deviations * Math.sqrt(due * (1 - share)) + TOLERANCE.requests);
      return Math.max(0, balanced.filter((one) => one.server === id).length - limit);
    }),
  );
}
