// Runs the workerd binary of the npm package with a configuration file, and reports when it listens and when it exits.
import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import type { Duplex, Readable } from 'node:stream';
import { isCorruptionLine } from '../../core/events/corruption-line.ts';
import { isAccessLine } from '../../core/monitoring/access-line.ts';
import { exitReason } from './exit-reason.ts';
import { guardWorkerd } from './guard.ts';
import { harmlessLines } from './harmless-lines.ts';
import { keptProgram, type Program } from './kept-files.ts';
import { watchDescriptors } from './process-table.ts';
import { refuseConnections, untilRefused } from './refuse-connections.ts';
import type { SharedSocket } from './shared-port.ts';
import { STACK_PADDING } from './stack-padding.ts';
import { bindingVariable, CANARY_SOCKET, redisSocketName, socketName } from './workerd-config.ts';

export interface RunningWorkerd {
  readonly pid: number;
  /** Port of each edge, in the order of their addresses. */
  readonly ports: readonly number[];
  /** Where Redis clients connect; null = nowhere. */
  readonly redisPort: number | null;
  /** Resolves with the reason, in one line. */
  readonly exited: Promise<string>;
  /** Refuses new connections and closes idle ones; resolves when its last request has finished. */
  drain(): Promise<void>;
  /** Resolves when a drain has begun. A busy workerd takes a while to notice the signal. */
  stoppedAccepting(): Promise<void>;
  /** False once a drain has ended the last connection of its clients. Only Linux shows that. */
  hasClients(): boolean;
  /** Sends SIGTERM, and SIGKILL after a second. Its storage survives both. */
  stop(): Promise<void>;
  /** SIGKILL, as a crash of the machine would end it. */
  kill9(): Promise<void>;
}

export interface RunOptions {
  readonly configFile: string;
  /** Default: the workerd that this package depends on. */
  readonly program?: Program | undefined;
  /** True if the file is the output of `workerd compile --config-only`. */
  readonly isCompiled?: boolean;
  /** How many of them listen where clients connect. */
  readonly edges: number;
  readonly hasRedis?: boolean;
  /** Sockets that are open already, by their names in the configuration. They are closed when it exits. */
  readonly inherited?: Readonly<Record<string, SharedSocket>>;
  /** The state directory's lock, which must last as long as any workerd uses the directory. */
  readonly lockFd?: number | null;
  readonly environment: Readonly<Record<string, string>>;
  /** Lines that workerd writes, warnings and the Worker's console included. */
  readonly onLine: (line: string) => void;
}

// The package (CommonJS, untyped) finds the binary of this machine.
export const { default: workerdPath } = createRequire(import.meta.url)('workerd') as { default: string };
const ownWorkerd = keptProgram(workerdPath);

const CONTROL_FD = 3;

/**
 * Signals to the process group are meant for the starter, and these would kill workerd. Node cannot start a child that
 * ignores signals; a shell can. The shell also waits for a line that says that the guard knows its PID. Otherwise a
 * starter that died just then would leave a workerd that nobody ends.
 */
const SHELL = existsSync('/bin/sh')
  ? ['/bin/sh', '-c', `trap "" INT HUP USR2; read -r _ <&${CONTROL_FD} && exec "$@"`, 'sh']
  : [];

/** Each workerd holds the stderr of its supervisor, whose end thus shows that all have exited (first-process.ts). */
const STDERR_FD = 2;
const STOP_TIMEOUT_MS = 1_000;
const OUTPUT_CHARACTERS_MAX = 4_000;
const OUTPUT_LINES_MAX = 100;

