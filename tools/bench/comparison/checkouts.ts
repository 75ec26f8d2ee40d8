// The preset `checkouts`: whether a change costs CPU time, per request and at start-up. This checkout and another take
// turns. Comparing a checkout with itself shows the noise of the machine.

import { existsSync, globSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import type { Bundle } from '../../../local/bundle/build-bundle.ts';
import { repository } from '../../../local/support/repository.ts';
import { inTurn, type Scenario } from '../harness/compare.ts';
import type { EdgeProcess } from '../harness/edge-process.ts';
import { hits, KEYS, MAIN_PATHS, NO_MEMORY_TIER, sampleSite } from '../harness/sample-site.ts';
import { emptyWorker } from '../harness/start/empty-worker.ts';
import { measureStart } from '../harness/start/measure-start.ts';
import { startWork } from '../harness/start/start-work.ts';
import type { Testbed } from '../harness/testbed.ts';
import type { RequestSpec } from '../load/request-spec.ts';
import { commitOf } from '../report/environment.ts';
import { type NumberRow, row } from '../report/number-row.ts';
import { InputError } from '../support/input-error.ts';
import { median } from '../support/statistics.ts';
import type { Preset } from './run-preset.ts';

const [BASE, OWN] = ['other checkout', 'this checkout'];
const CPU_RATIO_MAX = 1.05;
/** Starts are short, and the median of thirty varies by more than the goal allows. */
const STARTS_PER_ROUND = 3;

/** @param beside the other checkout's folder, absolute */
export const checkouts = (beside: string): Preset => ({
  name: 'checkouts',
  // With many short turns, neighboring turns meet the same conditions on a shared machine.
  plan: {
    quick: { rounds: 2, roundMs: 300, warmUpMs: 300 },
    whole: { rounds: 30, roundMs: 500, warmUpMs: 3_000 },
  },
  base: BASE,
  fields: () => ({ beside: commitOf(beside) }),
  async start(bed, { rounds }) {
    const count = STARTS_PER_ROUND * rounds;
    const starts = await compareStarts(bed, count, await bundleOf(beside), await bundleOf(repository));
    const site = sampleSite((await bed.plainOrigin('cacheable')).url);
    const startBoth = async (config: ConfigDocument) => {
      const edges = [await bed.edge({ config, checkout: beside }), await bed.edge({ config })];
      return (name: string, requestsOf: (edge: EdgeProcess) => RequestSpec): Scenario => ({
        name,
        contenders: edges.map((edge, i) => ({
          name: i === 0 ? BASE : OWN,
          pid: edge.workerdPid,
          requestSpec: requestsOf(edge),
        })),
      });
    };
    const withDefaults = await startBoth(site);
    // The stored misses are never read, so crawl detection would stop storing them.
    const withoutMemory = await startBoth({ ...site, ...NO_MEMORY_TIER, cache: { crawlThreshold: 0 } });
    return {
      scenarios: [
        ...Object.entries(MAIN_PATHS).map(([name, requestsOf]) => withDefaults(name, requestsOf)),
        withoutMemory('hit in a shard', (edge) => hits(edge, KEYS)),
        withoutMemory('stored miss', (edge) => ({ ...hits(edge, 1), isAlwaysNew: true })),
      ],
      numbers: (measured) => [
        ...measured.flatMap(({ name, summaries: [, own] }) =>
          own?.cpuRatio ? [row(`${name}: CPU time a request`, own.cpuRatio, '×', '≤', CPU_RATIO_MAX)] : [],
        ),
        ...starts,
      ],
    };
  },
});

/** Built by the checkout's own code, wherever that commit has it. */
async function bundleOf(checkout: string): Promise<Bundle> {
  const [builder] = globSync('local/**/build-bundle.ts', { cwd: checkout });
  if (builder === undefined)
    throw new InputError(`Cannot compare with ${checkout}: it is not a checkout of Roundel`);
  if (!existsSync(join(checkout, 'node_modules'))) {
    throw new InputError(`Cannot compare with ${checkout}: run npm ci there first`);
  }
  const { buildBundle } = (await import(pathToFileURL(join(checkout, builder)).href)) as {
    buildBundle(): Promise<Bundle>;
  };
  return buildBundle();
}

async function compareStarts(bed: Testbed, count: number, other: Bundle, own: Bundle): Promise<NumberRow[]> {
  const callsOf = ({ folder, modules }: Bundle) => startWork(join(folder, modules[0] ?? '')).calls;
  const calls = row('start-up: functions called', callsOf(own) / callsOf(other), '×');
  const workers = { empty: emptyWorker(), other, own };
  const rounds = [];
  for (let round = 0; round < count; round++) {
    bed.progress(`start ${round + 1} of ${count}`);
    const ms = { empty: 0, other: 0, own: 0 };
    for (const name of inTurn(['empty', 'other', 'own'] as const, round)) {
      const startMs = await measureStart(workers[name]);
      if (startMs === null) return [calls];
      ms[name] = startMs;
    }
    rounds.push({ other: ms.other - ms.empty, own: ms.own - ms.empty });
  }
  return [
    row('start-up: CPU time', median(rounds.map((ms) => ms.own / ms.other)), '×', '≤', CPU_RATIO_MAX),
    row(`start-up of the ${BASE}, beyond an empty Worker`, median(rounds.map((ms) => ms.other)), 'ms'),
    row(`start-up of ${OWN}, beyond an empty Worker`, median(rounds.map((ms) => ms.own)), 'ms'),
    calls,
  ];
}
