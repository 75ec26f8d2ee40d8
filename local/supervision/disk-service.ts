// A small HTTP service by which the Worker reads the free disk space of the state directory before it copies shards
// (durable-objects/directory/host-disk.ts), since workerd cannot measure it.
import { stat, statfs } from 'node:fs/promises';
import { type LoopbackService, serveOnLoopback } from '../support/http.ts';
import { sentenceOf } from '../support/start-error.ts';
import type { StateFolder } from '../workerd/state-folder.ts';

export interface MeasuredDisk {
  readonly freeBytes: number;
  readonly totalBytes: number;
}

export async function measureDisk(path: string): Promise<MeasuredDisk> {
  const { bavail, blocks, bsize } = await statfs(path);
  return { freeBytes: bavail * bsize, totalBytes: blocks * bsize };
}

/** Slices are deleted as the disk fills up, so their space counts as free, unless they have a volume of their own. */
export async function measureForShards(
  { path, slicesFolder }: Pick<StateFolder, 'path' | 'slicesFolder'>,
  sliceBytes: number,
): Promise<MeasuredDisk> {
  const [disk, state, slices] = await Promise.all([
    measureDisk(path),
    stat(path),
    stat(slicesFolder).catch(() => null),
  ]);
  return { ...disk, freeBytes: disk.freeBytes + (slices?.dev === state.dev ? sliceBytes : 0) };
}

export const serveDiskSpace = (measure: () => Promise<MeasuredDisk>): Promise<LoopbackService> =>
  serveOnLoopback((_, response) =>
    measure().then(
      (space) => response.end(JSON.stringify(space)),
      (error: unknown) => response.writeHead(500).end(sentenceOf(error)),
    ),
  );
