// Checks every second whether the disk of the state directory is full, and reports it as an event; it also warns when
// space is low. It tries a write, since free space says nothing of quotas, inodes and blocks reserved for root.
import { randomBytes } from 'node:crypto';
import { open, statfs, unlink } from 'node:fs/promises';
import { constants } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { EventPoster } from './event-poster.ts';

const CHECK_INTERVAL_MS = 1_000;
const MIB = 1024 * 1024;
const PROBE_BYTES = 64 * 1024;
/** Far more than the probe, so that the state does not flap. */
const RECOVERED_BYTES = MIB;
const LOW_BYTES = 256 * MIB;

/** By number, since Node has no `code` for EDQUOT. */
export function isDiskFull(error: unknown): boolean {
  const { errno = 0 } = error as NodeJS.ErrnoException;
  return [constants.errno.ENOSPC, constants.errno.EDQUOT].includes(-errno);
}

/** Runs until the process exits. The first good check is posted too: it closes what an earlier run left open. */
export async function monitorDisk(
  path: string,
  events: Pick<EventPoster, 'post'>,
  notify: (line: string) => void,
  wait = (): Promise<void> => pause(CHECK_INTERVAL_MS, undefined, { ref: false }),
): Promise<never> {
  // Random, so that a file system cannot compress it away.
  const probe = randomBytes(PROBE_BYTES);
  let wasFull: boolean | null = null;
  let wasLow = false;
  for (; ; await wait()) {
    const space = await statfs(path).catch(() => null);
    if (space === null) continue;
    const freeBytes = space.bavail * space.bsize;
    const isFull: boolean =
      (wasFull === true && freeBytes < RECOVERED_BYTES) || !(await hasSpace(path, probe));
    const isLow: boolean = freeBytes < (wasLow ? 2 : 1) * LOW_BYTES;
    if (isFull && !wasFull) {
      notify(`no space left for the state directory ${path}; writes fail until some is freed`);
      events.post('disk-full', 'state', { path, freeBytes });
    } else if (isLow && !wasLow) {
      notify(`warning: only ${Math.floor(freeBytes / MIB)} MiB are free for the state directory ${path}`);
    }
    if (!isFull && wasFull !== false) events.post('disk-recovered', 'state', { path });
    wasFull = isFull;
    wasLow = isLow;
  }
}

async function hasSpace(directory: string, probe: Uint8Array): Promise<boolean> {
  const path = join(directory, 'disk-probe');
  try {
    const file = await open(path, 'w', 0o600);
    try {
      await unlink(path);
      await file.writeFile(probe);
    } finally {
      await file.close();
    }
    return true;
  } catch (error) {
    return !isDiskFull(error);
  }
}
