// Measures a file system and its files, and tries whether a folder can be written.
import { randomBytes } from 'node:crypto';
import { statSync } from 'node:fs';
import { open, stat, statfs, unlink } from 'node:fs/promises';
import { constants } from 'node:os';
import { join } from 'node:path';

export interface MeasuredDisk {
  readonly freeBytes: number;
  /** 0 if the file system reports no sizes. */
  readonly totalBytes: number;
}

/** What the databases need to open. */
export const START_BYTES = 1024 * 1024;

export async function measureDisk(path: string): Promise<MeasuredDisk> {
  const { bavail, blocks, bsize } = await statfs(path);
  return { freeBytes: bavail * bsize, totalBytes: blocks * bsize };
}

/** 0 for a missing file. */
export const sizeOf = (file: string): number => statSync(file, { throwIfNoEntry: false })?.size ?? 0;

export const isSameDisk = (one: string, other: string): Promise<boolean> =>
  Promise.all([stat(one), stat(other)]).then(
    ([a, b]) => a.dev === b.dev,
    () => false,
  );

/** By number, since Node has no `code` for EDQUOT. */
export function isDiskFull(error: unknown): boolean {
  const errno = (error as NodeJS.ErrnoException | null)?.errno ?? 0;
  return [constants.errno.ENOSPC, constants.errno.EDQUOT].includes(-errno);
}

/** A dozen databases, each with its log and index. */
const START_FILES = 36;

/** Whether the folder's disk lacks the space or the inodes for that many starts. */
export async function lacksRoomToStart(folder: string, starts = 1): Promise<boolean> {
  const { files = 0, ffree = 0 } = (await statfs(folder).catch(() => null)) ?? {};
  return (
    (files > 0 && ffree < starts * START_FILES) || isDiskFull(await tryWriting(folder, starts * START_BYTES))
  );
}

/** Resolves with the error, or null. Free space alone says nothing of quotas, inodes and blocks reserved for root. */
export async function tryWriting(folder: string, bytes: number): Promise<unknown> {
  const path = join(folder, `disk-probe.${randomBytes(4).toString('hex')}`);
  try {
    const file = await open(path, 'wx', 0o600);
    try {
      await unlink(path);
      // Random, so that a file system cannot compress it away.
      await file.writeFile(randomBytes(bytes));
    } finally {
      await file.close();
    }
    return null;
  } catch (error) {
    return error;
  }
}
