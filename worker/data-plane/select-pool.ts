// Selects the pool for a request, and records the choice for events, counters and explanations.

import type { RuntimePool } from '../isolate/runtime-pool.ts';
import { planOf } from './attempts/plan-attempts.ts';
import { tellAffinityOff, tellFallBack } from './attempts/pool-events.ts';
import { notRepeatable } from './attempts/repetition.ts';
import { choosePool } from './pools/choose-pool.ts';
import type { Visit } from './request/visit.ts';

export async function selectPool(visit: Visit): Promise<RuntimePool> {
  const { edge, route, tally } = visit;
  const choice = await choosePool(edge, visit, route, edge.now());
  const { pool, path, first, affinity } = choice;
  tally.record?.poolChosen(pool.name, path, planOf(pool, notRepeatable(visit, pool), edge.now()));
  tally.pool = pool.name;
  visit.affinity = affinity;
  if (pool !== first) tellFallBack(visit, choice);
  if (pool.config.affinity.type === 'cookie' && edge.affinitySigner === null) tellAffinityOff(visit, pool);
  return pool;
}
