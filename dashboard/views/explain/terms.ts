// The words that the Explain view shows for the codes in an explanation. The maps are typed by the edge's own unions, so
// a new code does not compile until it has words.

import type { BypassReason } from '../../../core/cache/bypass.ts';
import type { SiteRule } from '../../../core/config/routing/rule-order.ts';
import type { Explanation } from '../../../core/control-plane/api/explain.ts';
import type { ForwardReason } from '../../../core/http/caching/cache-status.ts';
import type { AttemptRecord, NextStep } from '../../../core/load-balancing/attempts/attempt-journal.ts';
import type { Candidate } from '../../../core/load-balancing/selection/selection-record.ts';
import type { addressRefusal } from '../../../core/site-rules/addresses.ts';
import { termOf } from '../../words/term-of.ts';

type Terms<Code extends string> = Readonly<Record<Code, string>>;
type Attempt = Explanation['attempts'][number];

export const CANDIDATE_REASONS: Terms<Candidate['reason']> = {
  healthy: 'healthy',
  pinned: 'has the sticky session',
  'not-pinned': 'the sticky session is on another backend',
  'last-resort': 'unhealthy, but a last resort',
  'not-reached': 'not considered at first',
  disabled: 'disabled',
  draining: 'draining',
  'zero-weight': 'of weight 0',
  'no-binding': 'without its binding',
  silent: 'skipped until its next response',
  'already-tried': 'already tried',
  'takes-everything': 'excluded from requests that others shed',
  'at-capacity': 'at its concurrency limit',
  'circuit-open': 'circuit breaker open',
  ejected: 'ejected after failures',
  unhealthy: 'unhealthy',
  'over-bound': 'above its bounded load',
  'warming-up': 'in slow start',
};

export const CACHE_DECISIONS: Terms<ForwardReason | 'hit' | 'off' | 'not-cached' | 'shed' | 'not-looked-up'> =
  {
    hit: 'hit',
    off: 'off',
    miss: 'miss',
    'uri-miss': 'miss',
    'vary-miss': 'miss',
    partial: 'partial hit',
    stale: 'stale',
    request: 'not used',
    bypass: 'bypassed',
    method: 'bypassed',
    'not-cached': 'miss',
    shed: 'overloaded',
    'not-looked-up': 'not looked up',
  };

/** Other reasons of the cache are sentences already. */
export const CACHE_REASONS: Terms<BypassReason> & Terms<string> = {
  method: 'only GET and HEAD are cached',
  'request-body': 'the request has a body',
  precondition: 'only the origin can evaluate If-Match and If-Unmodified-Since',
  upgrade: 'a WebSocket handshake',
  session: 'the client has a session cookie',
  'ambiguous-path': 'servers disagree on what this path means',
  'shard-unavailable': 'the shard is unavailable',
  'unreadable-entry': 'the cached response cannot be read',
  'uri-miss': 'nothing is cached for this URL',
  'vary-miss': 'only other variants of this URL are cached',
  'first-request': 'the route caches a URL from its second request',
  crawl: 'during a crawl, a new URL is cached from its second request',
  'fetch-under-way': 'another request is fetching it',
  authorization: 'the request has Authorization, and the cached response is not public',
  partial: 'a slice of the file is not cached yet',
  stale: 'its TTL has expired',
  'request-no-cache': 'the request has no-cache',
  'request-max-age': "the cached response is older than the request's max-age",
  'request-min-fresh': "the cached response expires within the request's min-fresh",
};

/** The errors that the edge itself responds with. The dashboard may not import their type, so a test compares them. */
export const EDGE_ERROR_TERMS: Terms<string> = {
  'bad-target': 'the URL is invalid',
  'wrong-credentials': 'authentication is required',
  'address-refused': 'the IP address is denied',
  'cors-refused': 'the cross-origin request is not allowed',
  'no-route': 'no route matches: the client gets 404',
  'request-timeout': 'the request body timed out',
  'length-required': 'Content-Length is required',
  'body-too-large': 'the request body is too large',
  'target-too-long': 'the URL is too long',
  'rate-limited': 'the rate limit is exceeded',
  'fields-too-large': 'the request headers are too large',
  internal: 'internal error',
  'secret-unavailable': 'a secret of the route is missing or invalid',
  'origin-unreachable': 'the origin is unreachable',
  'origin-protocol': 'the origin sent an invalid response',
  'no-backend': 'no backend is available',
  overloaded: 'all backends are at capacity',
  'cache-overloaded': 'the cache is overloaded',
  'no-config': 'the edge has no configuration yet',
  'origin-timeout': 'the origin timed out',
  'auth-denied': 'the auth service denied the request',
  'auth-unavailable': 'the auth service is unavailable',
  'cannot-revalidate': 'the cached response could not be revalidated',
  'not-cached': 'the request has only-if-cached, and nothing is cached',
  loop: 'the request has passed this edge before',
};

