// Opens the state directory of a self-hosted server: the Durable Objects' storage, the admin token, and a PID file that
// names the processes using it. It is locked, since two workerds on one storage would destroy it.
import { randomBytes } from 'node:crypto';
import {
  chmodSync,
  closeSync,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { decodeText } from '../../core/support/bytes/decode-text.ts';
import { sleep } from '../../runtime/waiting.ts';
import { type LockResult, lockDirectory } from '../support/directory-lock.ts';
import { overwriteFile, unlessFull } from '../support/overwrite-file.ts';
import { StartError, sentenceOf } from '../support/start-error.ts';
import { commandOf, isRunning } from './process-table.ts';
import { checkToken } from './worker-settings.ts';

export interface StateFolder {
  readonly path: string;
  readonly objectsFolder: string;
  readonly slicesFolder: string;
  readonly configFile: string;
  readonly tokenFile: string;
  /** Holds the lock; null after `release`, and where the system has no locks. */
  readonly lockFd: number | null;
  /** Generated once, mode 600. */
  adminToken(): string;
  /** Likewise. Null if it cannot be kept, as on a full disk: most sites do not need it. */
  affinitySecret(): string | null;
  /** Deletes the stored token if `inUse` has replaced it, so that no later start falls back to it. */
  retireAdminToken(inUse: string): void;
  /** Records the PIDs of this run's workerds, so that a later start can kill them if this process is killed. */
  recordWorkerds(pids: readonly number[]): void;
  release(): void;
}

interface PidFile {
  readonly pid: number;
  /** Command line of that process: another one may carry its number later. */
  readonly command: string | null;
  readonly workerdPids?: readonly number[];
  /**
   * Identifies the folder in which it was written, so that a copy of a folder in use does not count as in use. Version
   * 0.1.0 did not write it.
   */
  readonly folder?: string;
}

const PID_FILE = 'running.json';
/** How long to wait for an earlier run that is just ending. */
const HANDOVER_MS = 5_000;
const HANDOVER_POLL_MS = 50;

/**
 * Throws a StartError when the folder cannot be written or another run is using it. With `parent`, it stays locked by
 * the parent process, and in that one's name.
 */
export async function openStateFolder(
  path: string,
  notify: (line: string) => void = () => {},
  parent: { readonly lockFd: number | null } | null = null,
): Promise<StateFolder> {
  const pidFilePath = join(path, PID_FILE);
  const objectsFolder = join(path, 'objects');
  const slicesFolder = join(path, 'slices');
  const configFile = join(path, 'workerd.capnp');
  const tokenFile = join(path, 'admin-token');
  let lockFd = parent?.lockFd ?? null;
  const pid = parent ? process.ppid : process.pid;
  const unlock = () => {
    if (lockFd !== null) closeSync(lockFd);
    lockFd = null;
  };
  const writePidFile = (workerdPids: readonly number[]) => {
    const pidFile: PidFile = {
      pid,
      command: commandOf(pid),
      workerdPids,
      folder: identityOf(path),
    };
    overwriteFile(pidFilePath, `${JSON.stringify(pidFile)}\n`);
  };
  try {
    makeFolder(objectsFolder);
    makeFolder(slicesFolder);
    const lock = parent ? null : await acquire(pidFilePath, configFile);
    if (lock?.type === 'locked') lockFd = lock.fd;
    else if (lock)
      notify(
        `warning: cannot lock ${path} (${lock.reason}); a second start from another container would go unnoticed`,
      );
    // The PID file takes over the block of a file that every start writes anew, so a full disk can hold it.
    if (lock && !existsSync(pidFilePath) && existsSync(configFile)) renameSync(configFile, pidFilePath);
    if (lock) unlessFull(() => writePidFile([]));
  } catch (error) {
    unlock();
    if (error instanceof StartError) throw error;
    throw new StartError(
      `Cannot write the state directory ${path}: ${sentenceOf(error)}; ${remedyFor(error, objectsFolder)}`,
    );
  }
  return {
    path,
    objectsFolder,
    slicesFolder,
    configFile,
    tokenFile,
    adminToken: () => readOrCreateToken(tokenFile),
    affinitySecret() {
      try {
        return readOrCreateToken(join(path, 'affinity-secret'));
      } catch (error) {
        if (!(error instanceof StartError)) throw error;
        notify(
          `warning: sticky sessions need ROUNDEL_AFFINITY_SECRET, because the file affinity-secret in ${path} is unusable`,
        );
        return null;
      }
    },
    retireAdminToken(inUse) {
      try {
        const stored = decodeText(readFileSync(tokenFile));
        if (stored.ok && stored.text.trim() === inUse) return;
      } catch {
        // An unreadable file is deleted too, or its token could become valid again.
      }
      rmSync(tokenFile, { force: true });
    },
    get lockFd() {
      return lockFd;
    },
    recordWorkerds(pids) {
      try {
        writePidFile(pids);
      } catch {
        // A full disk must not fail a restart. The lock protects the storage without the PID file.
      }
    },
    release: () => {
      try {
        if (readPidFile(pidFilePath)?.pid === process.pid) {
          if (existsSync(configFile)) rmSync(pidFilePath);
          else renameSync(pidFilePath, configFile);
        }
      } catch {
        // The directory may have become read-only. The next start sees that this process is gone.
      }
      unlock();
    },
  };
}

/** The stored data is private to one user, so a volume that is writable for a group does not help another. */
function remedyFor(error: unknown, objectsFolder: string): string {
  const isDenied = (error as NodeJS.ErrnoException).code === 'EACCES';
  const owner = isDenied && existsSync(objectsFolder) ? statSync(objectsFolder).uid : undefined;
  const own = process.getuid?.();
  if (owner === undefined || owner === own) return 'choose another with --state';
  return `its data belongs to user ${owner} alone: start as that user, or give it to this one with "chown -R ${own}"`;
}

/** The main process of the server that uses this state directory, if this user can see one. */
export function serverPidOf(path: string): number | null {
  const pidFile = readPidFile(join(path, PID_FILE));
  return pidFile !== null && pidFile.folder === identityOf(path) && isOwner(pidFile) ? pidFile.pid : null;
}

/** Like `mkdir -p`, which Node's own recursive variant is not everywhere: below /proc it never returns. */
function makeFolder(path: string): void {
  if (existsSync(path)) return;
  if (dirname(path) !== path) makeFolder(dirname(path));
  mkdirSync(path, { mode: 0o700 });
}

/** The same for every path to it, and after it was moved. */
function identityOf(folder: string): string {
  const { dev, ino } = statSync(folder, { bigint: true });
  return `${dev}:${ino}`;
}

/** The PID file counts as well as the lock, since earlier releases take no lock. */
async function acquire(
  pidFilePath: string,
  configFile: string,
): Promise<Exclude<LockResult, { type: 'busy' }>> {
  const path = dirname(pidFilePath);
  const folder = identityOf(path);
  const deadlineAt = Date.now() + HANDOVER_MS;
  for (;;) {
    const pidFile = readPidFile(pidFilePath);
    const isForeign =
      pidFile !== null && (pidFile.folder ?? folder) === folder && pidFile.pid !== process.pid;
    const owner = isForeign && isOwner(pidFile) ? pidFile.pid : null;
    if (owner === null) {
      if (isForeign) killOrphans(pidFile, configFile);
      const lock = lockDirectory(path);
      if (lock.type !== 'busy') return lock;
    }
    if (Date.now() > deadlineAt) {
      const user = owner === null ? 'another process (perhaps in another container)' : `the process ${owner}`;
      throw new StartError(
        `The state directory is in use by ${user}: stop it, or choose another directory with --state`,
      );
    }
    await sleep(HANDOVER_POLL_MS);
  }
}

const isOwner = ({ pid, command }: PidFile): boolean => command !== null && commandOf(pid) === command;

/** Workerds whose starter was killed would hold the port and the storage. They are ours if they run our configuration. */
function killOrphans({ workerdPids = [] }: PidFile, configFile: string): void {
  const orphans = workerdPids.filter((pid) => commandOf(pid)?.includes(configFile));
  for (const pid of orphans) process.kill(pid, 'SIGKILL');
  const deadlineAt = Date.now() + HANDOVER_MS;
  const cell = new Int32Array(new SharedArrayBuffer(4));
  while (orphans.some(isRunning) && Date.now() < deadlineAt) Atomics.wait(cell, 0, 0, 10);
}

function readPidFile(file: string): PidFile | null {
  try {
    return JSON.parse(readFileSync(file, 'utf8')) as PidFile;
  } catch {
    return null;
  }
}

function readOrCreateToken(file: string): string {
  try {
    const decoded = decodeText(readFileSync(file));
    if (!decoded.ok) throw new StartError(`Cannot use the token in ${file}: it ${decoded.why}`);
    const kept = decoded.text.trim();
    chmodSync(file, 0o600);
    if (kept !== '') return checkToken(kept, file);
  } catch (error) {
    if (error instanceof StartError) throw error;
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') {
      throw new StartError(`Cannot read the admin token: ${sentenceOf(error)}`);
    }
  }
  const token = randomBytes(24).toString('base64url');
  try {
    writeFileSync(file, `${token}\n`, { mode: 0o600 });
  } catch (error) {
    throw new StartError(`Cannot write ${file}: ${sentenceOf(error)}; set ROUNDEL_ADMIN_TOKEN instead`);
  }
  return token;
}
