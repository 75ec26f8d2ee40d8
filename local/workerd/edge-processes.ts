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
import { keptFiles } from './kept-files.ts';
import type { MultiProcessConfig } from './multi-process-config.ts';
import { type RunningWorkerd, type RunOptions, runWorkerd } from './run-workerd.ts';
import {
  openExclusiveSockets,
  openSharedSockets,
  replaceUnixSocket,
  type SharedSocket,
} from './shared-port.ts';
import { setListenerOptions } from './socket-calls.ts';
import type { StateFolder } from './state-folder.ts';
import { redisSocketName, socketName, type WorkerdConfigInput, workerdConfig } from './workerd-config.ts';

/** "objects": has the objects and serves no clients. "edge": the reverse. */
export type ProcessRole = 'both' | 'objects' | 'edge';

/**
 * Of two processes, both serve, so that neither core is idle. From three on, the first one has enough to do with the
 * objects. In a cluster it never serves, since it exits when it loses the bucket.
 */
export function rolesOf(processes: number, isCluster = false): readonly ProcessRole[] {
  if (processes === 1 && !isCluster) return ['both'];
  if (processes === 2 && !isCluster) return ['both', 'edge'];
  return ['objects', ...Array.from({ length: Math.max(1, processes - 1) }, (): ProcessRole => 'edge')];
}

/** The listening sockets of a process, by their names in its configuration. */
export type Sockets = Readonly<Record<string, SharedSocket>>;

export type Protocol = 'http' | 'redis';

/** A socket on which a process accepts clients. */
export interface Listener {
  readonly protocol: Protocol;
  readonly socket: SharedSocket;
}

/** For a server that can be restarted. The processes of two supervisors then run side by side for a while. */
export interface Generation {
  readonly number: number;
  readonly socketFolder: string;
  /** What the previous supervisor has handed over, by process. */
  readonly inherited?: ReadonlyMap<number, Sockets> | undefined;
}

export interface ProcessesInput {
  readonly roles: readonly ProcessRole[];
  readonly state: StateFolder;
  readonly host: string;
  /** One per edge; 0 = any free one. Several edges need a single process that serves. */
  readonly ports: readonly number[];
  readonly redisPort: number | undefined;
  readonly environment: Readonly<Record<string, string>>;
  readonly config: Omit<WorkerdConfigInput, 'addresses' | 'configFolder'>;
  readonly generation?: Generation | undefined;
  readonly program?: RunOptions['program'];
  /** A single workerd opens its ports itself, since Node has no descriptors of sockets on Windows. */
  readonly isPlain?: boolean | undefined;
  readonly onLine: (line: string) => void;
}

/** The file name is stable, so that a socket left in the state directory by any release is removed. */
const GATEWAY_SOCKET = 'door';
const GATEWAY = 'gateway';

export class EdgeProcesses {
  readonly #input: ProcessesInput;
  readonly #folder: string | null;
  readonly #running: (RunningWorkerd | undefined)[] = [];
  readonly #starting = new Set<Promise<RunningWorkerd>>();
  readonly #sockets = new Map<number, Sockets>();
  /** Sockets that listen already, for the next start of each process. */
  readonly #kept: Map<number, Sockets>;
  readonly #sourceOf: WorkerdConfigInput['sourceOf'];
  /** The sockets of the process that was the first to open the shared port. */
  #firstSockets: Promise<readonly SharedSocket[]> | null = null;
  #scripts: Promise<ProcessScripts> | undefined;
  #ports: readonly number[];
  #redisPort: number | undefined;

  static async create(input: ProcessesInput): Promise<EdgeProcesses> {
    const { generation, roles, state } = input;
    return new EdgeProcesses(
      input,
      generation?.socketFolder ?? (roles.length > 1 ? await socketFolder(state.path, GATEWAY_SOCKET) : null),
    );
  }

  private constructor(input: ProcessesInput, folder: string | null) {
    this.#input = input;
    this.#folder = folder;
    this.#ports = input.ports;
    this.#redisPort = input.redisPort;
    const { generation } = input;
    this.#kept = new Map(generation?.inherited);
    this.#sourceOf = generation && keptFiles((name) => pathOf(generation, name));
  }

  get ports(): readonly number[] {
    return this.#ports;
  }

  get redisPort(): number | null {
    return this.#redisPort ?? null;
  }

