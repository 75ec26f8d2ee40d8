// `npm run dev`: wrangler dev with reload. Arguments are handed on: `npm run dev -- --port 9000`.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { DEV_STATE, DEV_TOKEN } from './admin/support/dev-server.ts';
import { repository } from './support/repository.ts';
import { runWrangler } from './wrangler/run-wrangler.ts';

const given = process.argv.slice(2);
const args = ['dev', ...given];
const defaults = {
  '--ip': '127.0.0.1',
  '--port': '8787',
  '--persist-to': DEV_STATE,
  // Otherwise responses are cached under the host of the first route, where a purge of a local URL misses them.
  '--infer-origin-from-routes': 'false',
};
for (const [flag, value] of Object.entries(defaults)) {
  // wrangler refuses a flag that comes twice.
  if (!given.some((arg) => arg === flag || arg.startsWith(`${flag}=`))) args.push(flag, value);
}
// Secrets of one's own belong into .dev.vars, which git ignores.
if (!existsSync(join(repository, '.dev.vars'))) {
  const token = process.env.ROUNDEL_ADMIN_TOKEN || DEV_TOKEN;
  args.push('--var', `ROUNDEL_ADMIN_TOKEN:${token}`);
  console.error(
    `roundel: the admin token is ${process.env.ROUNDEL_ADMIN_TOKEN ? '$ROUNDEL_ADMIN_TOKEN' : `"${token}"`}`,
  );
}

console.error(
  'roundel: this edge starts without routes. Apply a configuration, such as the one in the README, with\n' +
    '  npm run roundel -- config put FILE\n' +
    'For the dashboard, run `npm run roundel -- dashboard`.\n' +
    'For a demo with mock servers, run `npm start` instead.',
);

// It runs on this machine alone: no metrics, no check for a newer version, no request for a sample of request.cf.
const quiet = {
  WRANGLER_SEND_METRICS: 'false',
  WRANGLER_HIDE_BANNER: 'true',
  CLOUDFLARE_CF_FETCH_ENABLED: 'false',
};
runWrangler(args, repository, quiet);
