// What failed, what was slow and what was not cached, by route, backend and URL, in bounded memory. An isolate
// fills a summary for each telemetry batch, and the Telemetry object merges them. When there are too many URLs, only those
// that lead a ranking are kept, so the counts of the others begin again.

import { mergeCookieNames } from '../../cache/not-cached-reasons.ts';
import type { RequestLine } from '../../control-plane/api/diagnostics.ts';
import { isSafe } from '../../http/methods.ts';
import { endpointOf } from '../../http/url/endpoint.ts';
import { OTHER } from './configured-names.ts';
import { addDuration, addHistogram, type DurationHistogram } from './duration-histogram.ts';
import { boundedName } from './heavy-hitters.ts';
import { addRecord, type UrlRecord } from './url-record.ts';

export interface ReasonCount {
  readonly reason: string;
  requests: number;
  /** Epoch ms. */
  lastAt: number;
  /** That of the latest request. */
  header: string | null;
  cookies?: readonly string[];
}

interface Counts {
  readonly route: string;
  requests: number;
  failed: number;
  /** Epoch ms; 0 if nothing failed. */
  lastFailedAt: number;
  reasons: ReasonCount[];
}

/** A URL with ids counts for its endpoint, and by itself too: one broken product page must not vanish among the others. */
export interface UrlCounts extends Counts, UrlRecord {
  /** Of an endpoint: an example, if possible one that has failed. */
  url: string;
  /** Set if these are the counts of an endpoint. */
  readonly endpoint?: string | undefined;
  /** Set if an endpoint has these requests too. */
  readonly isGrouped?: true | undefined;
  totalMs: number;
  maxMs: number;
  /** From the headers to the last byte. Like the next, it is absent while it is 0. */
  bodyMs?: number;
  /** Of the requests that shared another's fetch. */
  collapsedMs?: number;
  /** When the first request failed, and how many had succeeded before. It is not merged. */
  onset?: readonly [at: number, earlier: number];
  /** Those with an unsafe method. `earlier` had succeeded before the first failed. Not merged either. */
  writes?: Record<'requests' | 'failed' | 'earlier', number>;
  /** What clients did not see: revalidations in the background, and failures that got a stale response. Not merged either. */
  unseen?: Pick<Counts, 'requests' | 'failed' | 'lastFailedAt'>;
}

export interface Revalidation {
  readonly at: number;
  readonly isBackground: boolean;
  readonly isFailed: boolean;
}

const WAITS = ['bodyMs', 'collapsedMs'] as const;
export type UrlWait = (typeof WAITS)[number];

export interface RouteCounts extends Counts {
  readonly durations: DurationHistogram;
  /** By status class, such as "4xx". */
  readonly statuses: Record<string, number>;
  /** By cache outcome: all requests, and those with a reason why they are not cached. */
  readonly cache: Record<string, number>;
  readonly notCached: Record<string, number>;
}

const BREAKDOWNS = ['statuses', 'cache', 'notCached'] as const;
type Breakdown = (typeof BREAKDOWNS)[number];

export interface BackendCounts {
  readonly pool: string;
  readonly backend: string;
  requests: number;
  failed: number;
  totalMs: number;
}

/** A summary as it is sent and stored. Those that earlier releases stored lack the optional fields. */
export interface SummaryData {
  readonly routes: readonly (Counts &
    Partial<Pick<RouteCounts, Breakdown>> & {
      readonly durations: readonly (readonly [number, number])[];
    })[];
  readonly backends?: readonly BackendCounts[];
  readonly urls: readonly UrlCounts[];
  /** The oldest first. */
  readonly failures: readonly RequestLine[];
  /** The edge's own 4xx responses, kept apart so that a scanner does not displace the failures. */
  readonly refusals?: readonly RequestLine[];
}

const ROUTES_MAX = 500;
const URLS_MAX = 1_000;
const BACKENDS_MAX = 2_000;
const BACKENDS_KEPT = 100;
/** The length of each ranking, and of the list of failures. */
export const RANKED_MAX = 50;
const MISSING_KEPT = 10;
const URL_REASONS_MAX = 3;
/** More than there are reasons. */
const ROUTE_REASONS_MAX = 64;

export const notCachedOf = ({ reasons }: Pick<Counts, 'reasons'>): number =>
  reasons.reduce((sum, { requests }) => sum + requests, 0);

export const meanMsOf = ({ totalMs, requests }: Pick<UrlCounts, 'totalMs' | 'requests'>): number =>
  totalMs / Math.max(1, requests);

/** The total time keeps the request counts of busy URLs, so that their error ratios are right when they begin to fail. */
export const RANKINGS = {
  failed: ({ failed }: UrlCounts) => failed,
  meanMs: (counts: UrlCounts) => (counts.isGrouped ? 0 : meanMsOf(counts)),
  waitingMs: ({ totalMs, bodyMs = 0, collapsedMs = 0 }: UrlCounts) => totalMs + bodyMs + collapsedMs,
  notCached: notCachedOf,
} as const;

