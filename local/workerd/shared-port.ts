// Lets several workerd processes listen on one port with SO_REUSEPORT: each has a socket of its own there, and the
// kernel gives every new connection to one of them. Only Node can open such sockets; workerd inherits them.
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { fstatSync, renameSync } from 'node:fs';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { connectionsMaxOf } from '../../core/support/overload/connection-budget.ts';
import { duplicate, type SocketHandle, withoutAccepting } from './guard.ts';
import { descriptorLimit } from './process-table.ts';

/**
 * The kernel caps it at its own maximum. Node's default of 511 drops connections in a spike. workerd accepts a whole
 * queue at once, so that must fit its descriptors. The kernel keeps as many connections that have sent nothing yet.
 */
const BACKLOG = Math.min(65_535, connectionsMaxOf(descriptorLimit()));

/** There the supervisor shares every port while it refuses connections (local/supervision/admission/diversion.ts). */
const CAN_DIVERT = process.platform === 'linux';

/** A listening socket on which this process accepts nothing: connections wait for the workerd that inherits it. */
export class SharedSocket {
  readonly port: number;
  readonly fd: number;
  readonly handle: SocketHandle;
  #owner: Pick<SocketHandle, 'close'>;
  #isResetting = false;
  #closed: Promise<void> | null = null;

  constructor(port: number, handle: SocketHandle) {
    this.port = port;
    this.fd = handle.fd;
    this.handle = handle;
    this.#owner = handle;
  }

  get isOpen(): boolean {
    return this.#closed === null;
  }

  /** The IP address of an open TCP socket. */
  get host(): string {
    const name = { address: '' };
    this.handle.getsockname(name);
    return name.address;
  }

  /** Identifies the socket in the kernel's tables. 0 once it is closed. */
  get inode(): number {
    return this.isOpen ? fstatSync(this.fd).ino : 0;
  }

  /** The socket listens until all its copies are closed. */
  async copy(): Promise<SharedSocket> {
    return new SharedSocket(this.port, await duplicate(this.handle));
  }

  /** Accepts connections until `close`, and resets them. */
  resetConnections(): void {
    if (!this.isOpen || this.#isResetting) return;
    this.#isResetting = true;
    this.#owner = createServer((socket) => socket.on('error', () => {}).resetAndDestroy())
      .on('error', () => {})
      .listen(this.#owner);
  }

  /** A second call does nothing. */
  close(): Promise<void> {
    this.#closed ??= new Promise((resolve) => this.#owner.close(() => resolve()));
    return this.#closed;
  }
}

/**
 * One for each address that the host has, as workerd listens by itself.
 *
 * @param port 0 = any free one
 * @param isFirst nobody else may listen there: the system would give another product half of the connections
 */
export const openSharedSockets = (host: string, port: number, isFirst: boolean) =>
  openAll(host, port, { reusePort: true, isFirst });

/** Like `openSharedSockets`, for a port that only one workerd listens on. Works on every system. */
export const openExclusiveSockets = (host: string, port: number) =>
  openAll(host, port, { reusePort: CAN_DIVERT, isFirst: CAN_DIVERT });

/** Takes the path of a Unix socket at once: no connection in between is refused. */
export async function replaceUnixSocket(path: string): Promise<SharedSocket> {
  const handle = await withoutAccepting(async () => {
    const server = createServer((connection) => connection.destroy()).listen(`${path}.next`);
    await once(server, 'listening');
    // Closing the server removes the path that it was opened with.
    renameSync(`${path}.next`, path);
    return server;
  });
  return new SharedSocket(0, handle);
}

async function openAll(
  host: string,
  port: number,
  { reusePort, isFirst }: { readonly reusePort: boolean; readonly isFirst: boolean },
): Promise<readonly SharedSocket[]> {
  const opened: SharedSocket[] = [];
  try {
    const found = await lookup(host, { all: true });
    for (const address of new Set(found.map(({ address }) => address))) {
      let wanted = opened[0]?.port ?? port;
      const handle = await withoutAccepting(async () => {
        if (isFirst) {
          const alone = await listen(address, wanted, false);
          wanted = portOf(alone);
          // Not awaited: nobody else should have the time to open one in between.
          alone.close();
        }
        const server = await listen(address, wanted, reusePort);
        wanted = portOf(server);
        return server;
      });
      opened.push(new SharedSocket(wanted, handle));
      if (!(handle.fd >= 0))
        throw new Error('This version of Node does not expose the descriptor of a socket');
    }
    return opened;
  } catch (error) {
    for (const socket of opened) void socket.close();
    throw error;
  }
}

function listen(host: string, port: number, reusePort: boolean): Promise<Server> {
  return new Promise((resolve, reject) => {
    const server = createServer((connection) => connection.destroy());
    server.once('error', reject);
    server.listen({ host, port, reusePort, backlog: BACKLOG }, () => resolve(server));
  });
}

const portOf = (server: Server): number => (server.address() as AddressInfo).port;

/** False on macOS and Windows. */
export async function canSharePorts(): Promise<boolean> {
  let first: Server | undefined;
  try {
    first = await listen('127.0.0.1', 0, true);
    (await listen('127.0.0.1', portOf(first), true)).close();
    return true;
  } catch {
    return false;
  } finally {
    first?.close();
  }
}
