// Measures whether storing responses holds up hits: each contender serves hits at a fixed rate, alone and beside
// misses that it stores.
import { inTurn, type Plan } from '../harness/compare.ts';
import type { Testbed } from '../harness/testbed.ts';
import type { OpenResult } from '../load/open-round.ts';
import { pause } from '../support/until.ts';
import { type LatencyRow, latencyOf } from './live-figures.ts';
import { type PageSite, pageAt } from './page-scenarios.ts';
import { BESIDE_MISSES, MISSES_PER_SECOND, STALLS } from './workloads.ts';

const HITS_PER_SECOND = 500;
/** A turn here lasts this many of the plan's turns. Shards write in batches, and each turn must include some. */
const TURNS = 6;
/**
 * An untimed lead-in of this many turns comes first. During the other contenders' turns, cached copies expire and
 * objects are evicted from memory, and waking them would determine the p99.
 */
const LEAD_IN_TURNS = 2;
/** Time for a contender to finish storing after its last response. */
const SETTLE_MS = 200;
const CONNECTIONS = { connectionsMin: 32, connectionsMax: 256 };

export async function measureStalls(
  bed: Testbed,
  { config, plain }: PageSite,
  plan: Plan,
): Promise<LatencyRow[]> {
  const { rounds, roundMs, warmUpMs, seed = 0 } = plan;
  const one = await bed.edge({ config });
  const usual = await bed.edge({ config, processes: 'as the product chooses' });
  const contenders = [
    ['Worker with a Map and one object', plain.urlOf('keeping'), plain.urlOf('storing')] as const,
    ['Roundel, one process', `${one.url}/cache`, `${one.url}/cache`] as const,
    ['Roundel, default processes', `${usual.url}/cache`, `${usual.url}/cache`] as const,
  ].map(([name, hitsUrl, missesUrl]) => ({
    name,
    hits: pageAt(hitsUrl, 1_024),
    misses: { ...pageAt(missesUrl, 50_000), isAlwaysNew: true },
    alone: [] as OpenResult[],
    beside: [] as OpenResult[],
  }));
  for (const { name, hits, misses } of contenders) {
    bed.progress(`warming up: ${STALLS.name}, ${name}`);
    for (const requestSpec of [misses, hits])
      await bed.load({ ...requestSpec, connections: 32, ms: 3 * warmUpMs });
  }
  for (let round = 0; round < rounds; round++) {
    bed.progress(`${STALLS.name}, round ${round + 1} of ${rounds}`);
    const turn = {
      ...CONNECTIONS,
      ms: TURNS * roundMs,
      leadInMs: LEAD_IN_TURNS * roundMs,
      seed: seed + round,
    };
    for (const { hits, misses, alone, beside } of inTurn(contenders, round)) {
      const options = { ...hits, ...turn, perSecond: HITS_PER_SECOND };
      const storing = { ...misses, ...turn, seed: turn.seed + rounds, perSecond: MISSES_PER_SECOND };
      alone.push(await bed.load(options));
      beside.push(await bed.load({ ...options, beside: storing }));
      await pause(SETTLE_MS);
    }
  }
  const named = { workload: STALLS.name, rate: HITS_PER_SECOND };
  return contenders.flatMap(({ name, alone, beside }) => [
    { ...named, contender: name, ...latencyOf(alone, alone) },
    { ...named, contender: `${name}${BESIDE_MISSES}`, ...latencyOf(beside, alone) },
  ]);
}
