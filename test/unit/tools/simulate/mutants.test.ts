// The deliberate bugs of the simulator and of the slow tests must match the present code.

import { describe, expect, it } from 'vitest';
import { MUTANTS as SIMULATOR_MUTANTS } from '../../../../tools/simulate/mutants/all.ts';
import { editsOf } from '../../../../tools/simulate/mutants/mutant.ts';
import { checkMutant, mutate } from '../../../../tools/simulate/mutants/plant.ts';
import { CACHE_MUTANTS } from '../../../conformance/mutants/cache-mutants.ts';
import { SNAPSHOT_MUTANTS } from '../../../simulation/snapshots/mutants.ts';

const MUTANTS = [...SIMULATOR_MUTANTS, ...CACHE_MUTANTS, ...SNAPSHOT_MUTANTS];

describe('mutants', () => {
  it.each(MUTANTS.map((mutant) => ({ name: mutant.name, mutant })))(
    'change text that the code contains exactly once: $name',
    ({ mutant }) => {
      expect(() => checkMutant(mutant)).not.toThrow();
      for (const { find, replace } of editsOf(mutant)) expect(replace).not.toBe(find);
    },
  );

  it('all mutants have different names', () => {
    expect(new Set(MUTANTS.map(({ name }) => name)).size).toBe(MUTANTS.length);
  });

  it.each(['b', 'none'])('a mutant is refused if its text occurs twice or not at all: %s', (find) => {
    expect(() => mutate('a b b', { file: 'core/x.ts', find, replace: 'c' })).toThrow('instead of once');
    expect(mutate('a b b', { file: 'core/x.ts', find: 'a', replace: 'c' })).toBe('c b b');
  });
});
