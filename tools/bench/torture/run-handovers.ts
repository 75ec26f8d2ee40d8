// The torture lab's scenario `handovers`: while clients read and write, `roundel restart` runs again and again, and the
// old or the new supervisor is killed at a random moment of each. The other one must go on, unless the old one is the
// process that a service manager started, or the new one had taken over. Then the lab starts the product, as that would.
import { seededRandom } from '../../../core/random.ts';
import { isRunning } from '../../../local/workerd/process-table.ts';
import { startEdgeProcess } from '../harness/edge-process.ts';
import type { LabOptions } from '../harness/lab.ts';
import { childrenRunning } from '../harness/process-usage.ts';
import { removeFolder, temporaryFolder } from '../harness/temporary-folder.ts';
import { type NumberRow, row } from '../report/number-row.ts';
import { pause, until } from '../support/until.ts';
import { checkLinearizability, missing } from './final-checks.ts';
import { runClient } from './kv-client.ts';
import { RecordedHistory } from './recorded-history.ts';

const TIMEOUT_MS = 120_000;

export async function runHandovers({ seed, progress }: LabOptions, kills: number): Promise<NumberRow[]> {
  const random = seededRandom(seed);
  const stateDir = temporaryFolder('torture');
  const history = new RecordedHistory();
  const acknowledged = new Map<string, string>();
  const start = () => startEdgeProcess({ stateDir, processes: random.next() < 0.5 ? 1 : 3 });
  let edge = await start();
  let [isOver, survived, stuck] = [false, 0, 0];
  try {
    const parts = {
      history,
      acknowledged,
      random: () => random.next(),
      target: () => edge.api,
      isOver: () => isOver,
    };
    const clients = ['a', 'b', 'c'].map((name) =>
      runClient(name, { ...parts, pause: () => pause(20), throttle: () => pause(20) }),
    );
    for (let n = 0; n < kills; n++) {
      const successors = () => childrenRunning(edge.pid, 'start.ts');
      // Otherwise the old supervisor would always be the first process.
      if (n % 4 === 1) await edge.restart();
      await until(() => successors().length <= 1, 'the old supervisor to exit', TIMEOUT_MS);
      const [old = edge.pid] = successors();
      let isDone = false;
      void edge
        .restart()
        .catch(() => {})
        .finally(() => {
          isDone = true;
        });
      const findNext = () => successors().find((pid) => pid !== old);
      // The handover follows the successor's trial start, so count from there.
      const hasWorkerd = () => childrenRunning(findNext() ?? 0, 'workerd\0serve').length > 0;
      await until(() => isDone || hasWorkerd(), 'the trial start', TIMEOUT_MS);
      await until(() => isDone || !hasWorkerd(), 'the end of the trial start', TIMEOUT_MS);
      await pause(1_500 * random.next() ** 2);
      const victim = n % 2 === 0 ? findNext() : old;
      if (victim !== undefined && isRunning(victim)) process.kill(victim, 'SIGKILL');
      await until(() => isDone, 'the end of the restart', TIMEOUT_MS);
      const before = acknowledged.size;
      // Writes that were under way may still be acknowledged.
      const goesOn = () => acknowledged.size > before + 10;
      await until(() => goesOn() || !isRunning(edge.pid), 'writes', TIMEOUT_MS).catch(() => stuck++);
      if (isRunning(edge.pid)) survived++;
      else edge = await start();
      if (n % 10 === 9) progress(`torture: killed ${n + 1} of ${kills} times in a handover`);
    }
    isOver = true;
    await Promise.all(clients);
    const verdict = await checkLinearizability(history, stateDir);
    return [
      row('times that a supervisor was killed', kills, 'count'),
      row('of them with the other one serving on', survived, 'count', '≥', 1),
      row('of them with the server neither serving nor exiting', stuck, 'count', '≤', 0),
      row('acknowledged writes to keys of their own', acknowledged.size, 'count'),
      row('of them lost', (await missing(edge.api, acknowledged)).length, 'count', '≤', 0),
      row('histories that are not linearizable', verdict === 'linearizable' ? 0 : 1, 'count', '≤', 0),
    ];
  } finally {
    isOver = true;
    await edge.stop();
    removeFolder(stateDir);
  }
}
