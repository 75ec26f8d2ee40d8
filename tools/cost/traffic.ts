// The traffic that a bill is for, and how often each thing happens in it.
import type { Takes } from './measure/takes.ts';

export interface Traffic {
  /** Requests a second. */
  readonly rps: number;
  /** The share of requests on routes with caching. */
  readonly cachedShare: number;
  /** The share of those that the cache answers. */
  readonly hitRatio: number;
  /** URLs that the hits go to. */
  readonly urls: number;
  /** The share of misses for URLs that are requested only once. */
  readonly newUrls: number;
  /** Those responses are not stored. */
  readonly storeOnSecondRequest: boolean;
  /** Isolates that share the requests, each with a memory of its own. */
  readonly isolates: number;
  readonly cpuMs: number;
  /** With health checks every ten seconds. */
  readonly backends: number;
  /** Key-value operations a second. */
  readonly pairReads: number;
  readonly pairWrites: number;
  readonly cacheReplicas: number;
  readonly cacheGroups: number;
  readonly pairReplicas: number;
  readonly pairGroups: number;
}

/** A second. */
export interface Rates {
  readonly lookups: number;
  readonly fillsNew: number;
  readonly fillsAgain: number;
  readonly polls: number;
  readonly groupPolls: number;
  readonly reports: number;
  readonly healthChecks: number;
}

/** An isolate reports its counts early if it gets no request for this long. */
const PAUSE_S = 2;

export function ratesOf(traffic: Traffic, takes: Takes, renewSeconds: number): Rates {
  const { rps, isolates, cacheGroups } = traffic;
  const cached = rps * traffic.cachedShare;
  const hits = cached * traffic.hitRatio;
  const misses = cached - hits;
  const missesNew = misses * traffic.newUrls;
  const fillsNew = traffic.storeOnSecondRequest ? 0 : missesNew;
  const fillsAgain = misses - missesNew;
  const again = readAgain(traffic, hits, fillsAgain) + renewals(traffic, hits, renewSeconds);
  const lookups = misses + Math.min(hits, again);

  const ofIsolate = rps / isolates;
  // An isolate that asks shards all the time learns of a new configuration from them.
  const told = Math.min(1, lookups / isolates);
  const ofGroup = lookups / cacheGroups;
  return {
    lookups,
    fillsNew,
    fillsAgain,
    polls: isolates * Math.min(ofIsolate, takes.pollSecond.calls) * (1 - told),
    groupPolls: ofGroup < 1 ? 0 : cacheGroups * Math.min(ofGroup, takes.groupPollSecond.calls),
    reports:
      isolates * Math.min(ofIsolate, takes.reportSecond.calls + ofIsolate * Math.exp(-PAUSE_S * ofIsolate)),
    healthChecks: traffic.backends / 10,
  };
}

/**
 * Hits without a copy in the isolate. A copy ends when the response goes stale or another isolate stores a new one.
 * So there is one for each URL in each life of its response, plus the wait for its next request.
 */
function readAgain({ urls, isolates }: Traffic, hits: number, fillsAgain: number): number {
  const endsBySecond = (fillsAgain / urls) * (1 - 1 / isolates);
  if (hits === 0 || endsBySecond === 0) return 0;
  const apartSeconds = (urls * isolates) / hits;
  return (urls * isolates) / (1 / endsBySecond + apartSeconds);
}

/** Questions whether copies are still valid. One answer covers all copies that an isolate has from a group. */
function renewals({ isolates, cacheGroups }: Traffic, hits: number, renewSeconds: number): number {
  if (hits === 0) return 0;
  const pairs = isolates * cacheGroups;
  return pairs / (renewSeconds + pairs / hits);
}
