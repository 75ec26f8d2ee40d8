// The controls for time, failing and changing origins, credentials, proxies, changes of configuration and writes: each
// situation that a property is about must occur in a run.
import type { Case } from './cases.ts';
import type { Control } from './coverage.ts';
import { KEY_HEADERS, SIGNATURES, TENANT_HEADER } from './credential-names.ts';
import { credentialsOf, isNamedInKey } from './credentials.ts';
import { directive, explicitTtl, routeTtl } from './freshness.ts';
import { URL_OVERRIDES } from './front-proxy.ts';
import { FAILURES, isIn, REJECTIONS, WITHDRAWALS } from './page-states.ts';
import { NEVER_FRESH } from './resources.ts';
import { asRead, named } from './route-meaning.ts';
import { demandsValidation, groundsOf, rescuedOf, staleFor, witnessOf } from './stale-oracle.ts';
import { withdrawalSeenBy, withdrawalsBefore } from './withdrawal-oracle.ts';
import { namedBy } from './write-oracle.ts';
import { ANNOUNCEMENTS } from './writes.ts';

const earlier = (one: Case, all: readonly Case[]) =>
  all.filter(({ period }) => period.number < one.period.number);
const cacheStatusOf = ({ headers }: Case) => headers['cache-status'] ?? '';
const isStored = (one: Case) => one.isHit || cacheStatusOf(one).includes('stored');
const isForSameUrl = ({ request }: Case, other: Case) =>
  (['host', 'path', 'query'] as const).every((part) => request[part] === other.request[part]);

/** An earlier period has left a response for this URL in the cache. */
const follows = (one: Case, all: readonly Case[], isMeant: (stored: Case) => unknown) =>
  earlier(one, all).some((other) => isStored(other) && isForSameUrl(one, other) && isMeant(other));

const staleBy =
  (grounds: string, isFromOrigin: boolean): Control =>
  (one) =>
    groundsOf(one).join() === grounds &&
    (directive(grounds, one.source?.reply.headers ?? {}) !== undefined) === isFromOrigin;

const followsWithdrawal: Control = (one, all) =>
  one.deliveries.some((sent) => withdrawalsBefore(one, sent, all).length > 0);

/** Another user's request has fetched a personal page that was never fresh. */
const followsOthersPage: Control = (one, all) =>
  one.route.cache.enabled &&
  earlier(one, all).some(
    ({ source, route, request }) =>
      route.id === one.route.id &&
      request.path === one.request.path &&
      source?.user &&
      source.user !== one.request.user.name &&
      NEVER_FRESH.includes(source.resource?.name ?? ''),
  );

/** The credentials that fetched a response without Cache-Control. */
const silentWith = ({ route, source }: Case): string[] =>
  route.cache.enabled && source?.reply.status === 200 && !source.reply.headers['cache-control']
    ? credentialsOf(route, source).map(([name = '']) => name)
    : [];

const isPassedOn = ({ request, route, source }: Case) =>
  source && route.request.trustedProxies.includes(request.peer);

const isRuled =
  (rule: 'setHeaders' | 'removeHeaders'): Control =>
  ({ request, route, deliveries }) => {
    const given = route.request[rule] ?? [];
    const respelled = Object.keys(request.headers).flatMap((name) =>
      name.includes('_') ? [[asRead(name)]] : [],
    );
    return (
      deliveries.length > 0 && named(respelled, Array.isArray(given) ? given : Object.keys(given)).length > 0
    );
  };

const isRedeployed =
  (isMeant: (before: Case['route'], after: Case['route']) => unknown): Control =>
  (one, all) =>
    one.source && follows(one, all, ({ route }) => route.id === one.route.id && isMeant(route, one.route));

