// Counts failures from the moment at which they began, so that earlier healthy traffic dilutes nothing. A run begins with
// a failure, and grows whenever the requests since its last growth exceed its scope's error ratio. So stray errors neither
// date its start back nor keep it alive.
import { isFuture } from '../../support/time/clock-steps.ts';
import { LASTING_MS } from './alert-rules.ts';

export const ERROR_RATIO_MAX = 0.05;
export const MOST = 0.5;
/** Fewer failures are not reported as a share. */
export const COUNTED_MIN = 3;
/** Nor are fewer reported for a URL or route. */
export const FAILURES_MIN = 5;
/** Attempts are dated to the start of an interval of this length. */
export const ATTEMPTS_INTERVAL_MS = 10_000;
/** A backend with fewer 404 responses, or a lower share of them, is not reported as lacking its pages. */
export const NOT_FOUND_MIN = 10;
export const NOT_FOUND_RATIO_MIN = 0.9;
/** A run that has not grown for this long has stopped. */
const STOPPED_AFTER_MS = 60_000;

/** The error ratio above which each kind of run grows. */
const RATIO_LIMITS = {
  site: ERROR_RATIO_MAX,
  route: ERROR_RATIO_MAX,
  /** The subject is a pool, or `POOL/BACKEND`. */
  origin: ERROR_RATIO_MAX,
  /** Among many URLs, some reach a low error ratio by chance. */
  url: 0.25,
  /** All URLs of a route but one that keeps succeeding, since an uptime check can outnumber a quiet site's visitors. */
  pages: 0.25,
  /** A pool's attempts, without those that it retried. */
  fetches: ERROR_RATIO_MAX,
  /** The same again, to notice that a partial outage has spread. */
  'most-fetches': MOST,
  /** A backend's failed attempts, including those that a retry hid from the client. */
  attempts: ERROR_RATIO_MAX,
  /** The same again, so that the errors of a broken URL do not date a backend's outage back. */
  'most-attempts': MOST,
  /** A backend's 404 responses. */
  'not-found': NOT_FOUND_RATIO_MIN,
  /** Requests that match no route. */
  unrouted: 0.5,
} as const;

/** A run's first sample may have earlier successes. */
const NEARLY_ALL = 0.75;
/** A run has recovered after this many times the requests that it used to serve for each failure. */
const RECOVERY_FACTOR = 5;
/** Silence shows no recovery, so a run waits this long for requests. 404s are mostly those of scanners. */
const WAIT_MS = { notFound: 600_000, usual: 3_600_000, unrecovered: 86_400_000 };
/** Of each scope, since all are stored with every telemetry batch. */
const RUNS_MAX = 25;
/** The natural logarithm of odds of about 700 to 1. Three failures in a row reach it, and five among twenty do not. */
const LOG_ODDS_MIN = 6.5;

export type RunScope = keyof typeof RATIO_LIMITS;

export interface Counts {
  readonly requests: number;
  readonly failed: number;
}

/** Requests between two instants, in epoch ms. */
export interface Span extends Counts {
  readonly scope: RunScope;
  /** For a URL, its route. */
  readonly subject: string;
  /** For an endpoint, an example. */
  readonly url?: string;
  readonly endpoint?: string | undefined;
  /** The cache has answered its latest failures with stale responses. */
  readonly isStale?: boolean;
  readonly since: number;
  readonly lastAt: number;
}

export interface Sample extends Span {
  /** Successful requests before `since`, which count only for a run that had begun. */
  readonly earlier?: number;
  /** Of a URL. Here `requests` includes `earlier`. */
  readonly writes?: (Counts & { readonly earlier: number }) | undefined;
}

/**
 * `essential`: the front page, or a write or private page that used to work. `ordinary`: another write, or another page
 * that used to work. `minor`: all else, such as a feed or an image.
 */
export type UrlRole = 'essential' | 'ordinary' | 'minor';

export interface FailureRun extends Span {
  /** The requests after `lastAt`. */
  readonly after: Counts;
  /** For `pages`, the URL that is left out. */
  readonly spared?: string | undefined;
  /** For a URL: it has only failed together with others, and those work again. */
  readonly isOutageOver?: boolean;
  /** For a URL of which only writes fail: the reads that are left out of the counts. */
  readonly sparedReads?: number;
  /** For a URL. Unset until it is needed. */
  readonly role?: UrlRole | undefined;
}

