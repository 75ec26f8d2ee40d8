// Atomically writes a file that only its owner may read, as an export needs because it contains secrets. The file gets
// its name when it is complete and on disk, so an earlier file of that name outlives any failure.
import { randomBytes } from 'node:crypto';
import { rmSync } from 'node:fs';
import { open, realpath, rename, stat } from 'node:fs/promises';
import { dirname } from 'node:path';

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

export async function writePrivateFile(named: string, content: AsyncIterable<Uint8Array>): Promise<void> {
  const path = await realpath(named).catch(() => named);
  // The rename would replace a device or a pipe.
  if ((await stat(path).catch(() => null))?.isFile() === false) {
    throw Object.assign(new Error('it is not a regular file'), { syscall: 'rename' });
  }
  const partial = `${path}.${randomBytes(4).toString('hex')}.partial`;
  const interrupted = (signal: NodeJS.Signals): void => {
    rmSync(partial, { force: true });
    process.kill(process.pid, signal);
  };
  const file = await open(partial, 'wx', 0o600);
  for (const signal of SIGNALS) process.once(signal, interrupted);
  try {
    for await (const bytes of content) await file.appendFile(bytes);
    await file.sync();
    await file.close();
    await rename(partial, path);
    await syncFolder(dirname(path));
  } finally {
    for (const signal of SIGNALS) process.off(signal, interrupted);
    await file.close();
    rmSync(partial, { force: true });
  }
}

/** Makes the rename durable. Not every system can. */
async function syncFolder(path: string): Promise<void> {
  const folder = await open(path).catch(() => null);
  await folder?.sync().catch(() => {});
  await folder?.close();
}
