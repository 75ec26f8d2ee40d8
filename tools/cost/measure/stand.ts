// The product with its meter on plain workerd, with its own state folder. Time passes only on request.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import { adoptConfig } from '../../../local/start/adopt-config.ts';
import { serveEdge } from '../../../local/workerd/serve-edge.ts';
import { openStateFolder } from '../../../local/workerd/state-folder.ts';
import type { Account, Answers, Run } from '../meter/protocol.ts';

export interface Stand {
  readonly stateDir: string;
  /** Lets time pass at an edge, with these requests. */
  run(run: Run, edge?: number): Promise<Answers>;
  /** What was counted since the last call. */
  take(): Promise<Account>;
  stop(): Promise<void>;
}

export const TOKEN = 'measuring';

export async function startStand(config: ConfigDocument, edges = 1): Promise<Stand> {
  const folder = mkdtempSync(join(tmpdir(), 'roundel-cost-'));
  const state = await openStateFolder(folder);
  const log: string[] = [];
  const edge = await serveEdge({
    state,
    host: '127.0.0.1',
    ports: Array.from({ length: edges }, () => 0),
    variables: { ROUNDEL_ADMIN_TOKEN: TOKEN },
    entry: 'tools/cost/meter/metered-worker.ts',
    compatibilityFlags: ['nodejs_als'],
    onLine: (line) => log.push(line),
  });
  const stop = async (): Promise<void> => {
    await edge.workerd.stop();
    state.release();
    rmSync(folder, { recursive: true, force: true });
  };
  const tell = async <T>(what: string, body: unknown, number: number): Promise<T> => {
    const url = `${edge.urls[number]}/__meter/${what}`;
    const response = await fetch(url, { method: 'POST', body: JSON.stringify(body) });
    if (response.ok) return (await response.json()) as T;
    throw new Error(`The meter failed: ${await response.text()}\n${log.slice(-10).join('\n')}`);
  };
  try {
    await adoptConfig(edge.control, JSON.stringify(config), 'the configuration to measure');
  } catch (error) {
    await stop();
    throw error;
  }
  return {
    stateDir: folder,
    run: (run, number = 0) => tell('run', run, number),
    take: () => tell('take', {}, 0),
    stop,
  };
}
