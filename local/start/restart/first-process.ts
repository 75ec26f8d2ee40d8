// The duties of the process that a service manager or container has started, which must stay: it takes the requests of
// `roundel restart`, starts successors from the installed release, relays their handover, and forwards its signals.
// Until the first restart it is the supervisor too.
import { type ChildProcess, spawn } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { createServer } from 'node:net';
import { join, relative } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import type { Lifecycle } from '../../supervision/lifecycle.ts';
import { RESTART_FILE } from '../../support/address-file.ts';
import { overwriteFile } from '../../support/overwrite-file.ts';
import { callersFolder } from '../../support/repository.ts';
import { sentenceOf } from '../../support/start-error.ts';
import { startTimeoutMs } from '../../workerd/call-edge.ts';
import type { SocketHandle } from '../../workerd/guard.ts';
import { type Link, type Message, SUCCESSION_VARIABLE, type Succession, send } from './handover-messages.ts';

export interface RestartRequest {
  /** Replaces the server's environment. */
  readonly environment?: NodeJS.ProcessEnv;
}

export interface RestartReply {
  /** Null if all went well. */
  readonly problem: string | null;
}

type Started = Omit<Succession, 'generation'>;

const LOCK_FD = 4;
const STDERR_CHARACTERS_MAX = 8_000;

export class FirstProcess {
  /** For the supervisor within this process. */
  readonly link: Link;
  /** Set before that supervisor serves. */
  started: Started | null = null;
  /** Takes the lines of a successor's stdout. */
  onLine: (line: string) => void = console.log;
  readonly #lifecycle: Lifecycle;
  readonly #onExit: (status: number) => void;
  readonly #children = new Set<ChildProcess>();
  #current: Link;
  #environment = process.env;
  #generation = 0;
  #isRestarting = false;

  /** `onExit`: a successor that had taken over has exited. */
  constructor(lifecycle: Lifecycle, onExit: (status: number) => void) {
    const [own, other] = [new EventEmitter(), new EventEmitter()];
    const to = (peer: EventEmitter) => ({
      send: (message: Message, handle: unknown) => peer.emit('message', message, handle),
    });
    this.link = Object.assign(own, to(other));
    this.#current = Object.assign(other, to(own));
    this.#lifecycle = lifecycle;
    this.#onExit = onExit;
  }

  /** Only the server's user can open the folder of the socket. */
  async listen(socketFolder: string, statePath: string): Promise<void> {
    const path = join(socketFolder, 'restart');
    const server = createServer({ allowHalfOpen: true }, async (socket) => {
      socket.on('error', () => {});
      const problem = await text(socket.iterator({ destroyOnReturn: false }))
        .then((request) => this.restart(JSON.parse(request)))
        .catch(sentenceOf);
      socket.end(JSON.stringify({ problem } satisfies RestartReply));
    });
    await once(server.listen(path), 'listening');
    // Relative, so that a copy of the state directory does not lead here.
    overwriteFile(join(statePath, RESTART_FILE), relative(statePath, path));
  }

