// HAProxy in front of all servers, with the `backend` section of docs/cluster.md, and visitors who use the site through it.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { repository } from '../../../../local/support/repository.ts';
import { ended, run } from '../../harness/child.ts';
import { onPath } from '../../harness/neighbours/neighbour.ts';
import { reservePort } from '../../harness/reserve-port.ts';
import { removeFolder, temporaryFolder } from '../../harness/temporary-folder.ts';
import { InputError } from '../../support/input-error.ts';
import { pause, until } from '../../support/until.ts';
import type { Server } from './servers.ts';
import { visit } from './site.ts';

const START_TIMEOUT_MS = 120_000;
const VISITORS = 2;

export interface Balancer {
  readonly url: string;
  /** HAProxy's reasons, each time that it has taken this server out of service. */
  downsOf(server: Server): string[];
  isUp(server: Server): boolean;
  stop(): Promise<void>;
}

export interface BalancerOptions {
  readonly program?: string | null;
  /** Keeps the guide's `backup` lines. By default they are left out, because they would hide a time without a ready server. */
  readonly failsOpen?: boolean;
}

function backendSection(servers: readonly Server[], failsOpen: boolean): string {
  const guide = readFileSync(join(repository, 'docs/cluster.md'), 'utf8');
  const section = /```haproxy\n([^`]+)```/.exec(guide)?.[1] ?? '';
  // The lines of the guide's first server are the template for all servers.
  const lines = [...section.matchAll(/^ +server one.*\n/gm)]
    .map(([line]) => line)
    .filter((line) => failsOpen || !line.includes('backup'))
    .flatMap((line) =>
      servers.map(({ port }) => line.replace('one', `${port}`).replace('10.0.0.1:8787', `127.0.0.1:${port}`)),
    );
  return section.replaceAll(/^ +server .*\n/gm, '') + lines.join('');
}

/** The servers must have been started. */
export async function startBalancer(
  servers: readonly Server[],
  {
    program = process.env.ROUNDEL_TEST_HAPROXY || onPath('haproxy'),
    failsOpen = false,
  }: BalancerOptions = {},
): Promise<Balancer> {
  if (!program)
    throw new InputError('haproxy is not on PATH: install it, or set ROUNDEL_TEST_HAPROXY to its path');
  const [folder, address] = [temporaryFolder('balancer'), `127.0.0.1:${await reservePort()}`];
  const lines = [
    ...['global', 'maxconn 200', 'nbthread 1'],
    ...['defaults', 'mode http', 'timeout connect 5s', 'timeout client 5m', 'timeout server 5m'],
    ...['frontend site', `bind ${address}`, 'monitor-uri /haproxy', 'default_backend roundel'],
  ];
  writeFileSync(join(folder, 'haproxy.cfg'), `${lines.join('\n')}\n${backendSection(servers, failsOpen)}`);
  const child = run(program, ['-db', '-f', 'haproxy.cfg'], {
    cwd: folder,
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  let log = '';
  child.stderr?.on('data', (data) => {
    log += data;
  });
  const url = `http://${address}`;
  const listens = async () => child.exitCode !== null || (await visit({ url }, '/haproxy')).status === 200;
  await until(listens, 'HAProxy to start', START_TIMEOUT_MS);
  if (child.exitCode !== null) throw new Error(`HAProxy did not start: ${log}`);
  const changesOf = ({ port }: Server) => [
    ...log.matchAll(new RegExp(`Server roundel/${port} is (UP|DOWN), reason: (.*)`, 'g')),
  ];
  return {
    url,
    downsOf: (server) => changesOf(server).flatMap(([, state, why = '']) => (state === 'DOWN' ? why : [])),
    isUp: (server) => changesOf(server).at(-1)?.[1] !== 'DOWN',
    stop: () => ended(child, 'SIGKILL').then(() => removeFolder(folder)),
  };
}

export interface Visits {
  readonly pages: number;
  /** The status and the start of the body of each. */
  readonly failures: readonly string[];
}

/** Requests cached and private pages until `stop`. Each visitor pauses between two, so a slow machine gets less load. */
export function startVisitors(balancer: Balancer, { pauseMs = 20, timeoutMs = 120_000 } = {}) {
  const failures: string[] = [];
  let pages = 0;
  let isOver = false;
  const visiting = Array.from({ length: VISITORS }, async () => {
    for (; !isOver; await pause(pauseMs)) {
      const path = pages++ % 2 === 0 ? '/account' : `/page/${pages % 7}`;
      const { status, body } = await visit(balancer, path, false, timeoutMs);
      if (status !== 200) failures.push(`${status} ${body.slice(0, 200)}`);
    }
  });
  return {
    async stop(): Promise<Visits> {
      isOver = true;
      await Promise.all(visiting);
      return { pages, failures };
    },
  };
}
