// A temporary state directory with a copy of the stored configuration and no shards. A server on a full disk runs on one,
// and a successor tries its release on one. The Worker refuses every change there, since it would be lost.
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { START_BYTES, tryWriting } from '../support/measure-disk.ts';
import { StartError, sentenceOf } from '../support/start-error.ts';
import { RECORD_FILES } from './object-files.ts';
import type { StateFolder } from './state-folder.ts';
import { hasReplicas } from './stored-objects.ts';

export interface StateCopy {
  readonly state: StateFolder;
  /** For its Worker. */
  readonly variables: Readonly<Record<string, string>>;
  remove(): void;
}

const COPY_TRIES = 20;

/** Throws a StartError. The copy shares the lock and the PID file of `state`. */
export async function copyState(state: StateFolder, moreFiles: readonly string[] = []): Promise<StateCopy> {
  const errors: string[] = [];
  // The folder for temporary files is often on the disk that is full.
  for (const parent of ['/dev/shm', tmpdir(), state.path]) {
    try {
      const error = await tryWriting(parent, START_BYTES);
      if (error) throw error;
      return copyInto(mkdtempSync(join(parent, 'roundel-')), state, [...RECORD_FILES, ...moreFiles]);
    } catch (error) {
      errors.push(`${parent}: ${sentenceOf(error)}`);
    }
  }
  throw new StartError(`Cannot make a temporary copy of the stored configuration: ${errors.join('; ')}`);
}

function copyInto(path: string, state: StateFolder, files: readonly string[]): StateCopy {
  const remove = () => rmSync(path, { recursive: true, force: true });
  const folders = { objectsFolder: join(path, 'objects'), slicesFolder: join(path, 'slices') };
  try {
    for (const folder of Object.values(folders)) mkdirSync(folder);
    for (const file of files)
      copyDatabase(join(state.objectsFolder, file), join(folders.objectsFolder, file));
  } catch (error) {
    remove();
    throw error;
  }
  process.once('exit', remove);
  return {
    state: { ...state, ...folders, path, configFile: join(path, 'workerd.capnp') },
    variables: {
      ROUNDEL_STATE_COPY: 'yes',
      ...(hasReplicas(state.objectsFolder) && { ROUNDEL_HAS_MEMBERS: 'yes' }),
    },
    remove,
  };
}

/** A running server may write meanwhile. Files that did not change are as after a crash, from which SQLite recovers. */
function copyDatabase(from: string, to: string): void {
  const ends = ['', '-wal'];
  const stamps = () =>
    ends
      .map((end) => statSync(from + end, { throwIfNoEntry: false }))
      .map((one) => `${one?.size} ${one?.mtimeMs}`)
      .join();
  mkdirSync(dirname(to), { recursive: true });
  for (let tries = 0, before = ''; tries < COPY_TRIES && before !== stamps(); tries++) {
    before = stamps();
    for (const end of ends) {
      rmSync(to + end, { force: true });
      try {
        copyFileSync(from + end, to + end);
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
      }
    }
  }
}