  forward(type: 'stop' | 'stop-at-once' | 'reload'): void {
    for (const child of this.#children) send(child, { type });
  }

  /** Resolves when all successors have exited. */
  async ended(): Promise<void> {
    await Promise.allSettled([...this.#children].map((child) => once(child, 'close')));
  }

  /** Resolves with what went wrong, or with null. */
  async restart({ environment = this.#environment }: RestartRequest): Promise<string | null> {
    const action = await this.#lifecycle.dispatchWhenDue('restart-requested');
    const { started } = this;
    if (this.#isRestarting) return 'another restart is under way';
    if (action !== 'spawn-successor' || started === null) return `the server is ${this.#lifecycle.state}`;
    this.#isRestarting = true;
    try {
      return await this.#handOver(this.#current, this.#spawn(started, environment), environment);
    } finally {
      this.#isRestarting = false;
      if ('pid' in this.#current && !this.#children.has(this.#current as ChildProcess)) this.#onExit(1);
    }
  }

  #spawn(started: Started, environment: NodeJS.ProcessEnv): ChildProcess {
    const { lockFd } = started;
    const succession: Succession = {
      ...started,
      generation: ++this.#generation,
      lockFd: lockFd && LOCK_FD,
    };
    // This process watches npm, and relative paths keep their meaning.
    const own = { npm_lifecycle_event: undefined, INIT_CWD: callersFolder() };
    const [, program = '', ...flags] = process.argv;
    const command = program.endsWith('start.ts') ? [program] : [program, 'start'];
    const child = spawn(process.execPath, [...process.execArgv, ...command, ...flags], {
      // Its workerds hold its stderr too, so `close` comes only when they have exited as well.
      // An inherited stdout would become blocking for all that share it, whenever one of them starts or exits.
      stdio: ['ignore', 'pipe', 'pipe', 'ipc', lockFd ?? 'ignore'],
      env: { ...environment, ...own, [SUCCESSION_VARIABLE]: JSON.stringify(succession) },
    });
    this.#children.add(child);
    if (child.stdout) createInterface(child.stdout).on('line', this.onLine);
    child.stderr?.setEncoding('utf8').on('data', (data) => process.stderr.write(data));
    return child.on('close', (status) => {
      this.#children.delete(child);
      if (this.#current === child && !this.#isRestarting) this.#onExit(status ?? 1);
    });
  }

  /** Resolves with what went wrong, once one of the two serves alone or both have exited. */
  #handOver(old: Link, next: ChildProcess, environment: NodeJS.ProcessEnv): Promise<string | null> {
    const handles: SocketHandle[] = [];
    let [stderr, reason, isOldGone] = ['', '', false];
    let timer: NodeJS.Timeout | undefined;
    const abort = (why: string) => {
      reason ||= why;
      next.kill('SIGKILL');
    };
    // Longer than the successor's own limits, since this is for one that hangs.
    const limit = () => {
      clearTimeout(timer);
      timer = setTimeout(abort, 2 * startTimeoutMs(), 'the new process did not become ready in time');
    };
    return new Promise((resolve) => {
      const finish = (problem: string | null) => {
        clearTimeout(timer);
        // A socket that was waiting to be sent to a process that has exited would keep its port open.
        for (const handle of handles) handle.close();
        old.off('message', fromOld).off('close', onOldExit);
        next.off('message', fromNext).off('close', onNextExit).stderr?.off('data', collect);
        resolve(problem);
      };
      const fromOld = (message: Message, handle?: SocketHandle) => {
        if (handle) handles.push(handle);
        if (message.type === 'released') limit();
        if (message.type === 'refused') abort(message.reason);
        else if (message.type === 'resumed') finish(`${reason}; the old process keeps serving`);
        else send(next, message, handle);
      };
      const fromNext = (message: Message) => {
        clearTimeout(timer);
        if (message.type === 'ready') [this.#current, this.#environment] = [next, environment];
        if (message.type === 'done') finish(message.problem);
        else if (isOldGone) onOldExit();
        else send(old, message);
      };
      const onOldExit = () => {
        isOldGone = true;
        if (this.#current === old) limit();
        if (this.#children.has(next)) send(next, { type: 'gone' });
        else finish(`${reason}, and the old process has exited`);
      };
      const onNextExit = (status: number | null, signal: string | null) => {
        reason ||= `the new process ended with ${signal ?? `status ${status}`}${causeIn(signal ? '' : stderr)}`;
        if (isOldGone || this.#current === next) finish(reason);
        else send(old, { type: 'failed' });
      };
      const collect = (data: string) => {
        stderr = (stderr + data).slice(-STDERR_CHARACTERS_MAX);
      };
      old.on('message', fromOld).on('close', onOldExit);
      next
        .on('message', fromNext)
        .on('close', onNextExit)
        .on('error', (error) => abort(sentenceOf(error)));
      next.stderr?.on('data', collect);
      limit();
    });
  }
}

/** The last message of Roundel or error of Node. */
function causeIn(stderr: string): string {
  const line = stderr.match(/^(?:roundel: |\w*Error\b).*/gm)?.at(-1);
  return line === undefined ? '' : `: ${line.replace(/^roundel: /, '')}`;
}
