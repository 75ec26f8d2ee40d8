// Takes the new connections to an address away from full workerd processes, which cannot be told to stop accepting for
// a while. The kernel sends them to the SO_REUSEPORT sockets of the other processes, or else to one of the supervisor's.
import { BoundSocket, createServer, type Socket } from 'node:net';
import type { SharedSocket } from '../../workerd/shared-port.ts';
import { canCallOnSockets, findNumbers, queueLengthOf, selectNumbers } from '../../workerd/socket-calls.ts';

const BACKLOG = 4_096;
/** Closing a socket resets the connections that are being opened, so it stays this long after it was last selected. */
const LINGER_MS = 1_000;
/** The numbers of the sockets are looked up again at this interval, since the sockets of another supervisor come and go in a restart. */
const RENEW_MS = 1_000;

function listen(host: string, port: number, onConnection?: (connection: Socket) => void) {
  const handle = new BoundSocket({ host, port, reusePort: true });
  const bound = { fd: handle.fd(), port: handle.address().port };
  const server = createServer({ allowHalfOpen: true }, onConnection).on('error', () => {});
  // With a handle, Node ignores a `backlog` among the options.
  return { ...bound, server: server.listen({ handle }, BACKLOG).unref() };
}

/** Why this system cannot divert connections, or null. It tries on a port of its own. */
export function whyNoDiversion(): string | null {
  if (process.platform !== 'linux') return 'it needs Linux';
  if (!canCallOnSockets) return `Node ${process.versions.node} has no usable node:ffi here`;
  const opened: ReturnType<typeof listen>[] = [];
  try {
    for (let i = 0; i < 2; i++) opened.push(listen('127.0.0.1', opened[0]?.port ?? 0));
    const fds = opened.map(({ fd }) => fd);
    return findNumbers(fds).size === 2 ? null : 'this kernel cannot select among the sockets of a port';
  } catch {
    return 'this kernel cannot share a port';
  } finally {
    for (const { server } of opened) server.close();
  }
}

export class Diversion {
  readonly #onConnection: (connection: Socket) => void;
  #own: ReturnType<typeof listen> | null = null;
  #neededAt = 0;
  /** The kernel's number of each socket, by descriptor, and the sockets that there were then. */
  #found = { numbers: new Map<number, number>(), among: '', at: 0 };
  /** What the kernel was last told. Null while it spreads the connections as usual. */
  #selection: string | null = null;
  #sockets: readonly SharedSocket[] = [];

  /** `onConnection` gets those that no process has room for. */
  constructor(onConnection: (connection: Socket) => void) {
    this.#onConnection = onConnection;
  }

  /** Call it at each check, with workerd's sockets at the address. Throws if its own socket does not open. */
  update(sockets: readonly SharedSocket[], withRoom: readonly SharedSocket[]): void {
    const [first] = sockets;
    if (first === undefined) return;
    const nowMs = performance.now();
    this.#sockets = sockets;
    if (withRoom.length === 0) {
      this.#own ??= listen(first.host, first.port, this.#onConnection);
      this.#neededAt = nowMs;
    }
    if (this.#own && nowMs - this.#neededAt > LINGER_MS && queueLengthOf(this.#own.fd) === 0) {
      this.#own.server.close();
      this.#own = null;
    }
    if (this.#own === null && withRoom.length === sockets.length) {
      this.end();
      return;
    }
    const own = this.#own ? [this.#own] : [];
    const among = `${sockets.map(({ inode }) => inode)} ${this.#own?.fd}`;
    if (among !== this.#found.among || nowMs - this.#found.at >= RENEW_MS) {
      // A socket whose queue is full does not respond, and is taken to have kept its number.
      const numbers = new Map([
        ...this.#found.numbers,
        ...findNumbers([...sockets, ...own].map(({ fd }) => fd)),
      ]);
      [this.#found, this.#selection] = [{ numbers, among, at: nowMs }, null];
    }
    const wanted = (withRoom.length > 0 ? withRoom : own).flatMap(
      ({ fd }) => this.#found.numbers.get(fd) ?? [],
    );
    if (`${wanted}` !== this.#selection) selectNumbers(first.fd, wanted);
    this.#selection = `${wanted}`;
  }

  /** Lets the kernel spread the connections as usual. */
  end(): void {
    const socket = this.#own ?? this.#sockets.find(({ isOpen }) => isOpen);
    if (this.#selection !== null && socket) selectNumbers(socket.fd, []);
    this.#own?.server.close();
    [this.#own, this.#selection] = [null, null];
  }
}
