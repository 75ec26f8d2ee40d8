// A file that sets space aside for emptying a cache shard on a full disk. The deleted files of a shard that has visitors
// stay open, and keep their space, until its reset is recorded. That record takes space itself.
import { randomBytes } from 'node:crypto';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { START_BYTES, sizeOf } from '../support/measure-disk.ts';

/** A restart can follow the reset at once. */
const BALLAST_BYTES = 2 * START_BYTES;

const fileIn = (stateFolder: string): string => join(stateFolder, 'ballast');

/** Its bytes are random, since a file system may compress them. */
export async function keepBallast(stateFolder: string, spareBytes: number): Promise<void> {
  if (spareBytes > BALLAST_BYTES && sizeOf(fileIn(stateFolder)) === 0)
    await writeFile(fileIn(stateFolder), randomBytes(BALLAST_BYTES), { mode: 0o600 }).catch(() => {});
}

export const dropBallast = (stateFolder: string): Promise<void> => rm(fileIn(stateFolder), { force: true });
