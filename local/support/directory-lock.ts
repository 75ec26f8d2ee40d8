// Takes an exclusive flock(2) on a file system directory, so that two servers cannot use the same state directory. The
// lock belongs to the descriptor, so child processes can share it, it holds across PID namespaces, and the kernel drops
// it when the last holder exits. Node has no call for it.
import { spawnSync } from 'node:child_process';
import { closeSync, constants, openSync } from 'node:fs';

export type LockResult =
  | { readonly type: 'locked'; readonly fd: number }
  | { readonly type: 'busy' }
  | { readonly type: 'unsupported'; readonly reason: string };

/** From <fcntl.h> of macOS and the BSDs. */
const O_EXLOCK = 0x20;

export function lockDirectory(path: string): LockResult {
  return /darwin|bsd/.test(process.platform) ? lockByOpen(path) : lockByCommand(path);
}

function lockByOpen(path: string): LockResult {
  try {
    return { type: 'locked', fd: openSync(path, constants.O_RDONLY | constants.O_NONBLOCK | O_EXLOCK) };
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    return code === 'EAGAIN' ? { type: 'busy' } : { type: 'unsupported', reason: message };
  }
}

/** flock(1), of util-linux or BusyBox, locks the descriptor that it inherits. */
function lockByCommand(path: string): LockResult {
  const fd = openSync(path, 'r');
  const { status, stderr, error } = spawnSync('flock', ['-n', '3'], {
    stdio: ['ignore', 'ignore', 'pipe', fd],
    env: { PATH: `/usr/bin:/bin:${process.env.PATH ?? '/usr/local/bin'}` },
    encoding: 'utf8',
  });
  if (status === 0) return { type: 'locked', fd };
  closeSync(fd);
  if (error) return { type: 'unsupported', reason: `cannot run flock: ${error.message}` };
  return stderr === '' ? { type: 'busy' } : { type: 'unsupported', reason: stderr.trim() };
}