const DRY_RUN_TERMS: Terms<string> = {
  'too-long': 'the URL is too long',
  'control-plane': "the URL is Roundel's own API or dashboard",
};

export const edgeErrorText = (code: string): string =>
  termOf({ ...EDGE_ERROR_TERMS, ...DRY_RUN_TERMS }, code);

export const RULES: Terms<SiteRule | 'purge' | 'body-size'> = {
  addresses: 'the IP lists',
  cors: 'CORS',
  'rate-limit': 'the rate limit',
  'basic-auth': 'basic authentication',
  'forward-auth': 'forward auth',
  respond: 'a static response',
  purge: 'the purge rules',
  'body-size': 'the body size limit',
};

const ADDRESS_REFUSALS: Terms<NonNullable<ReturnType<typeof addressRefusal>>> = {
  denied: 'the client is on the deny list',
  'not-allowed': 'the client is not on the allow list',
};

/** The reason of a rule is a sentence or a code, and the route that the rule belongs to may follow it. */
export const ruleReasonText = (reason: string): string =>
  reason
    .replace(/^the edge answers/, 'the edge responds with')
    .replace(/^\S+/, (code) => termOf(ADDRESS_REFUSALS, code));

const MISMATCHES: Terms<string> = {
  host: 'the host does not match',
  path: 'the path does not match',
  method: 'the method does not match',
  scheme: 'the scheme does not match',
  client: 'the client IP does not match',
  cors: 'it does not allow this CORS preflight',
  'redirect to itself': 'it would redirect to the same URL',
};

/** Why a route was skipped. An unmet condition comes by its name, such as `cookie "beta"`. */
export const mismatchText = (because: string): string =>
  because.endsWith('"') ? `the condition on ${because} is not met` : termOf(MISMATCHES, because);

export const QUEUE_ENDS: Terms<NonNullable<Explanation['waited']>['end']> = {
  'got-place': 'until a backend had capacity',
  'no-backend': 'until no backend was left',
  'queue-full': 'the queue was full',
  'waited-in-vain': 'until the queue timeout',
};

export const ATTEMPT_KINDS: Terms<AttemptRecord['kind']> = { first: 'first', retry: 'retry', hedge: 'hedge' };

const OUTCOMES: Terms<AttemptRecord['outcome']> = {
  answered: 'responded',
  refused: 'shed the request',
  'origin-unreachable': 'connection failed',
  'origin-protocol': 'invalid response',
  'origin-timeout': 'timed out',
  'given-up': 'cancelled',
};

export const outcomeText = ({ outcome, status }: Attempt): string =>
  termOf(OUTCOMES, outcome) + (status === null ? '' : ` with ${status}`);

const NEXT_STEPS: { readonly [Step in NextStep as Step['type']]: Terms<Step['because']> } = {
  retry: {
    'connect-failure': 'retried after the connection failure',
    'gateway-error': 'retried after the gateway error',
    timeout: 'retried after the timeout',
    status: 'retried because of the status',
    refused: 'retried because the backend was busy',
  },
  last: {
    good: 'no retry needed',
    'not-configured': 'no retry: the pool does not retry this failure',
    'attempts-max': 'no retry: all attempts are used',
    'not-idempotent': 'no retry: the method is not idempotent',
    'body-too-large': 'no retry: the body is too large to send again',
    'body-of-unknown-length': 'no retry: the body has no Content-Length',
    'body-of-a-get': 'no retry: the body of a GET cannot be sent again',
    'retry-after-too-long': 'no retry: Retry-After is too long',
    deadline: 'no retry: the total timeout is reached',
    budget: 'no retry: the retry budget is spent',
    'no-backend': 'no retry: no other backend is available',
    'other-quicker': 'a parallel attempt was faster',
    'client-left': 'no retry: the client has left',
    'other-better': 'a parallel attempt got a better response',
    'refused-by-all': 'no retry: every backend shed the request',
  },
};

export const nextStepText = ({ next: { type, because } }: Attempt): string =>
  termOf(type === 'retry' ? NEXT_STEPS.retry : NEXT_STEPS.last, because);
