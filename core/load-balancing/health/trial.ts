// Decides which requests are compared on a failing backend and a peer. A run is the errors since the backend's last
// success: of any request, or at one endpoint. Requests that would continue a run are likely to fail anyway, so sending
// half of them to a peer costs little, and shows whether the backend or the page is broken. Nothing is sent twice.
import { type AttemptKeys, isSuccess, type LoggedAttempt } from './attempt-log.ts';
import type { OutlierParameters } from './evidence.ts';

/** The endpoints or clients whose requests take part in a trial. Plain data, because the Directory tells the isolates. */
export interface Trial {
  readonly free: readonly number[];
  /** For requests that a sticky session or hash key ties to the backend, and for writes that would go to a standby. */
  readonly strict: readonly number[];
  readonly counts: TrialCounts;
}

/** The requests that have taken part so far, at the backend and at its peers. */
export type TrialCounts = Readonly<Record<'requests' | 'failed' | 'peerRequests' | 'peerFailed', number>>;

/** For `explain` and the access log. */
export type ShownTrial = TrialCounts & { readonly backend: string };

interface Run {
  readonly errors: number;
  readonly beganAt: number;
  readonly failedAt: number;
  /** The client of each sender, who is a client with one session or hash key. */
  readonly senders: Map<string, number | undefined>;
  readonly endpoints: Set<number | undefined>;
}

/** Stands for all endpoints. No hash is negative. */
const ANY = -1;
const ERRORS_MIN = 3;
/** Moving a session costs more, and one session's errors may be its own. */
const STRICT = { errorsMin: 8, sendersMin: 3 };
/** They stand for an interval at high traffic, of which the log holds only a part. */
const ERRORS_OF_INTERVAL = 128;

/** Null if no request of the backend takes part. O(log). */
export function trialOf(
  backend: string,
  attempts: readonly LoggedAttempt[],
  { deviation, maxEjectedRatio, intervalMs, baseEjectionMs }: OutlierParameters,
  nowMs: number,
): Trial | null {
  if (deviation === 0 || maxEjectedRatio === 0) return null;
  const { runs, setbacks } = runsOf(backend, attempts, nowMs - intervalMs);
  // Each time a peer does no better, the run that is needed doubles. So a page that is broken everywhere is rarely compared.
  const longerThan = (errors: number): [key: number, run: Run][] =>
    [...runs].filter(
      ([key, run]) =>
        run.errors >= errors * 2 ** (setbacks.get(key) ?? 0) && nowMs - run.failedAt < baseEjectionMs,
    );
  // Errors at one endpoint are no reason to move the requests for others.
  const coveredBy = (key: number, { endpoints }: Run) => (key === ANY && endpoints.size === 1 ? [] : [key]);
  const free = longerThan(ERRORS_MIN).flatMap(([key, run]) => coveredBy(key, run));
  if (free.length === 0) return null;
  const strict = longerThan(STRICT.errorsMin).flatMap(([key, run]) => {
    const { errors, senders, beganAt, failedAt } = run;
    if (senders.size >= STRICT.sendersMin) return coveredBy(key, run);
    // An API may have only one or two callers. Their errors are not their own if the backend serves nobody for long.
    const servesNobody = key === ANY && (failedAt - beganAt >= intervalMs || errors >= ERRORS_OF_INTERVAL);
    return servesNobody ? [...senders.values()].filter((client) => client !== undefined) : [];
  });
  return { free, strict, counts: trialCountsOf(backend, attempts) };
}

export const covers = (keys: readonly number[], { endpoint, client }: AttemptKeys): boolean =>
  keys.some((key) => key === ANY || key === endpoint || key === client);

/** O(log). */
export function trialCountsOf(backend: string, attempts: readonly LoggedAttempt[]): TrialCounts {
  const tried = attempts.filter((one) => countsInTrial(backend, one));
  const [own, ofPeers] = [tried.filter((one) => !isSteered(one)), tried.filter(isSteered)];
  const failed = (some: readonly LoggedAttempt[]) => some.filter((one) => !isSuccess(one)).length;
  return {
    requests: own.length,
    failed: failed(own),
    peerRequests: ofPeers.length,
    peerFailed: failed(ofPeers),
  };
}

/** For an ejection's event: nothing if no request has taken part. */
export function trialDetailOf(backend: string, attempts: readonly LoggedAttempt[]): { trial?: TrialCounts } {
  const trial = trialCountsOf(backend, attempts);
  return trial.requests + trial.peerRequests > 0 ? { trial } : {};
}

/** `setbacks`: how often a peer has done no better since `sinceMs`, also in runs that have ended. */
function runsOf(backend: string, attempts: readonly LoggedAttempt[], sinceMs: number) {
  const [runs, setbacks] = [new Map<number, Run>(), new Map<number, number>()];
  for (const one of attempts) {
    const { at, keys } = one;
    const isOfPeer = isSteered(one);
    if ((isOfPeer ? one.trialOf : one.backend) !== backend) continue;
    for (const key of keys ? [ANY, keys.endpoint] : [ANY]) {
      const run = runs.get(key);
      if (isOfPeer) {
        const isSetback = (!isSuccess(one) || one.isMoot) && at >= sinceMs;
        if (isSetback && run && run.errors >= ERRORS_MIN) setbacks.set(key, (setbacks.get(key) ?? 0) + 1);
      } else if (isSuccess(one)) runs.delete(key);
      else {
        const {
          errors = 0,
          beganAt = at,
          senders = new Map(),
          endpoints = new Set<number | undefined>(),
        } = run ?? {};
        senders.set(`${keys?.client} ${keys?.pin}`, keys?.client);
        endpoints.add(keys?.endpoint);
        runs.set(key, { errors: errors + 1, beganAt, failedAt: at, senders, endpoints });
      }
    }
  }
  return { runs, setbacks };
}

/** The backends whose latest attempt has failed. They may have the same fault, so a trial prefers the others. O(log). */
export function failingIn(attempts: readonly LoggedAttempt[]): Set<string> {
  const failing = new Set<string>();
  for (const one of attempts) {
    if (isSuccess(one)) failing.delete(one.backend);
    else failing.add(one.backend);
  }
  return failing;
}

export const countsInTrial = (backend: string, { trialOf, isMoot }: LoggedAttempt): boolean =>
  trialOf === backend && !isMoot;

/** A trial has sent it to a peer. It was likely to fail, so it says nothing against that peer. */
export const isSteered = ({ backend, trialOf }: Pick<LoggedAttempt, 'backend' | 'trialOf'>): boolean =>
  trialOf !== undefined && trialOf !== backend;
