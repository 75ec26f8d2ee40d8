// `npm run check [-- FOLDER…]`: what to run before a commit.
import { readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { Argument, Command } from 'commander';
import { repository } from '../../../local/support/repository.ts';
import { checkParts } from './parts.ts';
import { runParts } from './run-parts.ts';

const END_TO_END_FOLDERS = readdirSync(join(repository, 'test/e2e'));

const program = new Command('npm run check --')
  .description('Runs `npm test`, every test on virtual time, and the real-time tests in the given folders.')
  .addArgument(
    new Argument('[folders...]', 'of test/e2e, or workerd or cluster').choices([
      ...END_TO_END_FOLDERS,
      'workerd',
      'cluster',
    ]),
  )
  // A shell completes a folder to `test/e2e/cache/`.
  .parse(
    process.argv.slice(2).map((word) => basename(word)),
    { from: 'user' },
  );

process.exitCode = (await runParts(checkParts(program.args), repository)).hasPassed ? 0 : 1;