  /** The path of the Unix socket that reaches only this process; null if nothing needs one. */
  ownSocket(process: number): string | null {
    const { generation } = this.#input;
    return generation ? pathOf(generation, `${process}`) : this.#folder && join(this.#folder, `${process}`);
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
    const { roles, state, host, environment, config, isPlain, onLine } = this.#input;
    const role = roles[process] ?? 'edge';
    const isPrivate = role === 'objects';
    const addressOf = (port: number) => `${bracketed(host)}:${port}`;
    const configFile = process === 0 ? state.configFile : `${state.configFile}.${process}`;
    this.#scripts ??= processScripts(config.bundle);
    const scripts = await this.#scripts;
    const sockets: Record<string, SharedSocket> = { ...this.#kept.get(process) };
    const addressesOf = (prefix: string) =>
      Object.entries(sockets).flatMap(([name, { port }]) => (name.startsWith(prefix) ? addressOf(port) : []));
    const ownRedis = isPlain && this.#redisPort !== undefined ? [addressOf(this.#redisPort)] : null;
    try {
      if (!isPlain && !this.#kept.delete(process)) await this.#open(process, sockets);
      // Here, so that the sockets of a predecessor get them too.
      for (const [name, { fd }] of Object.entries(sockets)) if (name !== GATEWAY) setListenerOptions(fd);
      this.#removeSockets(process, !(GATEWAY in sockets));
      overwriteFile(
        configFile,
        workerdConfig({
          ...config,
          addresses: this.#ports.map(addressOf),
          otherAddresses: addressesOf(socketName(0)).slice(1),
          redisAddresses: ownRedis ?? addressesOf(redisSocketName()),
          configFolder: state.path,
          sourceOf: this.#sourceOf,
          echo: scripts.echo,
          connections: isPrivate ? undefined : scripts.connections,
          multiProcess: this.#multiProcessConfig(process, role, scripts),
        }),
      );
    } catch (error) {
      close(sockets);
      throw error;
    }
    const edges = isPrivate ? 0 : this.#ports.length;
    const joining = isPrivate ? config.cluster : undefined;
    if (joining) rmSync(joining.bucketSocket, { force: true });
    const running = await runWorkerd({
      program: this.#input.program,
      lockFd: state.lockFd,
      configFile,
      edges,
      inherited: sockets,
      hasRedis: ownRedis !== null || redisSocketName() in sockets,
      environment: { ...environment, ...joining?.environment },
      onLine,
    });
    // It needs seconds to hand its objects over, and limits that time itself. A kill would leave them to its lease.
    if (joining) running.stop = running.drain;
    // A drain refuses only clients.
    void sockets[GATEWAY]?.close();
    this.#running[process] = running;
    this.#sockets.set(process, sockets);
    if (!isPrivate) this.#ports = running.ports;
    this.#redisPort = running.redisPort ?? this.#redisPort;
    state.recordWorkerds(this.#running.flatMap((one) => one?.pid ?? []));
    return running;
  }

  /** Opened here rather than by workerd, since a drain and a restart need them. */
  async #open(process: number, sockets: Record<string, SharedSocket>): Promise<void> {
    const { roles, host } = this.#input;
    const add = (nameOf: (address: number) => string, opened: readonly SharedSocket[]) => {
      for (const [i, socket] of opened.entries()) sockets[nameOf(i)] = socket;
    };
    if (process === 0 && this.#redisPort !== undefined)
      add(redisSocketName, await openExclusiveSockets(host, this.#redisPort));
    if (roles[process] === 'objects' || this.#ports.length > 1) return;
    const isShared = roles.filter((role) => role !== 'objects').length > 1;
    add(
      (i) => socketName(0, i),
      await (isShared ? this.#openShared() : openExclusiveSockets(host, this.#ports[0] ?? 0)),
    );
  }

  /** The processes that accept clients on sockets of this supervisor, and the first one, which accepts their calls. */
  listening(): { readonly number: number; readonly pid: number; readonly listeners: readonly Listener[] }[] {
    return [...this.#sockets].flatMap(([number, sockets]) => {
      const listeners = Object.entries(sockets)
        .filter(([name, { isOpen }]) => isOpen && name !== GATEWAY)
        .map(
          ([name, socket]): Listener => ({
            protocol: name.startsWith(socketName(0)) ? 'http' : 'redis',
            socket,
          }),
        );
      const pid = this.#running[number]?.pid;
      return pid === undefined || (listeners.length === 0 && number > 0) ? [] : { number, pid, listeners };
    });
  }

  /** Returns the number of a further process without objects, which is to listen on the sockets of the first. */
  async addStandIn(): Promise<number> {
    const process = this.#running.length;
    this.#kept.set(process, await copyOf(this.#sockets.get(0)));
    return process;
  }

  /**
   * Detaches the sockets of the first process, so that they outlive it. New calls to its objects wait for the process
   * that gets the sockets next.
   */
  async keepFirstSockets(): Promise<void> {
    const own = this.#sockets.get(0);
    const gateway = await replaceUnixSocket(join(this.#folder ?? '', GATEWAY_SOCKET));
    this.#kept.set(0, { ...(await copyOf(own)), [GATEWAY]: gateway });
    close(own);
  }

  /** Leaves out a process that has crashed. */
  async copySockets(): Promise<Map<number, Sockets>> {
    const copies = new Map<number, Sockets>();
    for (const process of this.#input.roles.keys())
      copies.set(process, await copyOf(this.#kept.get(process) ?? this.#sockets.get(process)));
    return copies;
  }

  /** Leaves the sockets to the other processes that have them: a drain then refuses no connection. Default: of all. */
  detachSockets(process?: number): void {
    for (const [number, sockets] of [...this.#sockets, ...this.#kept])
      if ((process ?? number) === number) close(sockets);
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

  /** The first call checks whether the port is free, unless an earlier supervisor has it. */
  async #openShared(): Promise<readonly SharedSocket[]> {
    const { host, generation } = this.#input;
    if (generation?.inherited) return openSharedSockets(host, this.#ports[0] ?? 0, false);
    if (this.#firstSockets === null) {
      this.#firstSockets = openSharedSockets(host, this.#ports[0] ?? 0, true);
      return this.#firstSockets;
    }
    const [first] = await this.#firstSockets;
    return openSharedSockets(host, first?.port ?? 0, false);
  }

  async #end(process: number, how: 'stop' | 'kill9'): Promise<void> {
    await this.#running[process]?.[how]();
    // At once, since the process may start again while others end. The gateway may be another supervisor's.
    this.#removeSockets(process, !this.#input.generation);
  }

  /** workerd does not replace what an earlier one left, and copies of the state folder should hold nothing but files. */
  #removeSockets(process: number, withGateway: boolean): void {
    if (this.#folder === null) return;
    rmSync(this.ownSocket(process) ?? '', { force: true });
    if (process === 0 && withGateway) rmSync(join(this.#folder, GATEWAY_SOCKET), { force: true });
  }

  #multiProcessConfig(
    process: number,
    role: ProcessRole,
    scripts: ProcessScripts,
  ): MultiProcessConfig | undefined {
    const ownSocket = this.ownSocket(process);
    if (this.#folder === null || ownSocket === null) return undefined;
    const { roles, config } = this.#input;
    const server = config.cluster?.server;
    const serving = [...roles.keys()].filter((number) => roles[number] !== 'objects');
    // A stand-in has the place of the first.
    const place = process < roles.length ? process : 0;
    const index = serving.indexOf(place);
    return {
      scripts,
      gateway: join(this.#folder, GATEWAY_SOCKET),
      hasObjects: role !== 'edge',
      isPrivate: role === 'objects',
      part: index === -1 || serving.length === 1 ? null : { index, of: serving.length, server },
      ownSocket,
      otherSockets: serving.flatMap((other) => (other === place ? [] : (this.ownSocket(other) ?? []))),
    };
  }
}

export const pathOf = ({ socketFolder, number }: Generation, name: string): string =>
  join(socketFolder, `${name}.${number}`);

function close(sockets: Sockets = {}): void {
  for (const socket of Object.values(sockets)) void socket.close();
}

async function copyOf(sockets: Sockets = {}): Promise<Sockets> {
  const copies: Record<string, SharedSocket> = {};
  for (const [name, socket] of Object.entries(sockets)) if (socket.isOpen) copies[name] = await socket.copy();
  return copies;
}

/** Paths of Unix sockets end there on some systems. */
const PATH_MAX = 103;

/**
 * Returns the folder for the server's Unix sockets. Only this user may open it, since the objects require no token. It
 * is in the state folder, or a temporary one if sockets cannot be there. `longest`: the longest name of a socket.
 */
export async function socketFolder(statePath: string, longest: string): Promise<string> {
  const usual = join(statePath, 'sockets');
  try {
    mkdirSync(usual, { recursive: true, mode: 0o700 });
    chmodSync(usual, 0o700);
    const path = join(usual, longest);
    if (Buffer.byteLength(path) <= PATH_MAX && (await canListen(path))) return usual;
  } catch {
    // The disk may be full.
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
