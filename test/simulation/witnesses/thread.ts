// Plays seeds in a thread of its own, so that a mutant can take the place of the code.
import { parentPort, workerData } from 'node:worker_threads';
import type { Mutant } from '../../../tools/simulate/mutants/mutant.ts';
import { plant } from '../../../tools/simulate/mutants/plant.ts';

const { mutant, seeds } = workerData as { mutant: Mutant | null; seeds: number };
if (mutant !== null) plant(mutant);
const { playSeeds } = await import('./play.ts');
parentPort?.postMessage(await playSeeds(seeds));