const NONE: Counts = { requests: 0, failed: 0 };

const plus = (a: Counts, b: Counts): Counts => ({
  requests: a.requests + b.requests,
  failed: a.failed + b.failed,
});

/** A client can request an endpoint's very text, so it has a key of another form. */
const keyOf = ({ scope, subject, url = '', endpoint }: Span): string =>
  scope === 'pages'
    ? `${scope} ${subject}`
    : `${scope} ${subject}${endpoint === undefined ? ` ${url}` : `\n${endpoint}`}`;

/** Returns the runs with the most recent failures first. O(n log n). */
export function withSamples(
  runs: readonly FailureRun[],
  samples: readonly Sample[],
  nowMs: number,
): FailureRun[] {
  const byKey = new Map(currentRuns(runs, nowMs).map((run) => [keyOf(run), run]));
  for (const sample of samples.toSorted((a, b) => a.since - b.since)) {
    const key = keyOf(sample);
    const run = sample.scope === 'pages' ? withPage(byKey, sample) : withWrites(byKey.get(key), sample);
    if (run === undefined) byKey.delete(key);
    else byKey.set(key, run);
  }
  const kept = new Map<string, number>();
  const weightOf = ({ failed, lastAt }: FailureRun) => failed / Math.max(STOPPED_AFTER_MS, nowMs - lastAt);
  return [...byKey.values()]
    .sort((a, b) => weightOf(b) - weightOf(a) || b.lastAt - a.lastAt)
    .filter(({ scope, lastAt }) => {
      // Runs that have stopped have their own places, so that an earlier outage cannot crowd out a new failure.
      const place = `${scope} ${isGrowing({ lastAt }, nowMs)}`;
      const rank = kept.get(place) ?? 0;
      kept.set(place, rank + 1);
      return rank < RUNS_MAX;
    });
}

/** A form may load while every submission fails, so its reads do not dilute that. Bots also post to pages that take no writes. */
function withWrites(run: FailureRun | undefined, { writes, ...sample }: Sample): FailureRun | undefined {
  const { requests = 0, failed = 0, earlier = 0 } = writes ?? {};
  const isOfWrites = failed === sample.failed && (failed > 0 || run?.sparedReads !== undefined);
  if (!isOfWrites || (run?.role ?? 'essential') !== 'essential') return withSample(run, sample);
  const next = withSample(run, { ...sample, requests: requests - earlier, earlier });
  const reads = sample.requests + (sample.earlier ?? 0) - requests;
  return next && { ...next, sparedReads: (run?.sparedReads ?? 0) + reads };
}

/** It also marks the URLs in `runs` whose outage is over, since many of them will not be requested again. */
function withPage(runs: Map<string, FailureRun>, { url = '', ...sample }: Sample): FailureRun | undefined {
  const { failed, subject } = sample;
  const run = runs.get(keyOf(sample));
  if (run === undefined) return withSample(run, sample);
  const hasFailed = failed > 0 || runs.has(keyOf({ ...sample, scope: 'url', url }));
  if (!hasFailed && (run.spared ?? url) === url) return { ...run, spared: url };
  if (hasFailed && failed === 0 && sample.lastAt - run.lastAt >= LASTING_MS && isEstablished(run))
    for (const [key, one] of runs)
      if (
        one.scope === 'url' &&
        one.subject === subject &&
        one.since >= run.since &&
        // The successes of a busy URL can keep the last failures of others out of the run.
        one.lastAt - run.lastAt < LASTING_MS &&
        2 * one.failed < run.failed
      )
        runs.set(key, { ...one, isOutageOver: true });
  const next = withSample(run, sample);
  return next && { ...next, spared: run.spared === url ? undefined : run.spared };
}

