// The dashboard's feeds: one shared poller for each resource of the admin API, with its polling interval.

import type { ConfigVersion } from '../../core/control-plane/api/config.ts';
import type { Status } from '../../core/control-plane/api/status.ts';
import type { ApiEvent, Stats } from '../../core/control-plane/api/telemetry.ts';
import { versionTag } from '../../worker/api/client.ts';
import { api } from './call.ts';
import { ConfigChanges } from './config-changes.ts';
import { EdgeClock } from './edge-clock.ts';
import { Feed } from './feed.ts';
import { EVENTS_KEPT, joinEvents } from './join-events.ts';
import { joinStats, knownUntil } from './join-stats.ts';

const EVENTS = 200;

const feed = <T>(everyMs: number, read: (before: T | null) => Promise<T>): Feed<T> =>
  new Feed(everyMs, read, () => document.hidden);

export const edgeClock = new EdgeClock(Date.now(), performance.now());

/** When the status changes, so do the details in the other feeds: they are refreshed then, and rarely otherwise. */
export const status = feed<Status>(1_500, async (before) => {
  const fresh = await api.status();
  if (before !== null && outlineOf(before) !== outlineOf(fresh)) queueMicrotask(refreshDetails);
  return fresh;
});

const outlineOf = ({ problems, pools, shards: working, config: used, job }: Status): string =>
  JSON.stringify([
    problems.map(({ severity, subject }) => [severity, subject]),
    pools,
    working,
    used?.version,
    job?.phase,
  ]);

export const stats = feed<Stats>(1_000, async (before) => {
  const fresh = await api.stats(knownUntil(before));
  edgeClock.sync(fresh.at, performance.now());
  return joinStats(before, fresh);
});

const TOP_NAMES_MAX = 50;

export const cacheUse = feed(3_000, () => api.cacheUse(TOP_NAMES_MAX));

const TRAFFIC_ROWS_MAX = 25;
const trafficFeed = (minutes: number) => feed(5_000, () => api.traffic({ minutes, limit: TRAFFIC_ROWS_MAX }));

/** By the minutes to look back. Each window has its own feed, so that none shows the figures of another. */
export const traffic = { 5: trafficFeed(5), 15: trafficFeed(15), 30: trafficFeed(30), 60: trafficFeed(60) };

export const health = feed(10_000, () => api.health());

export const shards = feed(10_000, () => api.shardsAndJob());

export const events = feed<readonly ApiEvent[]>(3_000, async (before) => {
  if (before !== null) {
    const { events: fresh, cursor } = await api.events({ limit: EVENTS });
    if (cursor === null || before.some(({ id }) => id === fresh.at(-1)?.id)) return joinEvents(before, fresh);
  }
  // At first, and after a pause in which more happened than a small page holds: the list must have no gap.
  return (await api.events({ limit: EVENTS_KEPT })).events;
});

/** The value keeps its identity while the version is unchanged. */
export const config = feed<ConfigVersion>(20_000, async (before) => {
  const headers: Record<string, string> =
    before === null ? {} : { 'if-none-match': versionTag(before.version) };
  const response = await api.request('/v1/config', { headers });
  return response.status === 304 && before !== null ? before : ((await response.json()) as ConfigVersion);
});

export const versions = feed(20_000, async () => (await api.history()).versions);

export const configChanges = new ConfigChanges(async (version) => (await api.config(version)).config);

export const explanations = feed(3_000, () => api.explanations());

const DETAILS = [health, shards, events, config, versions, explanations];
const ALL = [status, stats, cacheUse, ...Object.values(traffic), ...DETAILS];

function refreshDetails(): void {
  for (const one of DETAILS) if (one.isWatched) one.refresh();
}

// A tab that is opened again shows the current state at once.
document.addEventListener('visibilitychange', () => {
  if (!document.hidden) refreshAll();
});

/** Call after a change, so that it shows at once. */
export function refreshAll(): void {
  for (const one of ALL) if (one.isWatched) one.refresh();
}

export function resetAll(): void {
  for (const one of ALL) one.reset();
  configChanges.clear();
}