export const CACHE_CONTROLS: Record<string, Control> = {
  'fresh hit after a pause': (one) =>
    one.isHit && one.source?.period !== one.period.number && staleFor(one) < 0,
  'expired and confirmed': (one) =>
    /fwd=stale.*fwd-status=304/.test(cacheStatusOf(one)) && one.source && explicitTtl(one.source.reply),
  'stale-while-revalidate of the origin': staleBy('stale-while-revalidate', true),
  'stale-while-revalidate of the route': staleBy('stale-while-revalidate', false),
  'stale-if-error of the origin': staleBy('stale-if-error', true),
  'stale-if-error of the route': (one, all) =>
    one.route.cache.staleIfErrorSeconds && staleBy('stale-if-error', false)(one, all),
  'stale-if-error by default': (one, all) =>
    !one.route.cache.staleIfErrorSeconds && staleBy('stale-if-error', false)(one, all),
  'max-stale of the client': (one) => one.isHit && groundsOf(one)[0] === 'max-stale',
  'validated for a client': (one) => demandsValidation(one) && cacheStatusOf(one).includes('fwd=request'),
  'directive of a client ignored': ({ isHit, request: { headers } }) =>
    isHit && (headers.pragma ?? ['no-cache', 'max-age=0'].includes(headers['cache-control'] ?? '')),
  'only-if-cached without a response': ({ status, request }) =>
    status === 504 && request.headers['cache-control'] === 'only-if-cached',
  'failure that no stale response may cover': (one) =>
    one.status >= 500 && cacheStatusOf(one).includes('fwd=stale'),
  'stale response that had to cover a failure': witnessOf,
  'stale response kept through a rejection': (one, all) =>
    staleFor(one) > 0 &&
    earlier(one, all).some(
      (other) =>
        isForSameUrl(one, other) &&
        other.period.number > (one.source?.period ?? 0) &&
        isIn(REJECTIONS, other.source?.state),
    ),
  'crowd served stale': (one, all) => rescuedOf(one, all).length > 2,

  'withdrawal seen in the foreground': (one) => !one.isHit && withdrawalSeenBy(one),
  'withdrawal seen in the background': (one) => one.isHit && withdrawalSeenBy(one),
  'withdrawal of a page with variants': (one) => withdrawalSeenBy(one)?.resource?.headers.vary,
  'still withdrawn after the bound': (one, all) =>
    isIn(WITHDRAWALS, one.source?.state) && followsWithdrawal(one, all),
  'origin fails after a withdrawal': (one, all) => one.status >= 500 && followsWithdrawal(one, all),

  "origin fails after another user's page": (one, all) => one.status >= 500 && followsOthersPage(one, all),
  "max-stale after another user's page": (one, all) =>
    one.request.headers['cache-control'] === 'max-stale' && followsOthersPage(one, all),
  "stale-while-revalidate after another user's page": (one, all) =>
    one.route.cache.staleWhileRevalidateSeconds && followsOthersPage(one, all),
  'credential and a heuristic TTL': (one) =>
    silentWith(one)[0] &&
    one.route.cache.heuristics &&
    one.source?.reply.headers['last-modified'] &&
    !routeTtl(one.route, one.source.reply),
  "credential and a route's TTL": (one) =>
    silentWith(one)[0] && one.source && routeTtl(one.route, one.source.reply),
  'hit with a credential in the key': (one) =>
    one.isHit && silentWith(one).some((name) => one.source && isNamedInKey(one.route, one.source, name)),
  'hit by shareWithCredentials': (one) =>
    one.isHit && one.route.cache.shareWithCredentials && silentWith(one)[0],
  'hit with a credential by an explicit TTL': ({ isHit, route, source }) =>
    isHit && source && explicitTtl(source.reply) && credentialsOf(route, source)[0],
  "hit despite the route's own Authorization": ({ isHit, route, source }) =>
    isHit &&
    route.request.setHeaders?.authorization &&
    !source?.reply.headers['cache-control']?.includes('public'),

  "claim of the neighbor's host": (one) =>
    isPassedOn(one) && one.site.neighbor && one.request.claimedHost === one.site.neighbor,
  "claim of the site's host at the neighbor": (one) =>
    isPassedOn(one) && one.request.claimedHost === one.site.host,
  "client's Forwarded passed on": (one) =>
    isPassedOn(one) && one.request.headers.forwarded && one.request.headers['x-forwarded-for'],
  "proxy's report named in Connection": (one) =>
    isPassedOn(one) && /forwarded/i.test(one.request.headers.connection ?? ''),
  'URL override passed on to a caching route': (one) =>
    isPassedOn(one) && one.route.cache.enabled && URL_OVERRIDES.some((name) => name in one.request.headers),
  'set header spelled with _': isRuled('setHeaders'),
  'removed header spelled with _': isRuled('removeHeaders'),
  'client address echoed': ({ route, source }) => route.cache.enabled && source?.reply.headers['x-greeting'],

  'pool switched': isRedeployed(
    (before, after) => !before.split && !after.split && before.pool !== after.pool,
  ),
  'split added': isRedeployed((before, after) => !before.split && after.split),
  'split removed': isRedeployed((before, after) => before.split && !after.split),
  'route added': (one, all) =>
    one.source &&
    one.route.id.includes('added') &&
    follows(one, all, ({ route }) => route.id !== one.route.id),
};
for (const state of Object.keys(WITHDRAWALS)) {
  CACHE_CONTROLS[`withdrawn by a ${state}`] = (one) => withdrawalSeenBy(one)?.state === state;
}
for (const state of Object.keys(FAILURES)) {
  CACHE_CONTROLS[`stale after ${state}`] = (one) =>
    !one.isHit && staleFor(one) > 0 && one.deliveries.some((sent) => sent.state === state);
}
for (const name of [...KEY_HEADERS, TENANT_HEADER, ...SIGNATURES]) {
  CACHE_CONTROLS[`credential in ${name}`] = (one) => silentWith(one).includes(name);
}
for (const part of ['URL', ...ANNOUNCEMENTS]) {
  CACHE_CONTROLS[`requested after a write named it by ${part}`] = (one, all) =>
    earlier(one, all).some(
      (write) =>
        (part === 'URL' || !write.route.cache.enabled) &&
        namedBy(write, one) === part &&
        earlier(write, all).some((other) => isStored(other) && isForSameUrl(one, other)),
    );
}
