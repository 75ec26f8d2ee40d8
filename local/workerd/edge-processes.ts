// Starts and stops the workerd processes of a self-hosted server, with their sockets and configuration files. The first
// one hosts the Durable Objects and their storage, and the others call them there. Each can be restarted by itself.
import { chmodSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ProcessScripts } from '../bundle/build-scripts.ts';
import { processScripts } from '../bundle/find-bundle.ts';
import { overwriteFile } from '../support/overwrite-file.ts';
import { bracketed } from './call-edge.ts';
import type { MultiProcessConfig } from './multi-process-config.ts';
import { type RunningWorkerd, runWorkerd } from './run-workerd.ts';
import { openExclusiveSockets, openSharedSockets, type SharedSocket } from './shared-port.ts';
import type { StateFolder } from './state-folder.ts';
import { REDIS_SOCKET, socketName, type WorkerdConfigInput, workerdConfig } from './workerd-config.ts';

/** "objects": has the objects and serves no clients. "edge": the reverse. */
export type ProcessRole = 'both' | 'objects' | 'edge';

/**
 * Of two processes, both serve, so that neither core is idle. From three on, the first one has enough to do with the
 * objects.
 */
export function rolesOf(processes: number): readonly ProcessRole[] {
  if (processes === 1) return ['both'];
  if (processes === 2) return ['both', 'edge'];
  return ['objects', ...Array.from({ length: processes - 1 }, (): ProcessRole => 'edge')];
}

export interface ProcessesInput {
  readonly roles: readonly ProcessRole[];
  readonly state: StateFolder;
  readonly host: string;
  /** One per edge; 0 = any free one. Several edges need a single process that serves. */
  readonly ports: readonly number[];
  readonly redisPort: number | undefined;
  readonly environment: Readonly<Record<string, string>>;
  readonly config: Omit<WorkerdConfigInput, 'addresses' | 'redisAddress' | 'configFolder' | 'multiProcess'>;
  readonly onLine: (line: string) => void;
}

/** The file name is stable, so that a socket left in the state directory by any release is removed. */
const GATEWAY_SOCKET = 'door';

export class EdgeProcesses {
  readonly #input: ProcessesInput;
  readonly #folder: string | null;
  readonly #running: (RunningWorkerd | undefined)[] = [];
  readonly #starting = new Set<Promise<RunningWorkerd>>();
  /** The sockets of the process that was the first to open the shared port. */
  #firstSockets: Promise<readonly SharedSocket[]> | null = null;
  #scripts: Promise<ProcessScripts> | undefined;
  #ports: readonly number[];
  #redisPort: number | undefined;

  static async create(input: ProcessesInput): Promise<EdgeProcesses> {
    return new EdgeProcesses(
      input,
      input.roles.length > 1 ? await socketFolder(input.state.path, GATEWAY_SOCKET) : null,
    );
  }

  private constructor(input: ProcessesInput, folder: string | null) {
    this.#input = input;
    this.#folder = folder;
    this.#ports = input.ports;
    this.#redisPort = input.redisPort;
  }

  get ports(): readonly number[] {
    return this.#ports;
  }

  get redisPort(): number | null {
    return this.#redisPort ?? null;
  }

  /** The path of the Unix socket that reaches only this process; null if there is only one process. */
  ownSocket(process: number): string | null {
    return this.#folder === null ? null : join(this.#folder, `${process}`);
  }

  /**
   * Rejects with workerd's own words if it ends before it listens. The process must not be running. Several may start at
   * once.
   */
  async start(process: number): Promise<RunningWorkerd> {
    const starting = this.#start(process);
    this.#starting.add(starting);
    try {
      return await starting;
    } finally {
      this.#starting.delete(starting);
    }
  }

