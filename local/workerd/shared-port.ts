// Lets several workerd processes listen on one port with SO_REUSEPORT: each has a socket of its own there, and the
// kernel gives every new connection to one of them. Only Node can open such sockets; workerd inherits them.
import { lookup } from 'node:dns/promises';
import { createServer, type Server } from 'node:net';

/** The kernel caps it at its own maximum. Node's default of 511 drops connections in a spike. */
const BACKLOG = 65_535;

export interface SharedSocket {
  readonly port: number;
  /** For the process that takes the socket over. */
  readonly fd: number;
  /** Call it synchronously after spawning that process: this one must not accept connections. */
  close(): Promise<void>;
}

/**
 * One for each address that the host has, as workerd listens by itself.
 *
 * @param port 0 = any free one
 * @param isFirst nobody else may listen there: the system would give another product half of the connections
 */
export const openSharedSockets = (host: string, port: number, isFirst: boolean) =>
  openAll(host, port, { reusePort: true, isFirst });

/** Like `openSharedSockets`, for a port that only one process listens on. Works on every system. */
export const openExclusiveSockets = (host: string, port: number) =>
  openAll(host, port, { reusePort: false, isFirst: false });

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
      if (isFirst) {
        const alone = await openSocket(address, wanted, false);
        wanted = alone.port;
        // Not awaited: nobody else should have the time to open one in between.
        void alone.close();
      }
      opened.push(await openSocket(address, wanted, reusePort));
    }
    return opened;
  } catch (error) {
    for (const socket of opened) void socket.close();
    throw error;
  }
}

function openSocket(host: string, port: number, reusePort: boolean): Promise<SharedSocket> {
  return new Promise((resolve, reject) => {
    const server = createServer((connection) => connection.destroy());
    server.once('error', reject);
    server.listen({ host, port, reusePort, backlog: BACKLOG }, () => {
      const address = server.address();
      const fd = descriptorOf(server);
      if (fd === null || address === null || typeof address === 'string') {
        server.close();
        reject(new Error('This version of Node does not expose the descriptor of a socket'));
        return;
      }
      resolve({ port: address.port, fd, close: () => closed(server) });
    });
  });
}

const closed = (server: Server): Promise<void> => new Promise((resolve) => server.close(() => resolve()));

/** No function of Node's gives it. */
function descriptorOf(server: Server): number | null {
  const { _handle: handle } = server as unknown as { readonly _handle?: { readonly fd?: number } };
  return handle?.fd !== undefined && handle.fd >= 0 ? handle.fd : null;
}

/** False on macOS and Windows, and with a Node older than 22.12, which takes no notice of `reusePort`. */
export async function canSharePorts(): Promise<boolean> {
  const opened: SharedSocket[] = [];
  try {
    opened.push(await openSocket('127.0.0.1', 0, true));
    opened.push(await openSocket('127.0.0.1', opened[0]?.port ?? 0, true));
    return true;
  } catch {
    return false;
  } finally {
    for (const socket of opened) void socket.close();
  }
}
