// Proves that the conformance cases can fail: each deliberate bug in the cache's decisions makes some of them fail.
// @module-tag slow
import { Worker } from 'node:worker_threads';
import { beforeAll, describe, expect, it } from 'vitest';
import { checkMutant } from '../../../tools/simulate/mutants/plant.ts';
import { DEVIATIONS } from '../deviations.ts';
import { CACHE_MUTANTS } from './cache-mutants.ts';

interface Noticed {
  /** Ids of the cases that fail without any mutant. */
  readonly untouched: readonly string[];
  /** Ids of the cases that fail, for each mutant. */
  readonly caught: readonly (readonly string[])[];
}

let noticed: Noticed = { untouched: [], caught: [] };

beforeAll(async () => {
  for (const mutant of CACHE_MUTANTS) checkMutant(mutant);
  const thread = new Worker(new URL('./mutant-thread.ts', import.meta.url), {
    workerData: { mutants: CACHE_MUTANTS },
  });
  noticed = await new Promise((resolve, reject) => {
    thread.once('message', resolve);
    thread.once('error', reject);
  });
  await thread.terminate();
  // It only computes, so a slow machine takes longer. The limit is against a run that hangs.
}, 3_600_000);

describe('the conformance cases', () => {
  it('pass without a deliberate bug, except for the known deviations', () => {
    expect(noticed.untouched).toEqual(Object.keys(DEVIATIONS));
  });

  it.each(CACHE_MUTANTS.map(({ name }, i) => [name, i] as const))(
    'detect this deliberate bug: %s',
    (_name, i) => {
      const untouched = new Set(noticed.untouched);
      expect(noticed.caught[i]?.filter((id) => !untouched.has(id))).not.toEqual([]);
    },
  );
});