  async #start(process: number): Promise<RunningWorkerd> {
    const { roles, state, host, environment, config, onLine } = this.#input;
    const role = roles[process] ?? 'edge';
    const isPrivate = role === 'objects';
    const addressOf = (port: number) => `${bracketed(host)}:${port}`;
    const isPortShared = !isPrivate && roles.filter((other) => other !== 'objects').length > 1;
    const hasRedis = process === 0 && this.#redisPort !== undefined;
    const configFile = process === 0 ? state.configFile : `${state.configFile}.${process}`;
    this.#scripts ??= processScripts(config.bundle);
    const scripts = await this.#scripts;
    const multiProcess = this.#multiProcessConfig(process, role, scripts);
    let shared: readonly SharedSocket[] = [];
    const redis = hasRedis ? await this.#openRedisSocket() : undefined;
    try {
      if (isPortShared) shared = await this.#openSockets();
      // Opened here too, since a drain needs them.
      else if (!isPrivate && this.#ports.length === 1)
        shared = await openExclusiveSockets(host, this.#ports[0] ?? 0);
      overwriteFile(
        configFile,
        workerdConfig({
          ...config,
          addresses: this.#ports.map(addressOf),
          otherAddresses: shared.slice(1).map(({ port }) => addressOf(port)),
          redisAddress: hasRedis ? addressOf(this.#redisPort ?? 0) : undefined,
          configFolder: state.path,
          connections: isPrivate ? undefined : scripts.connections,
          multiProcess,
        }),
      );
    } catch (error) {
      for (const socket of [...shared, redis]) void socket?.close();
      throw error;
    }
    const running = await runWorkerd({
      lockFd: state.lockFd,
      configFile,
      edges: isPrivate ? 0 : this.#ports.length,
      inherited: {
        ...Object.fromEntries(shared.map((socket, i) => [socketName(0, i), socket])),
        ...(redis && { [REDIS_SOCKET]: redis }),
      },
      hasRedis,
      environment,
      onLine,
    });
    this.#running[process] = running;
    if (!isPrivate) this.#ports = isPortShared ? [shared[0]?.port ?? 0] : running.ports;
    if (hasRedis) this.#redisPort = running.redisPort ?? undefined;
    state.recordWorkerds(this.#running.flatMap((one) => one?.pid ?? []));
    return running;
  }

  /** Those without objects first, since they call the others. */
  async stop(): Promise<void> {
    await Promise.allSettled(this.#starting);
    const [first, ...others] = [...this.#running.keys()];
    await Promise.all(others.map((process) => this.#end(process, 'stop')));
    if (first !== undefined) await this.#end(first, 'stop');
  }

  async kill9(): Promise<void> {
    await Promise.allSettled(this.#starting);
    await Promise.all([...this.#running.keys()].map((process) => this.#end(process, 'kill9')));
  }

  /** None for a host with several addresses: only workerd can join those into one socket of its configuration. */
  async #openRedisSocket(): Promise<SharedSocket | undefined> {
    const sockets = await openExclusiveSockets(this.#input.host, this.#redisPort ?? 0);
    if (sockets.length === 1) return sockets[0];
    await Promise.all(sockets.map((socket) => socket.close()));
    return undefined;
  }

  /** The first call checks whether the port is free. */
  async #openSockets(): Promise<readonly SharedSocket[]> {
    const { host } = this.#input;
    if (this.#firstSockets === null) {
      this.#firstSockets = openSharedSockets(host, this.#ports[0] ?? 0, true);
      return this.#firstSockets;
    }
    const [first] = await this.#firstSockets;
    return openSharedSockets(host, first?.port ?? 0, false);
  }

  async #end(process: number, how: 'stop' | 'kill9'): Promise<void> {
    await this.#running[process]?.[how]();
    // At once, since the process may start again while others end.
    this.#removeSockets(process);
  }

  /** workerd does not replace what an earlier one left, and copies of the state folder should hold nothing but files. */
  #removeSockets(process: number): void {
    if (this.#folder === null) return;
    const names = process === 0 ? ['0', GATEWAY_SOCKET] : [`${process}`];
    for (const name of names) rmSync(join(this.#folder, name), { force: true });
  }

  #multiProcessConfig(
    process: number,
    role: ProcessRole,
    scripts: ProcessScripts,
  ): MultiProcessConfig | undefined {
    const ownSocket = this.ownSocket(process);
    if (this.#folder === null || ownSocket === null) return undefined;
    this.#removeSockets(process);
    const { roles } = this.#input;
    const serving = [...roles.keys()].filter((number) => roles[number] !== 'objects');
    const index = serving.indexOf(process);
    return {
      scripts,
      gateway: join(this.#folder, GATEWAY_SOCKET),
      hasObjects: role !== 'edge',
      isPrivate: role === 'objects',
      part: index === -1 || serving.length === 1 ? null : { index, of: serving.length },
      ownSocket,
      otherSockets: serving.flatMap((other) => (other === process ? [] : (this.ownSocket(other) ?? []))),
    };
  }
}

/** Paths of Unix sockets end there on some systems. */
const PATH_MAX = 103;

/**
 * Returns the folder for the server's Unix sockets. Only this user may open it, since the objects require no token. It
 * is in the state folder, or a temporary one if sockets cannot be there. `longest`: the longest name of a socket.
 */
export async function socketFolder(statePath: string, longest: string): Promise<string> {
  const usual = join(statePath, 'sockets');
  mkdirSync(usual, { recursive: true, mode: 0o700 });
  chmodSync(usual, 0o700);
  if (Buffer.byteLength(join(usual, longest)) <= PATH_MAX && (await canListen(join(usual, longest)))) {
    return usual;
  }
  rmSync(usual, { recursive: true, force: true });
  const other = mkdtempSync(join(tmpdir(), 'roundel-'));
  process.once('exit', () => rmSync(other, { recursive: true, force: true }));
  return other;
}

/** False for folders of other machines, and for those that a virtual machine shares with its host. */
function canListen(path: string): Promise<boolean> {
  rmSync(path, { force: true });
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen(path, () => server.close(() => resolve(true)));
  });
}
