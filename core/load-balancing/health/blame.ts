// Distinguishes a failing backend from a few broken URLs, and from one client, session or hash key that is turned away,
// as nginx's `limit_req` does with 503. Otherwise one bot would have a whole pool ejected. A `span` is the end of the
// pool's log, from the first attempt that counts against the backend. All functions take O(log).
import { type AttemptKeys, isSuccess, type LoggedAttempt, MANY_PATHS, NEAR } from './attempt-log.ts';
import type { OutlierEvidence, OutlierParameters } from './evidence.ts';
import { liesIn, type Parts, partsOf, type Surroundings } from './site-parts.ts';

export type Span = readonly LoggedAttempt[];

const MANY_SECTIONS = 4;
export const MANY_CLIENTS = 5;
/** The rest allows for requests that are rare, such as signing in. */
const USUAL_RATIO = 2 / 3;

/** The end of the log with the backend's last `count` attempts. */
export function spanOf({ backend, attempts }: OutlierEvidence, count: number): Span {
  let left = count;
  const start = attempts.findLastIndex((one) => one.backend === backend && --left === 0);
  return attempts.slice(Math.max(0, start));
}

function failuresOf(backend: string, span: Span): AttemptKeys[] {
  return span.flatMap((one) => (one.backend === backend && !isSuccess(one) && one.keys) || []);
}

const failed = (key: keyof AttemptKeys, { backend }: OutlierEvidence, span: Span): ReadonlySet<unknown> =>
  new Set(failuresOf(backend, span).map((keys) => keys[key]));

/** True if the failures span many paths, or a peer has since served a request that the backend failed. */
export function isBeyondUrls(evidence: OutlierEvidence, span: Span): boolean {
  return failed('path', evidence, span).size >= MANY_PATHS || isServedByPeer(evidence, span);
}

/** True if no one broken part of the site explains the failures. Each endpoint counts once, however often it is polled. */
export const isSiteWide = (evidence: OutlierEvidence, span: Span): boolean =>
  failed('section', evidence, span).size >= MANY_SECTIONS ||
  failsMost([...new Set(evidence.served.endpoint)], evidence, span);

export const failsManyClients = (evidence: OutlierEvidence, span: Span): boolean =>
  failed('client', evidence, span).size >= MANY_CLIENTS;

/**
 * Where two thirds of the backend's latest successes lie: in the very folders or pages that fail, only in the folders
 * around those, such as /api around /api/promo, or elsewhere.
 */
export type UsualTraffic =
  | { readonly lies: 'in-failures' | 'elsewhere' }
  | { readonly lies: 'around-failures'; readonly surroundings: Surroundings };

/** Successes expire together, so that neither a burst of failures nor a quiet spell leaves a few of them to decide. */
export function usualTrafficOf(evidence: OutlierEvidence, span: Span, sinceMs: number): UsualTraffic {
  const own = evidence.attempts.filter(({ backend }) => backend === evidence.backend);
  const servesLately = own.some((one, i) => isSuccess(one) && (i >= own.length - NEAR || one.at >= sinceMs));
  const served = servesLately ? own.flatMap((one) => (isSuccess(one) && one.keys) || []).slice(-NEAR) : [];
  const levels = failingPartsOf(failuresOf(evidence.backend, span));
  const depth = levels.findLastIndex(
    (parts) => served.filter((keys) => liesIn(parts, keys)).length >= USUAL_RATIO * served.length,
  );
  const [folders, failing] = [levels[depth], levels[depth + 1]];
  if (folders === undefined) return { lies: 'elsewhere' };
  // The folder around the failures spares a backend in a burst, but not for good. A polled /api/version or a
  // scanner's 404s keep the earlier successes from expiring, and a static page passes every retest.
  if (failing === undefined || keepsFailing(own, sinceMs)) return { lies: 'in-failures' };
  return { lies: 'around-failures', surroundings: { depth, folders, failing } };
}

/** True if most attempts have failed in the latest run of `NEAR`, and in each run whose middle lies after `sinceMs`. */
function keepsFailing(own: Span, sinceMs: number): boolean {
  const latest = Math.max(0, own.length - NEAR);
  return own.slice(0, latest + 1).every((_, start) => {
    const run = own.slice(start, start + NEAR);
    const isOld = start < latest && (run[NEAR / 2] as LoggedAttempt).at < sinceMs;
    return isOld || run.filter((one) => !isSuccess(one)).length > NEAR / 2;
  });
}

/**
 * The parts of the site that hold the failures: their sections, and then each deeper level at which a few folders or
 * pages hold them all. The sections alone would not do, because a whole site may lie under one prefix, such as /api.
 */
