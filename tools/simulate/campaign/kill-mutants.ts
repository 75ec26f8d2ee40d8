// Mutation testing: runs every mutant until a check catches it. The profiles take turns, each from its first seed, up
// to a limit.

import type { Invariant } from '../engine/violation.ts';
import { MUTANTS } from '../mutants/all.ts';
import type { Mutant } from '../mutants/mutant.ts';
import { checkMutant } from '../mutants/plant.ts';
import { isSharded, type ProfileName } from '../run/profiles.ts';
import type { SeedsOptions } from './simulate-seeds.ts';
import { JobThread } from './worker-pool.ts';

/** `seeds` is the maximum per profile and mutant. */
export interface MutantsOptions extends SeedsOptions {
  /** Names of the mutants to run; empty = all. */
  readonly only: readonly string[];
}

export interface Kill {
  readonly mutant: string;
  /** null: no check caught it. */
  readonly caughtBy: {
    readonly invariant: Invariant;
    readonly sentence: string;
    readonly profile: ProfileName;
    readonly seed: number;
  } | null;
  /** How many seeds were run, including the one that caught it. */
  readonly seeds: number;
}

/** Seeds of one profile before the next one has its turn. */
const SEEDS_PER_TURN = 20;

/** Throws before anything runs if a mutant no longer fits the code. */
export async function killMutants(options: MutantsOptions): Promise<Kill[]> {
  const mutants = MUTANTS.filter((mutant) =>
    options.only.length === 0
      ? profilesFor(mutant, options.profiles).length > 0
      : options.only.includes(mutant.name),
  );
  for (const mutant of mutants) checkMutant(mutant);
  const kills: Kill[] = [];
  // All threads take from one iterator.
  const pending = mutants.entries();
  const work = async (): Promise<void> => {
    for (const [at, mutant] of pending) {
      const kill = await runUntilCaught(mutant, options);
      kills[at] = kill;
      options.progress(`${mutant.name}: ${describe(kill)}`);
    }
  };
  await Promise.all(Array.from({ length: Math.min(options.threads, mutants.length) }, work));
  return kills;
}

export function describe({ caughtBy, seeds }: Kill): string {
  return caughtBy === null ? `not caught in ${seeds} seeds` : `${caughtBy.invariant} after ${seeds} seeds`;
}

function profilesFor({ profile }: Mutant, chosen: readonly ProfileName[]): ProfileName[] {
  return chosen.filter((one) => (profile === undefined ? !isSharded(one) : one === profile));
}

async function runUntilCaught(
  mutant: Mutant,
  { profiles, seeds, firstSeed, operations }: MutantsOptions,
): Promise<Kill> {
  const thread = new JobThread(mutant);
  let ran = 0;
  try {
    for (let done = 0; done < seeds; done += SEEDS_PER_TURN) {
      for (const profile of profilesFor(mutant, profiles)) {
        const size = Math.min(SEEDS_PER_TURN, seeds - done);
        const job = { profile, firstSeed: firstSeed + done, seeds: size, operations, stopAtFirst: true };
        const result = await thread.run(job);
        ran += result.sums.seeds;
        const [violation] = result.violations;
        if (violation === undefined) continue;
        const { invariant, sentence, seed } = violation;
        return { mutant: mutant.name, caughtBy: { invariant, sentence, profile, seed }, seeds: ran };
      }
    }
    return { mutant: mutant.name, caughtBy: null, seeds: ran };
  } finally {
    await thread.close();
  }
}
