// Checks before workerd starts that the ports are free and the file descriptor limit is high enough, so that the user
// gets a clear message instead of a crash.

import { spawnSync } from 'node:child_process';
import { createServer } from 'node:net';
import { connectionsMaxOf } from '../../../core/support/overload/connection-budget.ts';
import { sleep } from '../../../runtime/waiting.ts';
import { StartError } from '../../support/start-error.ts';

export interface WantedPort {
  readonly host: string;
  /** 0 is always free. */
  readonly port: number;
  /** For the message: "the edge", "mock origin a". */
  readonly what: string;
  /** The flag that chooses another one. */
  readonly flag: string;
}

/** A run that was killed a moment ago may still be releasing its ports. */
const PORT_TIMEOUT_MS = 1_000;
const POLL_MS = 50;

/** Throws a StartError for the first port that cannot be had. */
export async function checkPorts(wanted: readonly WantedPort[]): Promise<void> {
  const fixed = wanted.filter(({ port }) => port !== 0);
  for (const [i, { port, what, flag }] of fixed.entries()) {
    const other = fixed.slice(0, i).find((earlier) => earlier.port === port);
    if (other)
      throw new StartError(
        `Cannot use port ${port} for ${what}: ${other.what} has it; choose another with ${flag}`,
      );
  }
  for (const { host, port, what, flag } of fixed) {
    const deadlineAt = Date.now() + PORT_TIMEOUT_MS;
    let problem = await problemOf(host, port);
    while (problem?.isTransient && Date.now() < deadlineAt) {
      await sleep(POLL_MS);
      problem = await problemOf(host, port);
    }
    if (problem) {
      const choice = problem.isOfHost ? '--host' : flag;
      throw new StartError(`Cannot start ${what}: ${problem.text}; choose another with ${choice}`);
    }
  }
}

interface Problem {
  readonly text: string;
  readonly isOfHost: boolean;
  /** Retrying a moment later may help. */
  readonly isTransient: boolean;
}

function problemOf(host: string, port: number): Promise<Problem | null> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', (error: NodeJS.ErrnoException) => {
      const ofPort = { isOfHost: false, isTransient: error.code === 'EADDRINUSE' };
      if (error.code === 'EADDRINUSE') resolve({ text: `port ${port} on ${host} is in use`, ...ofPort });
      else if (error.code === 'EACCES')
        resolve({ text: `port ${port} on ${host} is not allowed`, ...ofPort });
      else {
        const text = `this machine has no address ${host} to listen on (${error.code ?? error.message})`;
        resolve({ text, isOfHost: true, isTransient: false });
      }
    });
    server.listen({ host, port, exclusive: true }, () => server.close(() => resolve(null)));
  });
}

const RECOMMENDED_MIN = 8_192;

/**
 * workerd exits when accept() runs out of descriptors. Node has raised the soft limit to the hard one by now, and a child
 * shows what workerd will inherit.
 */
export function checkDescriptorLimit(notify: (line: string) => void): void {
  const { stdout } = spawnSync('/bin/sh', ['-c', 'ulimit -n'], { encoding: 'utf8' });
  // NaN for "unlimited".
  const limit = Number.parseInt(stdout, 10);
  if (limit < RECOMMENDED_MIN) {
    notify(
      `warning: the limit on open file descriptors is ${limit}, which is enough for ${connectionsMaxOf(limit)} ` +
        `connections to a process, and a burst can crash it; raise it to at least ${RECOMMENDED_MIN} (ulimit -n, or LimitNOFILE in systemd)`,
    );
  }
}
