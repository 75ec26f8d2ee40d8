// The schema of timeouts, retries, hedges, the queue and the circuit breaker. Rules between these fields are in
// attempts-rules.ts.

import * as z from 'zod';
import { IDLE_MS_DEFAULT } from '../../support/limits/idle-limit.ts';
import { decimal, integer } from '../values/ranges.ts';

export const TIMEOUT_MS_MAX = 3_600_000;
const milliseconds = integer(1, TIMEOUT_MS_MAX);

/** An attempt waits as long as nginx's `proxy_read_timeout`, also after the request has waited for another's attempt. */
export const TIMEOUTS_DEFAULT = {
  totalMs: 120_000,
  attemptMs: 60_000,
  firstByteMs: 60_000,
  idleMs: IDLE_MS_DEFAULT,
} as const;

export const timeoutsSchema = z.strictObject({
  totalMs: milliseconds
    .default(TIMEOUTS_DEFAULT.totalMs)
    .describe(
      'Timeout in milliseconds for the whole request, including retries and backoff, until the ' +
        'response headers arrive. Time that a client spends uploading a large body is not counted, ' +
        'here and in the next two fields. If set, `attemptMs` and `firstByteMs` become ' +
        "one attempt's share of it, unless one of them is set, and `idleMs` is raised to that.",
    ),
  attemptMs: milliseconds
    .default(TIMEOUTS_DEFAULT.attemptMs)
    .describe(
      'Per-attempt timeout in milliseconds, from sending the request until the response ' +
        'headers arrive. Raising it raises the other timeouts that are not set.',
    ),
  firstByteMs: milliseconds
    .default(TIMEOUTS_DEFAULT.firstByteMs)
    .describe('The same as `attemptMs`. If both are set, the shorter one applies.'),
  idleMs: integer(0, 3_600_000)
    .default(TIMEOUTS_DEFAULT.idleMs)
    .describe(
      'Idle timeout in milliseconds between two chunks of a request or response body. A download whose ' +
        'client reads nothing is aborted after up to 16 times as long. 0: response bodies that are not ' +
        'cached have no limit and [cost less CPU](reference/load-balancing.md#timeouts); all other ' +
        'transfers keep the default.',
    ),
});

export const RETRY_ON = ['connect-failure', 'gateway-error', 'timeout'] as const;
export const BACKOFF_DEFAULT = { backoffMs: 25, backoffMaxMs: 250 } as const;

const pauseMs = integer(0, 60_000);

export const retrySchema = z
  .strictObject({
    attemptsMax: integer(1, 10)
      .default(2)
      .describe(
        'Maximum attempts per request, including the first one and hedges, but not those that reach no backend. 1 = no retries. ' +
          'Within an attempt, an idempotent request without a body is resent if a reused connection fails.',
      ),
    waitMs: integer(0, TIMEOUT_MS_MAX)
      .default(5_000)
      .describe(
        'How long a request that can reach no backend [waits for one to return](reference/load-balancing.md#unreachable-backends), in milliseconds. 0 = it fails at once. Long backoffs raise the default to their sum.',
      ),
    on: z
      .array(z.enum(RETRY_ON))
      .max(RETRY_ON.length)
      .default(['connect-failure'])
      .describe(
        'The failures to retry. `connect-failure`: the connection failed, the backend did not speak HTTP, ' +
          'or it closed the connection before the first byte of a short body. `gateway-error`: status 502, ' +
          '503 or 504. `timeout`: no response headers within the limits of `timeouts`, or no first byte of a ' +
          'short body within `idleMs`.',
      ),
    statuses: z
      .array(integer(400, 599))
      .max(32)
      .default([])
      .describe('Additional statuses to retry, regardless of `on`.'),
    bodyBytesMax: integer(0, 1_048_576)
      .default(65_536)
      .describe(
        'Request bodies up to this many bytes are buffered for retries. A larger one, or one of unknown ' +
          'length, is resent only if no backend has received it.',
      ),
    backoffMs: pauseMs
      .default(BACKOFF_DEFAULT.backoffMs)
      .describe(
        'Base of the exponential backoff in milliseconds: the maximum delay before the first retry, doubled ' +
          'for each further retry. The delay has full jitter.',
      ),
    backoffMaxMs: pauseMs.default(BACKOFF_DEFAULT.backoffMaxMs).describe('Maximum backoff in milliseconds.'),
    retryAfterMaxMs: integer(0, 3_600_000)
      .default(10_000)
      .describe(
        'Maximum `Retry-After` to wait for, in milliseconds. If a backend asks for more, the request is not retried.',
      ),
  })
  .describe('Retry policy. A request must be [safe to repeat](load-balancing.md#retries).');

export const retryBudgetSchema = z
  .strictObject({
    ratio: decimal(0, 1)
      .default(0.2)
      .describe('Maximum retries and hedges in the window, as a fraction of its requests.'),
    min: integer(0, 1_000_000)
      .default(3)
      .describe('Retries and hedges allowed in every window, regardless of `ratio`.'),
    exemptStatuses: z
      .array(integer(400, 599))
      .max(32)
      .optional()
      .describe(
        'Those of `retry.statuses` that are no sign of overload, and are retried outside the budget. Default: 403, 404 and 410, or none if `ratio` or `min` is set.',
      ),
    windowMs: integer(100, 3_600_000)
      .default(10_000)
      .describe('Length of the sliding window in milliseconds.'),
  })
  .describe('Retry budget: limits retries and hedges across all requests to the pool. Counted per isolate.');

export const HEDGES_MAX = 4;

export const hedgeSchema = z
  .strictObject({
    enabled: z.boolean().default(false).describe('Enables request hedging.'),
    afterMs: integer(0, 60_000)
      .default(0)
      .describe(
        'Send a hedge after this many milliseconds without response headers. 0 = after the p95 latency of the median backend.',
      ),
    max: integer(1, HEDGES_MAX)
      .default(1)
      .describe('Maximum hedges per request. They also count towards `retry.attemptsMax` and `retryBudget`.'),
  })
  .describe(
    'Request hedging: if a response is slow, the same request is also ' +
      'sent to another backend. The first good response wins.',
  );

export const queueSchema = z
  .strictObject({
    max: integer(0, 1_000).default(0).describe('Maximum queued requests per isolate. 0 = no queue.'),
    timeoutMs: integer(1, 60_000)
      .default(1_000)
      .describe('Queue timeout in milliseconds. After it, the client gets 503 `overloaded`.'),
  })
  .describe('Queues requests while all backends are at their concurrency limit (`maxInFlight`).');

export const circuitBreakerSchema = z
  .strictObject({
    enabled: z.boolean().default(false).describe('Enables the circuit breaker.'),
    failureRatio: decimal(0.01, 1)
      .default(0.5)
      .describe('The circuit opens if at least this fraction of the requests in the window fails.'),
    minRequests: integer(1, 1_000_000)
      .default(20)
      .describe('The circuit stays closed while the window has fewer requests than this.'),
    windowMs: integer(100, 3_600_000)
      .default(10_000)
      .describe('Length of the sliding window in milliseconds.'),
    openMs: integer(1, 3_600_000).default(5_000).describe('How long the circuit stays open.'),
    halfOpenMax: integer(1, 1_000)
      .default(3)
      .describe('Trial requests in the half-open state, after `openMs`. The circuit closes if all succeed.'),
  })
  .describe(
    'Circuit breaker: stops sending requests to a backend when too many of them fail. Each isolate has its own.',
  );
