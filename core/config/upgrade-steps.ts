// Finds the steps of docs/reference/upgrading.md that apply to a configuration of the last release. A file does not
// name its release, so these are no warnings: each setting may well be meant as it stands.
import { withRouteDefaults } from './route-defaults.ts';
import type { Config, ConfigDocument, MergedDocument } from './schema/schema.ts';

export const UPGRADE_FROM = '0.8.0';

export interface UpgradeStep {
  /** The anchor of its section on the upgrade page. */
  readonly section: string;
  readonly step: string;
  /** The routes or pools that it concerns, such as `route site`. */
  readonly subjects: readonly string[];
}

/** As written, so that a default can be told from a choice. */
type Route = NonNullable<MergedDocument['routes']>[number];
type Pool = NonNullable<MergedDocument['pools']>[string];
type Rule<Subject> = readonly [section: string, applies: (subject: Subject) => unknown, step: string];

const ROUTE_RULES: readonly Rule<Route>[] = [
  [
    'the-grace-period',
    ({ cache }) => cache?.graceSeconds === 300,
    'Remove `cache.graceSeconds`, unless a purged or protected page may be served for five minutes.',
  ],
  [
    'caching',
    ({ cache }) => cache?.enabled && cache.sessionCookies === undefined,
    'Visitors with a session cookie now bypass the cache. To cache for each session, set `cache.sessionCookies` to [].',
  ],
  [
    'caching',
    ({ cache, forwardAuth, request }) => cache?.enabled && forwardAuth && !request?.removeCookies?.length,
    "List the auth service's session cookie in `request.removeCookies`, or nothing is cached.",
  ],
  [
    'a-local-tunnel',
    ({ allow, deny, rateLimit, cache, request }) =>
      (allow || deny || rateLimit || cache?.purgeAllow) && !request?.trustedProxies?.length,
    'If a tunnel or proxy on the same machine is in front, list it in `request.trustedProxies` before the upgrade.',
  ],
  [
    'requests',
    ({ rateLimit }) => rateLimit && rateLimit.scope === undefined,
    'The rate limit now has one count for the whole deployment. For separate counts, set `rateLimit.scope` to "edge".',
  ],
];

const POOL_RULES: readonly Rule<Pool>[] = [
  [
    'requests',
    ({ refusals }) => refusals?.statuses?.length,
    'A POST or PATCH that a backend refuses is no longer sent to another. Let the client retry.',
  ],
  [
    'requests',
    ({ backends = [] }) => backends.some(({ binding }) => binding),
    'Drain a backend behind a VPC service before you stop it, or some POSTs get 502.',
  ],
  [
    'requests',
    ({ backends = [], passHost }) =>
      backends.some(
        ({ url, hostHeader, binding }) => (passHost || hostHeader) && !binding && url.startsWith('https:'),
      ),
    "On Cloudflare, a proxied backend gets another `Host` only within the Worker's zone. Run `roundel verify` afterwards.",
  ],
  [
    'ejection',
    ({ backends = [], outlier }) =>
      new Set(backends.map(({ priority = 0 }) => priority)).size > 1 && outlier?.deviation !== 0,
    'A standby now gets trial requests. Move a maintenance page to a `fallbackPool`, or set `outlier.deviation` to 0.',
  ],
  [
    'ejection',
    ({ outlier }) => (outlier?.consecutiveGatewayErrors || outlier?.failureRatio) && outlier.deviation !== 0,
    'The thresholds of `outlier` eject a backend only if a peer does better, unless `outlier.deviation` is 0.',
  ],
  [
    'ejection',
    ({ outlier }) => outlier?.deviation,
    'Remove `outlier.deviation`, since only 0 has an effect.',
  ],
  [
    'timeouts-and-overload',
    ({ backends = [], health, timeouts }) =>
      backends.length > 1 && !health && timeouts?.attemptMs === undefined,
    'Without `health`, a frozen backend is noticed after 60 s instead of 30 s. Set `timeouts.attemptMs` to keep that.',
  ],
];

function stepsFor<Subject>(rules: readonly Rule<Subject>[], named: readonly (readonly [string, Subject])[]) {
  return rules.map(([section, applies, step]): UpgradeStep => {
    const subjects = named.filter(([, subject]) => applies(subject)).map(([name]) => name);
    return { section, step, subjects };
  });
}

export function upgradeSteps({
  config,
  document,
}: {
  config: Config;
  document: ConfigDocument;
}): UpgradeStep[] {
  const { routes = [], pools = {} } = withRouteDefaults(document) as MergedDocument;
  // Routes that share a limit also share its scope.
  const scoped = routes.map((route, i) => ({ ...route, rateLimit: config.routes[i]?.rateLimit }));
  return [
    ...stepsFor(
      ROUTE_RULES,
      scoped.map((route) => [`route ${route.id}`, route]),
    ),
    ...stepsFor(
      POOL_RULES,
      Object.entries(pools).map(([name, pool]) => [`pool ${name}`, pool]),
    ),
  ].filter(({ subjects }) => subjects.length > 0);
}
