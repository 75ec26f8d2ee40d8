// Runs a scripted origin in its own process, so that it can be killed like a real one. While it is dead, a
// `DeadBackend` may hold its port.
import type { ChildProcess } from 'node:child_process';
import { type DeadBackend, startDeadBackend } from '../../../origin-mock/dead-backend.ts';
import type { LedgerEntry } from '../../../origin-mock/ledger.ts';
import type { ScriptInput } from '../../../origin-mock/script.ts';
import { ended, runNode } from './child.ts';

export interface OriginProcess {
  readonly name: string;
  readonly url: string;
  /** Replaces its scripts, and resolves when they apply. */
  script(...scripts: readonly ScriptInput[]): Promise<void>;
  /** The requests received since the last `reset` or start, 10,000 at most. */
  ledger(on: string): Promise<readonly LedgerEntry[]>;
  /** Clears scripts and ledger. */
  reset(): Promise<void>;
  /**
   * Kills the process with `kill -9`, and resolves when it is dead. A `DeadBackend` then refuses and records all
   * connections to the port.
   */
  kill(): Promise<DeadBackend>;
  /** Stops the `DeadBackend` and restarts the origin on the same port. Does nothing if the origin is alive. */
  revive(): Promise<void>;
  stop(): Promise<void>;
}

export async function startOriginProcess(name: string, seed: number): Promise<OriginProcess> {
  let { child, port } = await start(name, seed, 0);
  let refuser: DeadBackend | null = null;
  const url = `http://127.0.0.1:${port}`;
  const control = async (method: string, path: string, body?: string): Promise<Response> => {
    const response = await fetch(`${url}/__origin/${path}`, { method, ...(body ? { body } : {}) });
    if (!response.ok) throw new Error(`Cannot ${method} ${path} of origin ${name}: ${await response.text()}`);
    return response;
  };
  return {
    name,
    url,
    script: async (...scripts) => void (await control('PUT', 'scripts', JSON.stringify(scripts))),
    ledger: async (on) =>
      (await control('GET', `ledger?on=${encodeURIComponent(on)}`)).json() as Promise<LedgerEntry[]>,
    async reset() {
      await control('DELETE', 'scripts');
      await control('DELETE', 'ledger');
    },
    async kill() {
      await ended(child, 'SIGKILL');
      refuser = await startDeadBackend(port);
      return refuser;
    },
    async revive() {
      if (!refuser) return;
      await refuser.stop();
      refuser = null;
      ({ child, port } = await start(name, seed, port));
    },
    async stop() {
      await refuser?.stop();
      await ended(child, 'SIGKILL');
    },
  };
}

async function start(
  name: string,
  seed: number,
  port: number,
): Promise<{ child: ChildProcess; port: number }> {
  const args = ['origin-mock/server.ts', '--port', String(port), '--name', name, '--seed', String(seed)];
  const child = runNode(args, { stdio: ['ignore', 'ignore', 'pipe', 'ipc'] });
  let stderr = '';
  child.stderr?.on('data', (data) => {
    stderr += data;
  });
  const bound = await new Promise<number>((resolve, reject) => {
    child.once('message', (message: { port: number }) => resolve(message.port));
    child.once('exit', () => reject(new Error(`Cannot start origin ${name}: ${stderr.trim()}`)));
  });
  return { child, port: bound };
}