export class TrafficSummary {
  readonly #routes = new Map<string, RouteCounts>();
  readonly #backends = new Map<string, BackendCounts>();
  /** Keyed by route, and URL or endpoint. */
  #urls = new Map<string, UrlCounts>();
  readonly #failures: RequestLine[] = [];
  readonly #refusals: RequestLine[] = [];

  get isEmpty(): boolean {
    return this.#routes.size + this.#urls.size + this.#refusals.length === 0;
  }

  get routes(): RouteCounts[] {
    return [...this.#routes.values()];
  }

  get urls(): UrlCounts[] {
    return [...this.#urls.values()];
  }

  /** Those with the most failures, and then the busiest. */
  get backends(): BackendCounts[] {
    return [...this.#backends.values()]
      .sort((a, b) => b.failed - a.failed || b.requests - a.requests)
      .slice(0, BACKENDS_KEPT);
  }

  /** The newest first. */
  get failures(): RequestLine[] {
    return this.#failures.toReversed();
  }

  /** `durationsMs` is a sample of the `count` requests. */
  addRouteRequests(route: string, status: string, count: number, durationsMs: readonly number[]): void {
    const counts = this.#routeCounts(route);
    counts.requests += count;
    addToBreakdown(counts.statuses, { [`${status[0]}xx`]: count });
    for (const durationMs of durationsMs)
      addDuration(counts.durations, durationMs, count / durationsMs.length);
  }

  addOutcome(
    breakdown: 'cache' | 'notCached',
    { route, cache, count }: Readonly<{ route: string; cache: string; count: number }>,
  ): void {
    addToBreakdown(this.#routeCounts(route)[breakdown], { [cache]: count });
  }

  addBackend({ pool, backend, requests, failed, totalMs }: BackendCounts): void {
    const key = `${pool}/${backend}`;
    const counts = this.#backends.get(key) ?? { pool, backend, requests: 0, failed: 0, totalMs: 0 };
    if (this.#backends.size < BACKENDS_MAX) this.#backends.set(key, counts);
    counts.requests += requests;
    counts.failed += failed;
    counts.totalMs += totalMs;
  }

  /** O(1), amortized. */
  addUrlRequest(route: string, url: string, durationMs: number, method = 'GET'): void {
    for (const counts of this.#urlAndEndpoint(route, url)) {
      counts.requests++;
      if (!isSafe(method)) writesOf(counts).requests++;
      counts.totalMs += durationMs;
      counts.maxMs = Math.max(counts.maxMs, durationMs);
    }
  }

  addUrlRecord(route: string, url: string, record: UrlRecord): void {
    for (const counts of this.#urlAndEndpoint(route, url)) addRecord(counts, record);
  }

  addUrlWait(route: string, url: string, wait: UrlWait, ms: number): void {
    for (const counts of this.#urlAndEndpoint(route, url)) counts[wait] = (counts[wait] ?? 0) + ms;
  }

  addFailure(line: RequestLine): void {
    const ofUrl = this.#urlAndEndpoint(line.route, line.url);
    for (const counts of ofUrl) {
      counts.url = boundedName(line.url);
      counts.onset ??= [line.at, Math.max(0, counts.requests - 1)];
      if (isSafe(line.method)) continue;
      const writes = writesOf(counts);
      if (writes.failed++ === 0) writes.earlier = Math.max(0, writes.requests - 1);
    }
    for (const counts of [this.#routeCounts(line.route), ...ofUrl]) {
      counts.failed++;
      counts.lastFailedAt = line.at;
    }
    append(this.#failures, [line]);
  }

  addRevalidation(route: string, url: string, { at, isBackground, isFailed }: Revalidation): void {
    for (const counts of this.#urlAndEndpoint(route, url)) {
      const { requests = 0, failed = 0, lastFailedAt = 0 } = counts.unseen ?? {};
      if (isFailed) counts.onset ??= [at, counts.requests + requests];
      counts.unseen = {
        requests: requests + Number(isBackground),
        failed: failed + Number(isFailed),
        lastFailedAt: isFailed ? at : lastFailedAt,
      };
    }
  }

  addRefusal(line: RequestLine): void {
    append(this.#refusals, [line]);
  }

  addNotCached(route: string, url: string, count: ReasonCount): void {
    addReason(this.#routeCounts(route), count, ROUTE_REASONS_MAX);
    const isGrouped = endpointOf(url) !== url || undefined;
    addReason(this.#urlCounts({ route, url, isGrouped }), count, URL_REASONS_MAX);
  }

  /** `other` must not be older than this summary. O(its size). */
  merge(other: SummaryData): void {
    for (const one of other.routes) {
      const counts = this.#routeCounts(one.route);
      addCounts(counts, one, ROUTE_REASONS_MAX);
      addHistogram(counts.durations, one.durations);
      for (const breakdown of BREAKDOWNS) addToBreakdown(counts[breakdown], one[breakdown] ?? {});
    }
    for (const one of other.backends ?? []) this.addBackend(one);
    for (const one of other.urls) {
      const counts = this.#urlCounts(one);
      if (one.failed > 0) counts.url = one.url;
      addCounts(counts, one, URL_REASONS_MAX);
      addRecord(counts, one);
      counts.totalMs += one.totalMs;
      for (const wait of WAITS) if (one[wait]) counts[wait] = (counts[wait] ?? 0) + one[wait];
      counts.maxMs = Math.max(counts.maxMs, one.maxMs);
    }
    append(this.#failures, other.failures);
    append(this.#refusals, other.refusals ?? []);
  }

  /** The URLs with the highest score above 0, in descending order. */
  top(scoreOf: (counts: UrlCounts) => number, limit: number): UrlCounts[] {
    return this.urls
      .filter((counts) => scoreOf(counts) > 0)
      .sort((a, b) => scoreOf(b) - scoreOf(a))
      .slice(0, limit);
  }

  /** Has only the URLs that lead a ranking or are watched. It shares objects with this summary. */
  data(watched: readonly string[] = []): SummaryData {
    const others = [
      ...this.top(({ unseen }) => unseen?.failed ?? 0, RANKED_MAX),
      // A 404 is quick, so its URL leads no ranking.
      ...this.top(({ missingAt, requests }) => (missingAt ? requests : 0), MISSING_KEPT),
      ...this.urls.filter(({ endpoint, url }) => watched.includes(endpoint ?? url)),
    ];
    const rounded = (weight: number) => Math.round(weight * 100) / 100;
    return {
      routes: this.routes.map((one) => ({
        ...one,
        durations: [...one.durations].map(([bucket, weight]) => [bucket, rounded(weight)]),
      })),
      backends: this.backends,
      urls: [...new Set([...this.#leaders(RANKED_MAX), ...others])],
      failures: [...this.#failures],
      refusals: [...this.#refusals],
    };
  }

  #leaders(limit: number): UrlCounts[] {
    if (this.#urls.size <= limit) return this.urls;
    return [...new Set(Object.values(RANKINGS).flatMap((scoreOf) => this.top(scoreOf, limit)))];
  }

  #routeCounts(name: string): RouteCounts {
    const route = this.#routes.size < ROUTES_MAX || this.#routes.has(name) ? name : OTHER;
    let counts = this.#routes.get(route);
    if (counts === undefined) {
      counts = { ...noCounts(route), durations: new Map(), statuses: {}, cache: {}, notCached: {} };
      this.#routes.set(route, counts);
    }
    return counts;
  }

  #urlAndEndpoint(route: string, url: string): UrlCounts[] {
    const endpoint = endpointOf(url);
    if (endpoint === url) return [this.#urlCounts({ route, url })];
    return [this.#urlCounts({ route, url, isGrouped: true }), this.#urlCounts({ route, url, endpoint })];
  }

  #urlCounts(name: Pick<UrlCounts, 'route' | 'url' | 'endpoint' | 'isGrouped'>): UrlCounts {
    const { route, endpoint, isGrouped } = name;
    const url = boundedName(name.url);
    // A client can request the endpoint's very text, so it has a key of another form.
    const key = endpoint === undefined ? `${route} ${url}` : `${route}\n${endpoint}`;
    let counts = this.#urls.get(key);
    if (counts !== undefined) return counts;
    if (this.#urls.size >= URLS_MAX) {
      const kept = new Set(this.#leaders(2 * RANKED_MAX));
      this.#urls = new Map([...this.#urls].filter(([, one]) => kept.has(one)));
    }
    counts = Object.assign(noCounts(route), { url, endpoint, isGrouped, totalMs: 0, maxMs: 0 });
    this.#urls.set(key, counts);
    return counts;
  }
}

const noCounts = (route: string): Counts => ({ route, requests: 0, failed: 0, lastFailedAt: 0, reasons: [] });

function writesOf(counts: UrlCounts): NonNullable<UrlCounts['writes']> {
  counts.writes ??= { requests: 0, failed: 0, earlier: 0 };
  return counts.writes;
}

function append(latest: RequestLine[], added: readonly RequestLine[]): void {
  latest.splice(0, latest.push(...added) - RANKED_MAX);
}

function addToBreakdown(into: RouteCounts[Breakdown], added: RouteCounts[Breakdown]): void {
  for (const [name, count] of Object.entries(added)) into[name] = (into[name] ?? 0) + count;
}

function addCounts(into: Counts, from: Counts, reasonsMax: number): void {
  into.requests += from.requests;
  into.failed += from.failed;
  into.lastFailedAt = Math.max(into.lastFailedAt, from.lastFailedAt);
  for (const reason of from.reasons) addReason(into, reason, reasonsMax);
}

/** Beyond `max`, a new reason replaces the rarest, so that the latest is always known. */
function addReason(counts: Counts, added: ReasonCount, max: number): void {
  const known = counts.reasons.find(({ reason }) => reason === added.reason);
  if (known === undefined) {
    counts.reasons = [
      ...counts.reasons.sort((a, b) => b.requests - a.requests).slice(0, max - 1),
      { ...added },
    ];
    return;
  }
  known.requests += added.requests;
  known.lastAt = added.lastAt;
  known.header = added.header;
  if (added.cookies) known.cookies = mergeCookieNames(known.cookies ?? [], added.cookies);
}