/** Rejects with workerd's own output if it exits before it listens. */
export async function runWorkerd({
  configFile,
  program: { path, stdin } = ownWorkerd(),
  isCompiled = false,
  edges,
  inherited = {},
  hasRedis = false,
  lockFd = null,
  environment,
  onLine,
}: RunOptions): Promise<RunningWorkerd> {
  // Experimental: what worker/processes/byte-echo.ts needs, and the connection pool's object without storage.
  const handed = Object.entries(inherited);
  const sockets = handed.map(([name], i) => `--socket-fd=${name}=${CONTROL_FD + 1 + i}`);
  const args = ['serve', '--experimental', `--control-fd=${CONTROL_FD}`, ...sockets, configFile];
  if (isCompiled) args.push('--binary');
  const [program = path, ...rest] = [...SHELL, path, ...args];
  const bindings = Object.entries(environment).map(([name, value]) => [bindingVariable(name), value]);
  const child = spawn(program, rest, {
    stdio: [stdin, 'pipe', 'pipe', 'pipe', ...handed.map(([, { fd }]) => fd), lockFd ?? 'ignore', STDERR_FD],
    // workerd itself reads some of the variables, such as SSL_CERT_FILE.
    env: { ...process.env, ...environment, ...Object.fromEntries(bindings), ...STACK_PADDING },
  });
  guardWorkerd(child);
  // Without descriptors left, a child has no streams. That and an early exit are reported below.
  const control = (child.stdio?.[CONTROL_FD] ?? null) as Duplex | null;
  if (SHELL.length > 0) control?.on('error', () => {}).write('\n');
  const closeSockets = () => {
    for (const [, socket] of handed) void socket.close();
  };
  child.on('error', closeSockets).on('exit', closeSockets);
  let output: string[] = [];
  const listen = (stream: Readable | null, isHarmless = harmlessLines()) =>
    eachLine(stream, (line) => {
      if (isHarmless(line)) return;
      const explains = !isAccessLine(line) && !isCorruptionLine(line);
      if (explains && output.push(line) >= 2 * OUTPUT_LINES_MAX) output = output.slice(-OUTPUT_LINES_MAX);
      onLine(line);
    });
  listen(child.stdout);
  listen(child.stderr);
  // However this process ends in order, its workerd does not outlive it.
  const kill = () => child.kill('SIGKILL');
  process.once('exit', kill);
  const exited = new Promise<string>((resolve) => {
    child.on('error', (error) => resolve(error.message));
    child.on('close', () => process.off('exit', kill));
    child.on('close', (code, signal) => resolve(exitReason(code, signal, output)));
  });

  const names = Array.from({ length: edges }, (_, edge) => socketName(edge));
  const listening = await Promise.race([
    portsOf(control, [...names, CANARY_SOCKET, ...(hasRedis ? [redisSocketName()] : [])]),
    exited,
  ]);
  if (typeof listening === 'string') {
    // Errors in the configuration or the Worker take several lines.
    const text = child.signalCode === null ? output.join('\n').slice(-OUTPUT_CHARACTERS_MAX).trim() : '';
    throw new Error(text || listening);
  }
  // workerd closes a listener with its last connection.
  const hasClients = watchDescriptors(
    child.pid ?? 0,
    handed.flatMap(([, { fd, port }]) => (port === 0 ? [] : fd)),
  );
  const end = async (signal: NodeJS.Signals) => {
    child.kill(signal);
    await exited;
  };
  return {
    pid: child.pid ?? 0,
    ports: listening.slice(0, edges),
    redisPort: listening[edges + 1] ?? null,
    exited,
    drain() {
      void refuseConnections(Object.values(inherited), listening[edges] ?? 0);
      return end('SIGTERM');
    },
    stoppedAccepting: () => untilRefused(listening[edges] ?? 0),
    hasClients,
    async stop() {
      const killTimer = setTimeout(() => child.kill('SIGKILL'), STOP_TIMEOUT_MS);
      await end('SIGTERM');
      clearTimeout(killTimer);
    },
    kill9: () => end('SIGKILL'),
  };
}

function portsOf(control: Readable | null, sockets: readonly string[]): Promise<number[]> {
  const found = new Map<string, number>();
  return new Promise((resolve) => {
    eachLine(control, (line) => {
      const message = JSON.parse(line) as { event?: string; socket?: string; port?: number };
      if (message.event === 'listen' && message.socket && message.port)
        found.set(message.socket, message.port);
      const ports = sockets.map((name) => found.get(name));
      if (ports.every((port) => port !== undefined)) resolve(ports);
    });
  });
}

function eachLine(stream: Readable | null, take: (line: string) => void): void {
  let rest = '';
  stream?.setEncoding('utf8').on('data', (data: string) => {
    const lines = (rest + data).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) if (line !== '') take(line);
  });
}
