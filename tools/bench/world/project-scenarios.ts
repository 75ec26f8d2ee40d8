// Scenarios with a new project's site: its latency, its ceiling, a deployment, and objects that are slow or down.
import { row } from '../report/number-row.ts';
import { sum } from '../support/statistics.ts';
import { projectConfig, projectSite } from './new-project.ts';
import type { WorldRunResult } from './play.ts';
import type { Scenario } from './scenario.ts';

/** The requests of an isolate that outlasts these runs. */
const LASTING = 5_000;
const BINDINGS = ['DIRECTORY', 'SHARD_REPLICA', 'HEALTH_MONITOR', 'PURGE_COORDINATOR', 'TELEMETRY'];
const STALENESS = {
  default: {},
  keepWarm: { keepWarm: true },
  'bounds of 60 s': { boundMs: 60_000, configMs: 60_000 },
};

const objectsOf = ({ objects }: WorldRunResult, wanted: string) =>
  objects.filter(({ binding }) => binding === wanted);

export const PROJECT_SCENARIOS: readonly Scenario[] = [
  {
    name: 'cold',
    summary:
      'a new project at 10 requests/s, with cold caches and pages that are fresh for a minute (not with --quick)',
    async run({ quick, isolateRequests, compare }) {
      if (quick) return [];
      const variantOf = (pages: number, requests: number, staleness: keyof typeof STALENESS) => ({
        variant: `${pages} pages, ${requests} per isolate, ${staleness}`,
        site: { ...projectSite(10, requests, pages), warmUpSeconds: 70, seconds: 60 },
        config: { ...projectConfig(), staleness: STALENESS[staleness] },
      });
      const runs = await compare([
        ...[isolateRequests, LASTING].flatMap((requests) => [
          variantOf(200, requests, 'default'),
          variantOf(200, requests, 'keepWarm'),
          variantOf(200, requests, 'bounds of 60 s'),
        ]),
        variantOf(200, 1, 'default'),
        variantOf(10_000, isolateRequests, 'default'),
      ]);
      return runs.flatMap(({ variant, hits }) => [
        row(`${variant}: hits without a wait`, hits.atOnce, 'ratio'),
        row(`${variant}: p50 of hits`, hits.p50Ms, 'ms'),
        row(`${variant}: p90 of hits`, hits.p90Ms, 'ms'),
      ]);
    },
  },
  {
    name: 'misses',
    summary: 'the same project at 200 and 1,000 requests/s: the load of its cache shard (not with --quick)',
    async run({ quick, compare }) {
      if (quick) return [];
      const variantOf = (rps: number, pages: number) => ({
        variant: `${rps} requests/s, ${pages} pages`,
        // The pages expire in waves, so the count spans a whole TTL.
        site: { ...projectSite(rps, LASTING, pages), warmUpSeconds: 60, seconds: 60 },
        config: projectConfig(),
      });
      const runs = await compare([variantOf(200, 200), variantOf(1_000, 200), variantOf(200, 10_000)]);
      return runs.flatMap(({ variant, hits, requests, objects }) => {
        const { binding, perSecond, peak } = objects.reduce((a, b) => (b.perSecond > a.perSecond ? b : a));
        return [
          row(`${variant}: hit ratio`, hits.count / requests, 'ratio'),
          row(`${variant}: calls at the busiest object, ${binding}`, perSecond, '/s'),
          row(`${variant}: calls in its busiest second`, peak, '/s'),
        ];
      });
    },
  },
  {
    name: 'deploy',
    summary:
      'the same project at 2,000 requests/s while a new release replaces all isolates (not with --quick)',
    async run({ quick, compare }) {
      if (quick) return [];
      const runs = await compare(
        [false, true].map((hasRelease) => ({
          variant: hasRelease ? 'at a deployment' : 'without a deployment',
          site: { ...projectSite(2_000, LASTING), hasRelease, seconds: 3 },
          config: projectConfig(),
        })),
      );
      return runs.flatMap((played) =>
        ['DIRECTORY', 'SHARD_REPLICA'].map((binding) =>
          row(
            `2,000 requests/s ${played.variant}: peak calls at ${binding}`,
            objectsOf(played, binding)[0]?.peak ?? 0,
            '/s',
          ),
        ),
      );
    },
  },
  {
    name: 'objects',
    summary:
      'the same project at 2 requests/s while one class of objects is slow, failing or absent (--quick: the Directory)',
    hasFaults: true,
    async run({ quick, isolateRequests, compare }) {
      // After so short a warm-up, most data centers have no copy of the configuration.
      const site = { ...projectSite(2, isolateRequests), warmUpSeconds: 15, seconds: quick ? 10 : 45 };
      const runs = await compare(
        (quick ? BINDINGS.slice(0, 1) : BINDINGS).flatMap((binding) =>
          (['slow', 'failing', 'absent'] as const).map((type) => ({
            variant: `${binding} ${type}`,
            site: { ...site, objectFault: { binding, type, fromMs: 1_000 * site.warmUpSeconds } },
            config: projectConfig(),
          })),
        ),
      );
      return runs.flatMap((played) => {
        const { variant, failed, seconds } = played;
        const rates = objectsOf(played, played.site.objectFault.binding).map(({ perSecond }) => perSecond);
        return [
          row(`${variant}: failed requests`, failed, 'count', '≤', 0),
          row(`${variant}: calls that met the fault`, sum(rates) * seconds, 'count'),
        ];
      });
    },
  },
];
