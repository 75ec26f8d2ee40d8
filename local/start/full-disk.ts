// The start of a server whose disk is full. It proxies from a temporary copy of its configuration, gives up its cache, and
// restarts on its state directory as soon as that can be written.
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { FullDiskAlert } from '../disk/full-disk-alert.ts';
import { isSameDisk, lacksRoomToStart } from '../support/measure-disk.ts';
import { BACKUP_DRIVER_FILE } from '../workerd/object-files.ts';
import { copyState, type StateCopy } from '../workerd/state-copy.ts';
import type { StateFolder } from '../workerd/state-folder.ts';
import type { FirstProcess } from './restart/first-process.ts';
import type { Supervised } from './run-edge.ts';
import { notify, type StartContext } from './start-context.ts';

const CHECK_INTERVAL_MS = 1_000;
const RETRY_MS = 30_000;

/** Null if the state directory has the space for a start, if need be that of its slices. */
export async function copyIfFull(state: StateFolder): Promise<StateCopy | null> {
  const { path, slicesFolder } = state;
  const isFull = () => lacksRoomToStart(path);
  if (!(await isFull())) return null;
  for (const name of (await isSameDisk(path, slicesFolder)) ? readdirSync(slicesFolder) : []) {
    rmSync(join(slicesFolder, name), { recursive: true, force: true });
    if (!(await isFull())) return null;
  }
  notify(
    `no space left for the state directory ${path}; proxying without cache, keys and changes until some is freed`,
  );
  // The status needs the backup schedule, but a start can do without it.
  return copyState(state, [BACKUP_DRIVER_FILE]).catch(() => copyState(state));
}

/** Never rejects. */
export async function restartWhenFree(
  { path }: StateFolder,
  { services, events }: Supervised,
  firstProcess: FirstProcess,
  { lifecycle }: StartContext,
): Promise<void> {
  const alert = new FullDiskAlert(path, events);
  if (!(await alert.resume())) await alert.begin(0);
  while (!lifecycle.isOver) {
    await services.diskKeeper.dropCache();
    const hasSpace = !(await lacksRoomToStart(path, 2));
    // The successor ends the alert, so it must find the record.
    if (hasSpace) await alert.begin(0);
    const problem = hasSpace ? await firstProcess.restart({}) : undefined;
    if (problem === null) return;
    if (problem) notify(`cannot return to the state directory: ${problem}`);
    const isBroken = problem && !(await lacksRoomToStart(path, 2));
    await pause(isBroken ? RETRY_MS : CHECK_INTERVAL_MS, undefined, { ref: false });
  }
}
