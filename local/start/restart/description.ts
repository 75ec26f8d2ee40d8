// The serving supervisor describes itself on a Unix socket. A successor reads that before it takes over, and
// `roundel restart` to report what has changed. They may run different releases, so only add fields. The socket bypasses
// the first process, which a restart never upgrades.

import { once } from 'node:events';
import { readFileSync, realpathSync, renameSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { connect, createServer } from 'node:net';
import { dirname, join, resolve } from 'node:path';
import { json } from 'node:stream/consumers';
import type { DiskServiceAddress } from '../../disk/disk-service.ts';
import { RESTART_FILE } from '../../support/address-file.ts';
import { repository } from '../../support/repository.ts';
import { versionOfPackage } from '../../support/version-of-package.ts';
import { startTimeoutMs } from '../../workerd/call-edge.ts';
import { type Generation, pathOf } from '../../workerd/edge-processes.ts';

export interface Release {
  readonly version: string;
  readonly folder: string;
}

export interface Description {
  readonly release: Release;
  /** What a restart would run; null if that cannot be read. */
  readonly installed: Release | null;
  /** With their values: only the server's user can open the socket, who can read its environment anyway. */
  readonly variables: Readonly<Record<string, string>>;
  /** The configuration in use; null if the objects do not respond. */
  readonly config: object | null;
  /** The path of the configuration file in use. */
  readonly file: string | null;
  /** It runs on a temporary copy of the state, so the stored configuration may be older than the one in use. */
  readonly isOnCopy?: boolean;
  /** Only the serving supervisor can empty the cache, if a restart needs its space. */
  readonly disk?: DiskServiceAddress | undefined;
  /** It frees this port when it retires. */
  readonly dashboardPort: number;
  readonly dashboardUrl: string;
  /** Those of its start. */
  readonly warnings: readonly string[];
  /** The variables that .dev.vars has changed since then. */
  readonly changedSecrets?: readonly string[];
}

const SOCKET = 'about';

/** Takes the socket over from the predecessor. Returns a function that closes it. */
export async function serveDescription(
  generation: Generation,
  describe: () => Promise<Omit<Description, 'release' | 'installed'>>,
): Promise<() => void> {
  const release = { version: versionOfPackage(), folder: resolve(repository) };
  // workerd reads these itself.
  const trustStore = Object.fromEntries(
    Object.entries(process.env).filter(([name]) => name.startsWith('SSL_CERT_')),
  );
  const server = createServer(async (socket) => {
    socket.on('error', () => {});
    const own = await describe();
    socket.end(
      JSON.stringify({
        ...own,
        variables: { ...trustStore, ...own.variables },
        release,
        installed: installedRelease(),
      }),
    );
  });
  // Closing a server removes the path that it was opened with, which must not be the successor's.
  const path = pathOf(generation, SOCKET);
  await once(server.listen(path), 'listening');
  renameSync(path, join(generation.socketFolder, SOCKET));
  return () => void server.close();
}

/** Null if no supervisor responds. */
export async function readDescription(socketFolder: string): Promise<Description | null> {
  const socket = connect({ path: join(socketFolder, SOCKET), signal: AbortSignal.timeout(startTimeoutMs()) });
  return (await json(socket).catch(() => null)) as Description | null;
}

/** The same for the server of a state directory. */
export const describeServer = (state: string): Promise<Description | null> =>
  readFile(join(state, RESTART_FILE), 'utf8').then(
    (socket) => readDescription(dirname(resolve(state, socket))),
    () => null,
  );

/** A successor runs the same path as this process, which leads to a program in local/ or dist/. */
function installedRelease(): Release | null {
  try {
    const folder = resolve(realpathSync(process.argv[1] ?? ''), '../..');
    return { version: JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')).version, folder };
  } catch {
    return null;
  }
}