function failingPartsOf(failures: readonly AttemptKeys[]): Parts[] {
  const nested = failures.map(partsOf);
  const partsAt = (depth: number) => new Set(nested.map((parts) => parts[Math.min(depth, parts.length - 1)]));
  const levels = [partsAt(0)];
  while (nested.some((parts) => parts.length > levels.length) && partsAt(levels.length).size < MANY_SECTIONS)
    levels.push(partsAt(levels.length));
  return levels;
}

/** True if a peer has served a request since the backend failed it. */
export function isServedByPeer({ backend, peers }: OutlierEvidence, span: Span): boolean {
  const servedBy = new Map<number, string | null>();
  for (const one of span) {
    if (one.keys === null) continue;
    const { request } = one.keys;
    const known = servedBy.get(request);
    if (isSuccess(one)) {
      if (known !== undefined) servedBy.set(request, one.backend);
    } else if (one.backend === (known ?? backend)) servedBy.set(request, null);
  }
  return [...servedBy.values()].some((other) => other !== null && peers.has(other));
}

/** True if the backend fails the endpoints of most requests that the pool has served, as that of an API with a few. */
export const failsUsualRequests = (evidence: OutlierEvidence, span: Span): boolean =>
  failsMost(evidence.served.endpoint, evidence, span);

function failsMost(endpoints: readonly number[], evidence: OutlierEvidence, span: Span): boolean {
  const broken = failed('endpoint', evidence, span);
  return endpoints.filter((endpoint) => broken.has(endpoint)).length > USUAL_RATIO * endpoints.length;
}

/**
 * True if the latest attempt has failed for a URL or path that another backend has just failed too, and none has served.
 * An outage must still reach a fallback pool, so with one, the pool must have served something else in between.
 */
export function isBrokenUrl({ attempts, hasFallback }: OutlierEvidence): boolean {
  const recent = attempts.slice(-NEAR);
  const last = recent.at(-1);
  return (['request', 'path'] as const).some((key) => {
    const alike = recent.filter(({ keys }) => keys !== null && keys[key] === last?.keys?.[key]);
    const since = recent.slice(recent.indexOf(alike[0] as LoggedAttempt));
    return (
      !alike.some(isSuccess) &&
      alike.some(({ backend }) => backend !== last?.backend) &&
      (!hasFallback || since.some(isSuccess))
    );
  });
}

/** True if the failures are those of one client, session or hash key. */
export function isOneSender(
  evidence: OutlierEvidence,
  span: Span,
  { intervalMs }: OutlierParameters,
): boolean {
  return isOnePin(evidence, span) || isOneClient(evidence, span, evidence.nowMs - intervalMs);
}

/**
 * True if the failures are those of one session or hash key. That needs a sign of other users, because all clients
 * have the same address, and so the same default key, behind a proxy that is not trusted.
 */
export function isOnePin({ backend, served, probes }: OutlierEvidence, span: Span): boolean {
  const pin = soleSender(backend, span, 'pin');
  if (pin === null) return false;
  if (served.pin.some((other) => other !== pin)) return true;
  return probes === 'pass' && soleSender(backend, span, 'client') !== null;
}

/** True if the failures are those of one client, which fares no better elsewhere, while the pool works for others. */
function isOneClient(evidence: OutlierEvidence, span: Span, sinceMs: number): boolean {
  const { backend, attempts, served, probes, poolSize } = evidence;
  const client = soleSender(backend, span, 'client');
  if (client === null) return false;
  const isElsewhere = (one: LoggedAttempt) => one.backend !== backend && one.keys?.client === client;
  const servesOthers = served.client.some((other) => other !== client);
  const failsEverywhere =
    poolSize === 1 || attempts.some((one) => isElsewhere(one) && !isSuccess(one) && one.at >= sinceMs);
  if (failsEverywhere) return servesOthers || probes === 'pass';
  return servesOthers && !span.some((one) => isElsewhere(one) && isSuccess(one));
}

/**
 * The sender without whose failures the backend's failure ratio would be less than half as high, or null. So a stray
 * failure of somebody else does not turn one sender's failures into the backend's.
 */
function soleSender(backend: string, span: Span, key: 'client' | 'pin'): number | null {
  const failures = failuresOf(backend, span);
  const counts = new Map<number, number>();
  let [sender, most] = [null as number | null, 0];
  for (const { [key]: value } of failures) {
    if (value === null) continue;
    const count = (counts.get(value) ?? 0) + 1;
    counts.set(value, count);
    if (count > most) [sender, most] = [value, count];
  }
  const attempts = span.filter((one) => one.backend === backend).length;
  const others = failures.length - most;
  return others === 0 || others / (attempts - most) < failures.length / attempts / 2 ? sender : null;
}
