// When a stale response may be served, and when it must be.
import type { Case, Faults } from './cases.ts';
import { credentialsOf } from './credentials.ts';
import { confirmedIn, directive, explicitTtl, freshSeconds, staleWindows } from './freshness.ts';
import { FAILURES, isIn, REJECTIONS } from './page-states.ts';
import { isAnonymousGet } from './route-meaning.ts';
import { isAfterLongPause, secondsBetween } from './timeline.ts';
import type { Delivery, HeaderMap } from './types.ts';

/** The least time for which the response has been stale. Not above 0 if it may still be fresh. */
export function staleFor(one: Case): number {
  const { source, route, period } = one;
  const seconds = source ? secondsBetween(confirmedIn(source, one), period.number) : 0;
  return source && seconds > 0 ? seconds - freshSeconds(route, source.reply) : 0;
}

const directivesOf = ({ route, request }: Case): HeaderMap =>
  route.cache.requestDirectives ? request.headers : {};

export function demandsValidation(one: Case): boolean {
  const directives = directivesOf(one);
  return 'pragma' in directives || directive('no-cache', directives) !== undefined;
}

/** The edge remembers a failure for a few seconds. */
function hasJustFailed({ site, period: { number } }: Case, { resource }: Delivery): boolean {
  const periods = site.periods.slice(isAfterLongPause(number) ? number : number - 1, number + 1);
  return periods.some(({ states }) => isIn(FAILURES, states[resource?.path ?? '']));
}

/** What allows this request to get a stale response. */
export function groundsOf(one: Case): string[] {
  const { source, route } = one;
  const seconds = staleFor(one);
  if (!source || seconds <= 0) return [];
  const { isAllowed, whileRevalidating, ifError } = staleWindows(route, source.reply);
  const windows = {
    'max-stale': directive('max-stale', directivesOf(one)) ?? 0,
    'stale-while-revalidate': whileRevalidating,
    'stale-if-error': hasJustFailed(one, source) ? ifError : 0,
  };
  return Object.entries(windows).flatMap(([name, window]) => (isAllowed && seconds <= window ? [name] : []));
}

export function* staleness(one: Case): Faults {
  const { source, period } = one;
  if (!source || confirmedIn(source, one) === period.number) return;
  if (demandsValidation(one)) yield `not validated for a client that required it: from ${source.requestId}`;
  else if (directive('max-age', directivesOf(one)) === 0 && !hasJustFailed(one, source))
    yield `older than the client allows: from ${source.requestId}`;
  else if (staleFor(one) > 0 && groundsOf(one).length === 0)
    yield `stale without grounds: for ${staleFor(one)} s`;
}

/** Nothing in the request keeps it from the stale response, or from waiting for another's fetch. */
function isPlain({ request, route, deliveries, headers }: Case): boolean {
  return (
    isAnonymousGet(request) &&
    deliveries.every((sent) => credentialsOf(route, sent).length === 0) &&
    !headers['cache-status']?.includes('shard-unavailable')
  );
}

const likenessOf = ({ request: { path, query, peer, method, headers } }: Case): string =>
  JSON.stringify([method, path, query, peer, { ...headers, 'x-trace': '' }]);

const hasFailed = ({ state, headers }: Delivery) => isIn(FAILURES, state) && !headers['roundel-mirror'];

/**
 * An earlier or concurrent request that was just like this one, and got a stored response that nothing has invalidated.
 */
export function witnessOf(one: Case, all: readonly Case[]): Case | undefined {
  const { route, period, history } = one;
  if (!isPlain(one) || !one.deliveries.some(hasFailed)) return undefined;
  const untilNow = all.filter((other) => other.period.number <= period.number);
  return untilNow.find((other) => {
    const { source, request } = other;
    if (!source || source.requestId === request.id || !explicitTtl(source.reply)) return false;
    if (
      other.route !== route ||
      source.pool !== one.deliveries.find(hasFailed)?.pool ||
      likenessOf(other) !== likenessOf(one)
    )
      return false;
    const { isAllowed, ifError } = staleWindows(route, source.reply);
    const isDisturbed =
      untilNow.some(
        ({ period, step, request }) =>
          period.number >= source.period && (step.purge || request.method === 'POST'),
      ) ||
      history.deliveries.some(
        ({ resource, state, period: at, reply }, index) =>
          resource === source.resource &&
          at <= period.number &&
          index > history.deliveries.indexOf(source) &&
          reply.status !== 304 &&
          !isIn({ ...FAILURES, ...REJECTIONS }, state) &&
          // Until then, it was still served.
          at >= other.period.number,
      );
    return isAllowed && ifError >= 3_600 && !isDisturbed;
  });
}

/** The requests of the same burst that got the same stale response after the origin had failed. */
export const rescuedOf = ({ step, source }: Case, all: readonly Case[]): Case[] =>
  all.filter(
    (other) =>
      step.isBurst &&
      other.step === step &&
      isPlain(other) &&
      other.source &&
      other.source === source &&
      explicitTtl(other.source.reply) &&
      freshSeconds(other.route, other.source.reply) > 0 &&
      groundsOf(other).join() === 'stale-if-error',
  );

/** The manual: a request waits for at most two fetches. */
const FETCHES_MAX = 2;
/** The manual: another request takes over from a fetch that has shown no progress for so long, as on a busy machine. */
const TAKEOVER_MS = 4_000;

export function* outage(one: Case, all: readonly Case[]): Faults {
  const witness = (one.status >= 500 || one.status === 429) && witnessOf(one, all);
  if (witness) yield `failed although a stale response was at hand: request ${witness.request.id} got it`;
  const fetchers = rescuedOf(one, all).filter(({ deliveries }) => deliveries.some(hasFailed));
  if (fetchers.some(({ latencyMs }) => latencyMs >= TAKEOVER_MS)) return;
  if (one === fetchers[FETCHES_MAX]) yield `a crowd repeated the failed fetch: ${fetchers.length} times`;
}
