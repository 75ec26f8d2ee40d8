// Takes the new connections to an address away from workerd, which cannot be told to stop accepting for a while.
//
// The supervisor opens further SO_REUSEPORT sockets on that address. The kernel numbers the sockets of an address from
// 0, and a BPF program sends every new connection to a number above those of workerd. While no socket has that number,
// the kernel spreads the connections as usual. So opening the further sockets diverts the connections, and closing them,
// or the death of the supervisor, ends that.
import { once } from 'node:events';
import { createServer, type Server, type Socket } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { SharedSocket } from '../../workerd/shared-port.ts';
import { selectSocket } from '../../workerd/socket-calls.ts';

const BACKLOG = 4_096;
/** Node accepts one connection in each turn. A flood that never lets the queue run empty must not keep a socket open. */
const CLOSING_TURNS_MAX = 2 * BACKLOG;

/** Whether each socket that has been prepared has got the program. */
const hasProgram = new WeakMap<SharedSocket, boolean>();

/** A restart can leave the sockets of two supervisors side by side. */
const numberAbove = (processes: number): number => 2 * processes;

/** Call it before the first overload, since it takes a while. `processes`: how many listen at that address at most. */
export function prepareDiversion(socket: SharedSocket, processes: number): void {
  if (!hasProgram.has(socket)) hasProgram.set(socket, selectSocket(socket.fd, numberAbove(processes)));
}

export class Diversion {
  readonly #servers: Server[];

  /** `socket`: one of workerd's at that address, which has been prepared. */
  static async open(
    socket: SharedSocket,
    processes: number,
    onConnection: (connection: Socket) => void,
  ): Promise<Diversion> {
    const diversion = new Diversion(numberAbove(processes) + 1, onConnection);
    const address = { host: socket.host, port: socket.port, reusePort: true, backlog: BACKLOG };
    try {
      await Promise.all(diversion.#servers.map((server) => once(server.listen(address), 'listening')));
    } catch (error) {
      await diversion.close();
      throw error;
    }
    // Release 0.7.0 opened a single process's socket without SO_REUSEPORT, and a restart keeps it.
    if (!hasProgram.get(socket) && socket.isOpen)
      hasProgram.set(socket, selectSocket(socket.fd, numberAbove(processes)));
    return diversion;
  }

  private constructor(sockets: number, onConnection: (connection: Socket) => void) {
    this.#servers = Array.from({ length: sockets }, () =>
      createServer({ allowHalfOpen: true }, onConnection)
        .on('error', () => {})
        .unref(),
    );
  }

  /** The idle sockets close first, which ends the diversion. The busy one then gets only its share of the connections. */
  async close(): Promise<void> {
    await Promise.all(this.#servers.map(closeWhenIdle));
  }
}

/** Closing a socket resets the connections in its accept queue, so this waits for a turn in which none arrives. */
async function closeWhenIdle(server: Server): Promise<void> {
  let hasAccepted = true;
  server.on('connection', () => {
    hasAccepted = true;
  });
  // The first turn may end without a poll for connections.
  await nextTurn();
  for (let turns = 0; hasAccepted && turns < CLOSING_TURNS_MAX; turns++) {
    hasAccepted = false;
    await nextTurn();
  }
  server.close();
}
