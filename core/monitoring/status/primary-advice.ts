// What to do about a primary that fails requests, and keeps its traffic. Roundel cannot tell whether the standby would do
// better without moving visitors there, so the operator decides.

import { ranksOf, standsInFor } from '../../http/origins/ranks.ts';
import { endpointOf } from '../../http/url/endpoint.ts';
import type { AvailabilityState } from '../../load-balancing/backend/availability.ts';
import { getOwn } from '../../support/collections/get-own.ts';
import { listed } from '../../support/text/plain-text.ts';
import { sentence } from '../../support/text/sentences.ts';
import { FAILING_SHOWN, subjectOf, urlRuns } from '../problems/failing-urls.ts';
import { ATTEMPTS_INTERVAL_MS } from '../problems/failure-runs.ts';
import { isOfRequests } from '../problems/problem.ts';
import { routedPools, routeIdsOf } from './failing-parts.ts';
import type { Problem, StatusInputs } from './status-inputs.ts';

const RECIPE = 'docs/load-balancing.md#an-api-with-one-url-or-one-caller';
/** Only the failures of a problem's last minute count, so that a failover ends the advice. */
const WINDOW_MS = 60_000;
/** A backend in any other state gets no requests. */
const USABLE: readonly (AvailabilityState | undefined)[] = ['up', 'silent', 'at-capacity'];

/** Adds the advice to an error of a pool's requests, for the status and for its alert. */
export function withPrimaryAdvice(problem: Problem, inputs: StatusInputs): Problem {
  const { kind = '', severity, since, record, todo } = problem;
  const [name, ...others] = record?.pools ?? [];
  if (!isOfRequests(kind) || severity !== 'error' || name === undefined || others.length > 0) return problem;
  // The site's problem sums up several pools, and each has its own.
  if (kind === 'high-error-ratio' && problem.subject === 'traffic' && routedPools(inputs).length > 1)
    return problem;
  const advice = adviceFor(name, Math.max(since ?? 0, (record?.lastAt ?? 0) - WINDOW_MS), inputs);
  if (advice === null) return problem;
  return { ...problem, todo: `${sentence(advice)}. ${todo}`, record: { ...record, advice } };
}

function adviceFor(name: string, fromMs: number, inputs: StatusInputs): string | null {
  if (inputs.pools.type === 'silent') return null;
  const { config, pools } = inputs.pools.value;
  const usableIn = (pool = '') =>
    Object.entries(getOwn(pools, pool)?.backends ?? {}).flatMap(([id, { availability }]) =>
      USABLE.includes(availability?.state) ? id : [],
    );
  const [pool, usable] = [getOwn(config.pools, name), usableIn(name)];
  const failing = mostFailing(name, fromMs, inputs).filter((id) => usable.includes(id));
  if (pool === undefined || failing.length === 0) return null;
  const ranks = ranksOf(pool.backends, pool.strategy.type);
  const standby = usable.find((id) => failing.every((one) => standsInFor(id, one, ranks)));
  if (standby === undefined && usableIn(pool.fallbackPool).length === 0) return null;
  const successor = standby ? `standby ${name}/${standby}` : `fallback pool ${pool.fallbackPool}`;
  const [subjects, urls] = [failing.map((id) => `${name}/${id}`), failingUrls(name, fromMs, inputs)];
  const where = urls.length > 0 ? `, although requests for ${listed(urls, FAILING_SHOWN)} fail there` : '';
  const commands = listed(subjects.map((subject) => `\`roundel disable ${subject}\``));
  return (
    `the traffic stays on ${listed(subjects)}${where}. If the ${successor} would do better, run ${commands}, ` +
    `give the pool a deeper \`health.path\`, or follow the recipe for a \`circuitBreaker\` in ${RECIPE}`
  );
}

/** The backends with at least half an equal share of the pool's failed attempts. The others have only stray errors. */
function mostFailing(name: string, fromMs: number, { stats }: StatusInputs): string[] {
  const failed = new Map<string, number>();
  for (const { second, backends } of (stats.type === 'known' && stats.value.tens) || [])
    if (1_000 * second + ATTEMPTS_INTERVAL_MS > fromMs)
      for (const [id, counts] of Object.entries(getOwn(backends, name) ?? {}))
        failed.set(id, (failed.get(id) ?? 0) + counts.failed);
  const share = failed.values().reduce((sum, count) => sum + count, 0) / failed.size;
  return [...failed].flatMap(([id, count]) => (count > share / 2 ? id : []));
}

/** The worst first. Alerts leave the deployment, so the URLs have neither their queries nor their ids, which may be tokens. */
function failingUrls(name: string, fromMs: number, inputs: StatusInputs): string[] {
  const routes = routeIdsOf(name, inputs);
  const urls = urlRuns(inputs.recorded?.runs ?? [])
    .filter(({ subject, lastAt }) => routes.includes(subject) && lastAt >= fromMs)
    .sort((a, b) => b.failed - a.failed)
    // Backticks would turn a visitor's text into a command of the advice.
    .map((run) => endpointOf(subjectOf(run)).replaceAll('`', '%60'));
  return [...new Set(urls)];
}