function withSample(run: FailureRun | undefined, { earlier = 0, ...sample }: Sample): FailureRun | undefined {
  const isOverLimit = ({ requests, failed }: Counts) => failed > RATIO_LIMITS[sample.scope] * requests;
  const fresh = isOverLimit(sample) ? { ...sample, after: NONE } : undefined;
  if (run === undefined || (hasRecovered(run) && !isGrowing(run, sample.since))) return fresh;
  // Isolates report up to 20 s late.
  if (sample.lastAt < run.since && fresh === undefined) return run;
  // Requests have no order within a sample. Where nearly all have failed, its successes are taken to be the last: they
  // may fill the cache, after which no other request shows the recovery.
  const mayEnd =
    hasKeptFailing(run) && run.failed >= NEARLY_ALL * run.requests && sample.lastAt >= run.lastAt;
  const last = { requests: mayEnd ? Math.max(0, sample.requests - sample.failed) : 0, failed: 0 };
  const added = plus(sample, { requests: earlier - last.requests, failed: 0 });
  const after = plus(run.after, added);
  if (!isOverLimit(plus(plus(run, after), last))) return fresh;
  if (sample.lastAt <= run.lastAt)
    return {
      ...run,
      ...plus(run, added),
      since: Math.min(run.since, sample.since),
      after: plus(run.after, last),
    };
  return isOverLimit(after)
    ? {
        ...sample,
        ...plus(run, after),
        since: run.since,
        after: last,
        role: run.role,
      }
    : { ...run, after: plus(after, last) };
}

/** An alert may name a run that is only about to be established. */
const hasKeptFailing = (run: FailureRun): boolean =>
  isEstablished(run) || (run.failed >= FAILURES_MIN && run.lastAt - run.since >= ATTEMPTS_INTERVAL_MS);

function hasRecovered({ scope, requests, failed, after, isOutageOver }: FailureRun): boolean {
  // A rarely used URL that fails every other time would never be noticed if one success ended its first failures.
  const least = scope === 'url' && failed < FAILURES_MIN ? RECOVERY_FACTOR : 1;
  return isOutageOver || after.requests >= Math.max(least, (RECOVERY_FACTOR * (requests - failed)) / failed);
}

function keptMsOf(run: FailureRun): number {
  if (hasRecovered(run)) return STOPPED_AFTER_MS;
  if (run.scope === 'not-found' || run.scope === 'unrouted') return WAIT_MS.notFound;
  return hasKeptFailing(run) && run.after.requests === 0 ? WAIT_MS.unrecovered : WAIT_MS.usual;
}

export const currentRuns = (runs: readonly FailureRun[], nowMs: number): FailureRun[] =>
  runs.filter((run) => nowMs - run.lastAt <= keptMsOf(run) && !isFuture(run.lastAt, nowMs));

export const runOf = (runs: readonly FailureRun[], scope: RunScope, subject = ''): FailureRun | undefined =>
  runs.find((run) => run.scope === scope && run.subject === subject);

export const isGrowing = ({ lastAt }: Pick<Span, 'lastAt'>, nowMs: number): boolean =>
  nowMs - lastAt <= STOPPED_AFTER_MS;

/** Nearly all its requests failed, and none has come since. */
export const isUnrecovered = ({ requests, failed, after }: FailureRun): boolean =>
  after.requests === 0 && failed >= 0.9 * requests;

/** Its `since` may be too early by an interval of attempts, which this makes up for. */
export const lastedUntil = ({ scope, lastAt }: FailureRun): number =>
  scope === 'fetches' || scope === 'most-fetches' ? lastAt - ATTEMPTS_INTERVAL_MS : lastAt;

/** It is neither a burst nor chance. */
export const isEstablished = (run: FailureRun): boolean =>
  lastedUntil(run) - run.since >= LASTING_MS && isBeyondChance(run);

/** It has just failed, or it kept failing and has served nothing since. */
export const isOngoing = (run: FailureRun, nowMs: number): boolean =>
  isGrowing(run, nowMs) || (isEstablished(run) && run.after.requests === 0);

/** Whether the highest tolerated error ratio would hardly give this many failures: a likelihood ratio test. */
export function isBeyondChance({ requests, failed }: Counts, ratio = ERROR_RATIO_MAX): boolean {
  const served = Math.max(0, requests - failed);
  const term = (count: number, share: number) =>
    count === 0 ? 0 : count * Math.log(count / (share * (served + failed)));
  return failed > ratio * requests && term(failed, ratio) + term(served, 1 - ratio) >= LOG_ODDS_MIN;
}
