// The configuration of one request's attempts: defaults, values that fit one another, and what is refused by name.
import { describe, expect, it } from 'vitest';
import { parseConfig } from '../../../../core/config/validate/parse-config.ts';

const document = (pool: object) => ({ pools: { web: pool } });

function poolOf(pool: object) {
  const parsed = parseConfig(document(pool));
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
  return parsed.config.pools.web;
}

function errorsOf(pool: object) {
  const parsed = parseConfig(document(pool));
  return parsed.ok ? {} : Object.fromEntries(parsed.errors.map(({ path, message }) => [path, message]));
}

it('refuses to pass the client’s Host to a backend that accepts only its own name', () => {
  const errors = (url: string) => Object.keys(errorsOf({ passHost: true, backends: [{ id: 'a', url }] }));
  expect(errors('https://shop.workers.dev/x')).toEqual(['pools.web.backends[0].url']);
  expect(errors('https://shop.example.com')).toEqual([]);
  const withOwnHost = { id: 'a', url: 'https://shop.workers.dev', hostHeader: 'shop.workers.dev' };
  expect(errorsOf({ passHost: true, backends: [withOwnHost] })).toEqual({});
  expect(errorsOf({ backends: [{ id: 'a', url: 'https://shop.workers.dev' }] })).toEqual({});
});

