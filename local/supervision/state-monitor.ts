// Warns the operator, by a log line and an event, if the state directory is removed or replaced while the server runs.
// workerd goes on writing into its open files then, and the next start finds none of them.
import { openSync, readdirSync, statSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { StateFolder } from '../workerd/state-folder.ts';
import type { EventPoster } from './event-poster.ts';

const CHECK_INTERVAL_MS = 1_000;
const GONE = ['ENOENT', 'ENOTDIR', 'ESTALE'];

/** Runs until the process exits. The first good check is posted too: it closes what an earlier run left open. */
export async function monitorState(
  { path, objectsFolder }: Pick<StateFolder, 'path' | 'objectsFolder'>,
  events: Pick<EventPoster, 'post'>,
  log: (line: string) => void,
  wait = (): Promise<void> => pause(CHECK_INTERVAL_MS, undefined, { ref: false }),
): Promise<never> {
  const checks = [objectsFolder, ...subfoldersOf(objectsFolder)].map(identityCheckOf);
  for (let wasIntact: boolean | null = null; ; await wait()) {
    const isIntact = (await Promise.all(checks.map((check) => check()))).every(Boolean);
    if (isIntact === wasIntact) continue;
    if (!isIntact)
      log(`the state directory ${path} was removed or replaced; run \`roundel export FILE\` now`);
    events.post(isIntact ? 'state-present' : 'state-removed', 'state', { path });
    wasIntact = isIntact;
  }
}

function subfoldersOf(folder: string): string[] {
  const entries = orNull(() => readdirSync(folder, { withFileTypes: true })) ?? [];
  return entries.filter((entry) => entry.isDirectory()).map(({ name }) => join(folder, name));
}

/** Returns a check of whether the path still leads to the same folder. Other errors, such as EMFILE, prove no loss. */
function identityCheckOf(folder: string): () => Promise<boolean> {
  // While it is open, no new folder can get its inode number. Windows opens no folders.
  orNull(() => openSync(folder, 'r'));
  const first = orNull(() => statSync(folder, { bigint: true }));
  return () =>
    stat(folder, { bigint: true }).then(
      ({ dev, ino }) => first === null || (dev === first.dev && ino === first.ino),
      ({ code = '' }: NodeJS.ErrnoException) => !GONE.includes(code),
    );
}

function orNull<T>(attempt: () => T): T | null {
  try {
    return attempt();
  } catch {
    return null;
  }
}
