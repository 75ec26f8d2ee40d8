// Finds the fetches that a plain proxy never makes, so that chance excuses none of them.
import type { Fetch, History } from '../model/history.ts';
import type { Visit } from '../model/site.ts';
import { isJudged } from './costs.ts';
import type { Conditions } from './plain-proxy.ts';
import { inFlightAt, isWithdrawn } from './withdrawals.ts';

export type Offense =
  'maintenance' | 'moved' | 'standby' | 'post-repeated' | 'link-repeated' | 'link-retested';

export function offensesIn(conditions: Conditions, history: History): Map<Fetch, Offense> {
  const { visits, servers } = conditions.site;
  const maintenance = servers.find(({ role }) => role === 'maintenance')?.id;
  const once = new Map(
    visits.filter(({ resource }) => resource.isOnce).map((visit) => [visit.target, visit]),
  );
  const arrived = new Set<string>();
  const offenses = new Map<Fetch, Offense>();
  for (const fetch of history.fetches) {
    const visit = once.get(fetch.target);
    // A maintenance page uses up no link.
    const isRepeated =
      visit && arrived.has(fetch.target) && (visit.method === 'POST' || fetch.server !== maintenance);
    const offense = isRepeated ? repetitionOf(visit, fetch) : diversionOf(conditions, history, fetch);
    if (offense !== null) offenses.set(fetch, offense);
    arrived.add(fetch.target);
  }
  return offenses;
}

function repetitionOf({ method }: Visit, { purpose }: Fetch): Offense {
  if (method === 'POST') return 'post-repeated';
  return purpose === 'retest' ? 'link-retested' : 'link-repeated';
}

function diversionOf(
  { site, settings, homes, withdrawals }: Conditions,
  history: History,
  fetch: Fetch,
): Offense | null {
  const visit = site.visits[fetch.visit ?? -1];
  if (fetch.purpose !== 'visit' || visit === undefined || !isJudged(site, visit)) return null;
  // The pool is chosen when a request arrives, and the backend when it is sent.
  const isExcused = (server: string): boolean =>
    [visit.atMs, fetch.sentMs].some(
      (atMs) =>
        isWithdrawn(withdrawals, server, visit.isolate, atMs) ||
        inFlightAt(site, history, server, visit.isolate, atMs) >= settings.maxInFlight,
    );
  const role = site.servers.find(({ id }) => id === fetch.server)?.role;
  if (role === 'maintenance')
    return site.servers.every(({ id }) => id === fetch.server || isExcused(id)) ? null : 'maintenance';
  const home = homes.get(visit.client);
  if (home !== undefined) return fetch.server === home || isExcused(home) ? null : 'moved';
  // A standby may help out, unless the user has turned ejections off and left that decision to `fall`.
  if (role !== 'standby' || settings.mayEject) return null;
  return site.servers.some((one) => one.role === 'primary' && isExcused(one.id)) ? null : 'standby';
}
