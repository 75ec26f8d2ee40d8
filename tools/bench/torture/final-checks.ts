// What both scenarios of the torture lab check once their clients are quiet: the watch, the keys written once, the history.
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { repository } from '../../../local/support/repository.ts';
import type { ApiClient } from '../../../worker/api/client.ts';
import { NamespaceMirror } from '../harness/namespace-mirror.ts';
import { pause } from '../support/until.ts';
import { get } from './kv-client.ts';
import type { RecordedHistory } from './recorded-history.ts';

const WATCH_CATCH_UP_MS = 10_000;
const WATCH_POLL_MS = 100;

/** Counts the entries that the mirror still has wrong after the time in which it must catch up. */
export async function wronglyMirrored(
  { etags }: NamespaceMirror,
  namespace: string,
  at: ApiClient,
): Promise<number> {
  const now = new NamespaceMirror({ namespace, target: () => at });
  await now.list();
  for (let waitedMs = 0; ; waitedMs += WATCH_POLL_MS) {
    const keys = new Set([...etags.keys(), ...now.etags.keys()]);
    const wrong = [...keys].filter((key) => etags.get(key) !== now.etags.get(key)).length;
    if (wrong === 0 || waitedMs >= WATCH_CATCH_UP_MS) return wrong;
    await pause(WATCH_POLL_MS);
  }
}

export async function missing(at: ApiClient, acknowledged: ReadonlyMap<string, string>): Promise<string[]> {
  const lost: string[] = [];
  for (const [key, value] of acknowledged) {
    const { outcome, value: found } = await get(at, key);
    if (outcome !== 'ok' || found !== value) lost.push(key);
  }
  return lost;
}

/** Runs the checker as a command, because it must not share code with the product. */
export function checkLinearizability(history: RecordedHistory, folder: string): Promise<string> {
  const file = join(folder, 'history.txt');
  writeFileSync(file, history.text());
  const args = ['tools/linearize/main.ts', '--json', file];
  return new Promise((resolve, reject) => {
    execFile(process.execPath, args, { cwd: repository, maxBuffer: 2 ** 26 }, (error, stdout) => {
      try {
        const { results } = JSON.parse(stdout) as { results: readonly { verdict: string }[] };
        resolve(results[0]?.verdict ?? 'unknown');
      } catch {
        reject(error ?? new Error(`Cannot read the result: ${stdout.slice(0, 200)}`));
      }
    });
  });
}
