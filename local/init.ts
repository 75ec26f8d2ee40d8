// `roundel init`: begins a Worker of one's own around the edge, as docs/examples/own-worker has it.
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { Command } from 'commander';
import { callersFolder, repository } from './support/repository.ts';
import { sentenceOf } from './support/start-error.ts';

const EXAMPLE = join(repository, 'docs/examples/own-worker');
const NAME_MAX = 63;

function init(folder: string): string {
  const names = readdirSync(EXAMPLE);
  const taken = names.filter((name) => existsSync(join(folder, name)));
  if (taken.length > 0) {
    throw new Error(
      `Cannot begin in ${folder}: it has ${taken.join(', ')} already; name another folder: roundel init my-edge`,
    );
  }
  mkdirSync(folder, { recursive: true });
  for (const name of names) {
    const text = readFileSync(join(EXAMPLE, name), 'utf8');
    writeFileSync(join(folder, name), text.replace('name = "own-worker"', `name = "${workerName(folder)}"`), {
      flag: 'wx',
    });
  }
  return `${folder} has ${names.join(', ')}. Next, there:

  npm install --save-dev wrangler typescript @cloudflare/workers-types
  npx wrangler dev --var ROUNDEL_ADMIN_TOKEN:dev-token      # the edge, its control plane, and your own code
  npx tsc && npx wrangler deploy                            # to your account
`;
}

/** As the folder is called, in the characters that Cloudflare takes. */
function workerName(folder: string): string {
  const name = basename(folder)
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, '-');
  return name.slice(0, NAME_MAX).replaceAll(/^-|-$/g, '') || 'edge';
}

new Command('roundel init')
  .description('Begins a Worker of your own around the edge: its code, types and wrangler.toml.')
  .argument('[folder]', 'where; it is made if there is none', '.')
  .action((folder: string) => {
    try {
      process.stdout.write(init(resolve(callersFolder(), folder)));
    } catch (error) {
      console.error(`roundel: ${sentenceOf(error)}`);
      process.exitCode = 1;
    }
  })
  .parse();
