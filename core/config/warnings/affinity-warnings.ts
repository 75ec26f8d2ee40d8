// Warns about affinity cookies that browsers drop or overwrite, and about splits in which only some clients get one.
import { coversHost } from '../../http/cookie-domain.ts';
import type { Config } from '../schema/schema.ts';
import type { ReportIssue } from '../values/refuse.ts';

/** O(pools + routes × their hosts and pools). */
export function warnAboutAffinity(config: Config, warn: ReportIssue): void {
  warnAboutNames(config, warn);
  warnAboutDomains(config, warn);
  warnAboutSplits(config, warn);
}

/** Affinity cookies have `Path=/`, so a client keeps one for each name and host or domain. */
function warnAboutNames({ pools, routes }: Config, warn: ReportIssue): void {
  const owners = new Map<string, string>();
  const clashes = new Map<string, string>();
  const uses = routes.flatMap(({ pool, forwardAuth, match }) => [
    { pool, match },
    { pool: forwardAuth?.pool, match },
  ]);
  for (const { pool = '', match } of uses) {
    const affinity = pools[pool]?.affinity;
    if (affinity?.type !== 'cookie') continue;
    const hosts = match.hosts.length === 0 ? ['*'] : match.hosts;
    for (const host of affinity.domain === undefined
      ? hosts
      : [...hosts, affinity.domain.replace(/^\.?/, '.')]) {
      const cookie = `${affinity.name} ${host.toLowerCase()}`;
      const owner = owners.get(cookie) ?? pool;
      owners.set(cookie, owner);
      if (owner !== pool) clashes.set(pool, owner);
    }
  }
  for (const [pool, owner] of clashes) {
    warn(
      ['pools', pool, 'affinity', 'name'],
      `is also used by pool "${owner}" on the same host: each overwrites the other's cookie`,
    );
  }
}

function warnAboutDomains({ pools, routes }: Config, warn: ReportIssue): void {
  const isCovered = new Map<string, boolean>();
  for (const { pool = '', split = [], match } of routes) {
    for (const name of [pool, ...split.map((part) => part.pool)]) {
      const domain = pools[name]?.affinity.domain;
      if (domain === undefined || isCovered.get(name)) continue;
      const mayCover = (host: string) =>
        host.includes('*') || coversHost(domain, host.toLowerCase().replace(/\.?(?::\d+)?$/, ''));
      isCovered.set(name, match.hosts.length === 0 || match.hosts.some(mayCover));
    }
  }
  for (const [name, { affinity }] of Object.entries(pools)) {
    if (affinity.domain === undefined) continue;
    const path = ['pools', name, 'affinity', 'domain'];
    if (/^__host-/i.test(affinity.name))
      warn(path, 'makes browsers drop a cookie whose name begins with "__Host-"');
    else if (isCovered.get(name) === false)
      warn(path, "has no effect: it covers no host of the pool's routes");
  }
}

function warnAboutSplits({ pools, routes }: Config, warn: ReportIssue): void {
  routes.forEach(({ pool, split }, index) => {
    if (split === undefined) return;
    const rest = {
      pool: pool ?? '',
      weight: pool ? split.reduce((left, { weight }) => left - weight, 100) : 0,
    };
    const names = [...split, rest].filter(({ weight }) => weight > 0).map((part) => part.pool);
    const hasCookie = (name: string) => pools[name]?.affinity.type === 'cookie';
    const [sticky, loose] = [names.find(hasCookie), names.find((name) => !hasCookie(name))];
    if (sticky === undefined || loose === undefined) return;
    warn(
      ['routes', index, 'split'],
      `has sticky sessions for pool "${sticky}" but not for "${loose}", ` +
        `whose clients drift to "${sticky}": give both \`affinity\``,
    );
  });
}