describe('the configuration of attempts', () => {
  it('has the defaults of the reference table', () => {
    expect(poolOf({})).toMatchObject({
      timeouts: { totalMs: 120_000, attemptMs: 60_000, firstByteMs: 60_000, idleMs: 60_000 },
      retry: {
        attemptsMax: 2,
        on: ['connect-failure'],
        statuses: [],
        bodyBytesMax: 65_536,
        backoffMs: 25,
        backoffMaxMs: 250,
        retryAfterMaxMs: 10_000,
      },
      retryBudget: { ratio: 0.2, min: 3, windowMs: 10_000 },
      hedge: { enabled: false, afterMs: 0, max: 1 },
      queue: { max: 0, timeoutMs: 1_000 },
      circuitBreaker: {
        enabled: false,
        failureRatio: 0.5,
        minRequests: 20,
        windowMs: 10_000,
        openMs: 5_000,
        halfOpenMax: 3,
      },
    });
  });

  it.each([
    [{ totalMs: 800 }, { totalMs: 800, attemptMs: 800, firstByteMs: 800, idleMs: 800 }],
    [
      { totalMs: 800, attemptMs: 300 },
      { totalMs: 800, attemptMs: 300, firstByteMs: 300, idleMs: 800 },
    ],
    [{ attemptMs: 45_000 }, { totalMs: 120_000, attemptMs: 45_000, firstByteMs: 45_000, idleMs: 60_000 }],
    ...['totalMs', 'attemptMs', 'firstByteMs', 'idleMs'].map((name): [object, object] => [
      { [name]: 150_000 },
      { totalMs: 150_000, attemptMs: 150_000, firstByteMs: 150_000, idleMs: 150_000 },
    ]),
    [
      { totalMs: 90_000, attemptMs: 5_000 },
      { totalMs: 90_000, attemptMs: 5_000, firstByteMs: 5_000, idleMs: 60_000 },
    ],
    [
      { attemptMs: 90_000, idleMs: 10 },
      { totalMs: 120_000, attemptMs: 90_000, firstByteMs: 90_000, idleMs: 10 },
    ],
    [{ idleMs: 45_000 }, { totalMs: 120_000, attemptMs: 60_000, firstByteMs: 60_000, idleMs: 45_000 }],
    [
      { idleMs: 90_000, attemptMs: 5_000 },
      { totalMs: 120_000, attemptMs: 5_000, firstByteMs: 5_000, idleMs: 90_000 },
    ],
    ...[50_000, 60_000].map((totalMs): [object, object] => [
      { totalMs },
      { totalMs, attemptMs: totalMs, firstByteMs: totalMs, idleMs: totalMs },
    ]),
    [{ idleMs: 0 }, { totalMs: 120_000, attemptMs: 60_000, firstByteMs: 60_000, idleMs: 0 }],
    [
      { totalMs: 800, idleMs: 60_000 },
      { totalMs: 800, attemptMs: 800, firstByteMs: 800, idleMs: 60_000 },
    ],
    [{ firstByteMs: 200 }, { totalMs: 120_000, attemptMs: 200, firstByteMs: 200, idleMs: 60_000 }],
  ])('derives unset timeouts that are consistent with %j', (timeouts, fitting) => {
    expect(poolOf({ timeouts })?.timeouts).toEqual(fitting);
  });

  it('leaves time for retries after a timeout', () => {
    const pool = poolOf({ timeouts: { totalMs: 300_000 }, retry: { on: ['timeout'], attemptsMax: 3 } });
    expect(pool?.timeouts).toMatchObject({ attemptMs: 100_000, firstByteMs: 100_000 });
  });

  it.each([
    [60_000, 2, 30_000],
    [60_000, 5, 30_000],
  ])('shares a total of %i ms among %i attempts of %i ms', (totalMs, attemptsMax, attemptMs) => {
    const pool = poolOf({ timeouts: { totalMs }, retry: { on: ['timeout'], attemptsMax } });
    expect(pool?.timeouts.attemptMs).toBe(attemptMs);
  });

  it('leaves time for the retries of a raised attempt', () => {
    const totalOf = (attemptMs: number) =>
      poolOf({ timeouts: { attemptMs }, retry: { on: ['timeout'], attemptsMax: 3 } })?.timeouts.totalMs;
    expect([30_000, 60_000, 3_000_000].map(totalOf)).toEqual([120_000, 180_000, 3_600_000]);
  });

  it('derives consistent backoff limits', () => {
    expect(poolOf({ retry: { backoffMs: 400 } })?.retry).toMatchObject({ backoffMs: 400, backoffMaxMs: 400 });
    expect(poolOf({ retry: { backoffMaxMs: 10 } })?.retry).toMatchObject({ backoffMs: 10, backoffMaxMs: 10 });
  });

  it('names timeouts that contradict each other', () => {
    expect(errorsOf({ timeouts: { totalMs: 500, attemptMs: 501, firstByteMs: 502 } })).toEqual({
      'pools.web.timeouts.attemptMs': 'must be at most totalMs, 500 ms',
      'pools.web.timeouts.firstByteMs': 'must be at most totalMs, 500 ms',
    });
    expect(errorsOf({ hedge: { enabled: true }, retry: { attemptsMax: 1 } })).toEqual({
      'pools.web.hedge.enabled': 'must be false if retry.attemptsMax is 1: a hedge is a second attempt',
    });
    expect(errorsOf({ hedge: { enabled: false }, retry: { attemptsMax: 1 } })).toEqual({});
    expect(errorsOf({ retry: { backoffMs: 20, backoffMaxMs: 10 } })).toEqual({
      'pools.web.retry.backoffMs': 'must be at most backoffMaxMs, 10 ms',
    });
  });

  it.each<[string, object]>([
    ['timeouts.firstByteMs', { timeouts: { firstByteMs: 0 } }],
    ['timeouts.idleMs', { timeouts: { idleMs: 3_600_001 } }],
    ['timeouts.idleMs', { timeouts: { idleMs: -1 } }],
    ['retry.attemptsMax', { retry: { attemptsMax: 11 } }],
    ['retry.on[1]', { retry: { on: ['timeout', 'always'] } }],
    ['retry.on', { retry: { on: 'timeout' } }],
    ['retry.statuses[0]', { retry: { statuses: [200] } }],
    ['retry.bodyBytesMax', { retry: { bodyBytesMax: 1_048_577 } }],
    ['retry.backoffMs', { retry: { backoffMs: -1 } }],
    ['retry.retryAfterMaxMs', { retry: { retryAfterMaxMs: -1 } }],
    ['retryBudget.ratio', { retryBudget: { ratio: 1.1 } }],
    ['retryBudget.min', { retryBudget: { min: -1 } }],
    ['retryBudget.windowMs', { retryBudget: { windowMs: 99 } }],
    ['hedge.max', { hedge: { max: 5 } }],
    ['hedge.afterMs', { hedge: { afterMs: -1 } }],
    ['queue.max', { queue: { max: 1_001 } }],
    ['queue.timeoutMs', { queue: { timeoutMs: 0 } }],
    ['circuitBreaker.failureRatio', { circuitBreaker: { failureRatio: 0 } }],
    ['circuitBreaker.halfOpenMax', { circuitBreaker: { halfOpenMax: 0 } }],
    ['circuitBreaker.openMs', { circuitBreaker: { openMs: 0 } }],
    ['retryBudget.share', { retryBudget: { share: 1 } }],
  ])('is refused for a bad %s', (path, pool) => {
    expect(Object.keys(errorsOf(pool))).toEqual([`pools.web.${path}`]);
  });

  it('lists the allowed values', () => {
    expect(errorsOf({ retry: { on: ['5xx'] } })).toEqual({
      'pools.web.retry.on[0]': expect.stringContaining(
        'must be one of "connect-failure", "gateway-error", "timeout"',
      ),
    });
  });
});

it.each([
  [{}, [403, 404, 410]],
  [{ ratio: 0.5 }, undefined],
  [{ min: 1 }, undefined],
  [{ exemptStatuses: [409] }, [409]],
])('exempts from a retry budget of %j the statuses %j', (retryBudget, statuses) => {
  expect(poolOf({ retryBudget })?.retryBudget.exemptStatuses).toEqual(statuses);
});

it('waits for a backend as long as all backoffs take, unless the wait is given', () => {
  const long = { attemptsMax: 4, backoffMs: 2_000, backoffMaxMs: 5_000 };
  expect([{}, long, { ...long, waitMs: 1 }].map((retry) => poolOf({ retry })?.retry.waitMs)).toEqual([
    5_000, 11_000, 1,
  ]);
});
