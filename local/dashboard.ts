// `roundel dashboard`: serves the dashboard of any edge on a loopback port, until the process is stopped.
import http from 'node:http';
import https from 'node:https';
import { Command, InvalidArgumentError } from 'commander';
import { DASHBOARD_SERVER_FIELD } from '../core/http/url/dashboard-origin.ts';
import { run } from './admin/run.ts';
import { type ConnectionFlags, findControl, refusalAt, toFailure } from './admin/support/connection.ts';
import { Failure } from './admin/support/failure.ts';
import { dashboardUrl, serveDashboard } from './dashboard/dashboard-server.ts';
import { ROUNDEL } from './support/repository.ts';
import { sentenceOf } from './support/start-error.ts';

interface DashboardFlags extends Omit<ConnectionFlags, 'token'> {
  readonly port: number;
}

function portNumber(text: string): number {
  if (/^\d{1,5}$/.test(text) && Number(text) <= 65_535) return Number(text);
  throw new InvalidArgumentError('It must be 0–65535.');
}

async function runDashboard({ port, ...flags }: DashboardFlags): Promise<void> {
  const control = await findControl(flags, process.env);
  const headers = await refusalAt(control, { [DASHBOARD_SERVER_FIELD]: '?1' }).catch((error: unknown) => {
    throw toFailure(error, { control });
  });
  if (!headers.has(DASHBOARD_SERVER_FIELD)) {
    throw new Failure(
      'failed',
      `Cannot serve the dashboard of ${control}: its response lacks the header ${DASHBOARD_SERVER_FIELD}, which a proxy must pass on`,
    );
  }
  const { origin, pathname: prefix, protocol } = new URL(control);
  const target = { origin, prefix, request: protocol === 'https:' ? https.request : http.request };
  const server = await serveDashboard(port, () => target).catch((error: unknown) => {
    throw new Failure('failed', `Cannot open port ${port}: ${sentenceOf(error)}; choose another --port`);
  });
  console.log(
    `\n  dashboard      ${dashboardUrl(server.port, prefix)}\n  admin API      ${control}/v1\n\n  Sign in there with a token. Ctrl-C stops this command.\n`,
  );
}

const program = new Command(`${ROUNDEL} dashboard`)
  .description(
    'Serves the dashboard of an edge on a loopback port, until Ctrl-C. You sign in in the browser.',
  )
  .option('--url <url>', 'URL of the edge (default: ROUNDEL_URL, else the local edge)')
  .option('--state <folder>', 'state directory of the local edge (default: .roundel/state)')
  .option('--port <n>', 'port to listen on, 0 = any free port', portNumber, 0)
  .exitOverride()
  .action(runDashboard);
process.exitCode = await run(program, process.argv.slice(2));
