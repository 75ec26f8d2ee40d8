// Runs seeds in a separate thread, so that a mutant can replace the code.
import { parentPort, workerData } from 'node:worker_threads';
import type { Mutant } from '../../../tools/simulate/mutants/mutant.ts';
import { plant } from '../../../tools/simulate/mutants/plant.ts';

const { mutant, seeds } = workerData as { mutant: Mutant | null; seeds: number };
if (mutant !== null) plant(mutant);
const { playSeeds } = await import('./play.ts');
parentPort?.postMessage(await playSeeds(seeds));
