// Finds a part of the state directory that the server may not write, as after a run as root or on a read-only mount.
import { access, constants, readdir } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { StateFolder } from '../workerd/state-folder.ts';
import { uniqueKeyOf } from '../workerd/stored-objects.ts';

const REASONS: Readonly<Record<string, string>> = {
  EACCES: 'permission denied',
  EPERM: 'permission denied',
  EROFS: 'read-only file system',
};

/** Resolves with the first such path and the reason, or with null. */
export async function findUnwritable({
  path,
  objectsFolder,
  slicesFolder,
}: Pick<StateFolder, 'path' | 'objectsFolder' | 'slicesFolder'>): Promise<{
  readonly path: string;
  readonly reason: string;
} | null> {
  const within = async (folder: string) =>
    (await readdir(folder).catch(() => [])).map((name) => join(folder, name));
  const classes = (await within(objectsFolder)).filter((folder) =>
    basename(folder).startsWith(uniqueKeyOf('')),
  );
  const files = (await Promise.all(classes.map(within))).flat();
  for (const one of [path, objectsFolder, slicesFolder, ...classes, ...files]) {
    const reason = await access(one, constants.R_OK | constants.W_OK).catch(({ code }) => REASONS[code]);
    if (reason) return { path: one, reason };
  }
  return null;
}
