// `npm run bench`: all labs, in a clone of the repository.
import { runBench } from './command-line.ts';
import { LABS } from './labs.ts';

await runBench('bench', LABS, process.argv.slice(2));
