// Validates a pool's timeouts, retries and hedging against each other, such as "no attempt is longer than the whole
// request", and adjusts defaults that conflict with the values given. The checks read the raw document, as
// cross-field.ts does.

import { MISSING_STATUSES } from '../../http/missing-statuses.ts';
import { BACKOFF_DEFAULT, TIMEOUT_MS_MAX, TIMEOUTS_DEFAULT } from '../schema/attempts-schema.ts';
import type { Pool } from '../schema/schema.ts';
import { getOwn } from '../values/json.ts';
import type { Path, ReportIssue } from '../values/refuse.ts';

/** `path` leads to the pool. O(1). */
export function checkAttempts(pool: unknown, path: Path, refuse: ReportIssue): void {
  const timeouts = getOwn(pool, 'timeouts');
  for (const name of ['attemptMs', 'firstByteMs']) {
    refuseLonger(timeouts, [...path, 'timeouts'], name, 'totalMs', refuse);
  }
  refuseLonger(getOwn(pool, 'retry'), [...path, 'retry'], 'backoffMs', 'backoffMaxMs', refuse);
  const hedge = getOwn(pool, 'hedge');
  if (getOwn(hedge, 'enabled') === true && getOwn(getOwn(pool, 'retry'), 'attemptsMax') === 1) {
    refuse(
      [...path, 'hedge', 'enabled'],
      'must be false if retry.attemptsMax is 1: a hedge is a second attempt',
    );
  }
}

/** Refuses a value that is longer than its limit, if both are given. */
function refuseLonger(holder: unknown, path: Path, name: string, limit: string, refuse: ReportIssue): void {
  const [value, max] = [getOwn(holder, name), getOwn(holder, limit)];
  if (typeof value === 'number' && typeof max === 'number' && value > max) {
    refuse([...path, name], `must be at most ${limit}, ${max} ms`);
  }
}

/** `given` is the pool as the user wrote it. */
export function fillAttemptDefaults(pool: Pool, given: unknown): Pool {
  return {
    ...pool,
    timeouts: adjustTimeouts(pool, getOwn(given, 'timeouts')),
    retry: adjustWait(adjustBackoff(pool.retry, getOwn(given, 'retry')), getOwn(given, 'retry')),
    retryBudget: withExemptions(pool.retryBudget, getOwn(given, 'retryBudget')),
  };
}

/** A budget that the user has sized limits every retry. */
function withExemptions(budget: Pool['retryBudget'], given: unknown): Pool['retryBudget'] {
  const isSized = (getOwn(given, 'ratio') ?? getOwn(given, 'min')) !== undefined;
  return isSized ? budget : { exemptStatuses: MISSING_STATUSES, ...budget };
}

/** Many retries must not leave an attempt too little of `totalMs` for an ordinary slow response. */
const SHARE_MS_MIN = 30_000;

/** A raised timeout also raises the default timeouts that would otherwise expire first. */
function adjustTimeouts({ timeouts, retry }: Pool, given: unknown): Pool['timeouts'] {
  type Name = keyof typeof TIMEOUTS_DEFAULT;
  const givenMs = (name: Name) => (getOwn(given, name) === undefined ? undefined : timeouts[name]);
  // Retries after a timeout need their share of the total.
  const shares = retry.on.includes('timeout') ? retry.attemptsMax : 1;
  const ofTotalMs = givenMs('totalMs') && Math.max(SHARE_MS_MIN, Math.floor(timeouts.totalMs / shares));
  const pauseMs = timeouts.idleMs > TIMEOUTS_DEFAULT.idleMs ? timeouts.idleMs : TIMEOUTS_DEFAULT.attemptMs;
  const waitMs = Math.max(givenMs('attemptMs') ?? 0, givenMs('firstByteMs') ?? 0) || ofTotalMs || pauseMs;
  const totalMs = givenMs('totalMs') ?? Math.max(timeouts.totalMs, Math.min(waitMs * shares, TIMEOUT_MS_MAX));
  const attemptMs = Math.min(givenMs('attemptMs') ?? waitMs, givenMs('firstByteMs') ?? waitMs, totalMs);
  const idleMs = givenMs('idleMs') ?? Math.min(Math.max(timeouts.idleMs, waitMs), totalMs);
  // Roundel reads only `attemptMs`, but `explain` shows both names.
  return { totalMs, attemptMs, firstByteMs: attemptMs, idleMs };
}

/** Many attempts with a long backoff are meant to bridge a restart, so the wait that does so must be no shorter. */
function adjustWait(retry: Pool['retry'], given: unknown): Pool['retry'] {
  if (getOwn(given, 'waitMs') !== undefined) return retry;
  let backoffsMs = 0;
  for (let n = 1; n < retry.attemptsMax; n++)
    backoffsMs += Math.min(retry.backoffMaxMs, retry.backoffMs * 2 ** (n - 1));
  return { ...retry, waitMs: Math.max(retry.waitMs, backoffsMs) };
}

function adjustBackoff(retry: Pool['retry'], given: unknown): Pool['retry'] {
  const { backoffMs, backoffMaxMs } = retry;
  if (backoffMs <= backoffMaxMs) return retry;
  return getOwn(given, 'backoffMaxMs') === undefined
    ? { ...retry, backoffMaxMs: Math.max(backoffMs, BACKOFF_DEFAULT.backoffMaxMs) }
    : { ...retry, backoffMs: backoffMaxMs };
}
