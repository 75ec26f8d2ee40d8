// A thread that runs seeds, with the code as it is or with one deliberate bug (a mutant). The bug must be planted
// before the first module of the code is loaded, so that is imported late.
import { parentPort, workerData } from 'node:worker_threads';
import type { Mutant } from '../mutants/mutant.ts';
import { plant } from '../mutants/plant.ts';
import type { SeedJob } from './job.ts';

const { mutant } = workerData as { readonly mutant: Mutant | null };
if (mutant !== null) plant(mutant);
const { runJob } = await import('./run-job.ts');

parentPort?.on('message', async (job: SeedJob) => parentPort?.postMessage(await runJob(job)));
