// Responds to the connections that the supervisor takes in place of a full workerd process. Visitors get 503, and Redis
// clients an error. It works on raw sockets, because a refusal must cost far less CPU time than a request.
import type { Socket } from 'node:net';
import type { Protocol } from '../../workerd/edge-processes.ts';
import { AdminRelay, type RelayOptions } from './admin-relay.ts';

const TEXT = 'The server is overloaded. Try again shortly.\n';
const HEAD =
  'HTTP/1.1 503 Service Unavailable\r\nRetry-After: 1\r\nCache-Control: no-store\r\nConnection: close\r\n' +
  `Content-Type: text/plain\r\nContent-Length: ${TEXT.length}\r\n\r\n`;
const RESPONSES = { http: HEAD + TEXT, redis: '-ERR max number of clients reached\r\n' };

/** A client has this long to send its request, and as long again to read the refusal. */
const PATIENCE_MS = 2_000;

export interface RefusalOptions extends RelayOptions {
  readonly onRefusal: () => void;
}

export class Refusals {
  readonly #options: RefusalOptions;
  readonly #relay: AdminRelay;
  /** Oldest first, and without those that the relay has accepted. */
  readonly #open = new Map<Socket, { readonly protocol: Protocol; readonly timer: NodeJS.Timeout }>();

  constructor(options: RefusalOptions) {
    this.#options = options;
    this.#relay = new AdminRelay(options, {
      accept: (socket) => this.#forget(socket),
      refuse: (socket, method) => this.#refuse(socket, method === 'HEAD' ? HEAD : RESPONSES.http),
    });
  }

  take(socket: Socket, protocol: Protocol): void {
    const [oldest] = this.#open.size >= this.#options.connectionsMax ? this.#open.keys() : [];
    if (oldest) this.#close(oldest);
    const timer = setTimeout(() => {
      if (socket.writableEnded) this.#close(socket);
      else this.#refuse(socket, RESPONSES[protocol]);
    }, PATIENCE_MS).unref();
    this.#open.set(socket, { protocol, timer });
    socket.on('error', () => {}).on('close', () => this.#forget(socket));
    socket.once('data', (bytes: Buffer) =>
      protocol === 'redis' ? this.#refuse(socket, RESPONSES.redis) : this.#read(socket, bytes),
    );
  }

  #read(socket: Socket, bytes: Buffer): void {
    if (socket.writableEnded) return;
    const [method, target] = bytes.toString('latin1', 0, 256).split(' ', 2);
    if (target?.startsWith(this.#options.prefix)) this.#relay.take(socket, bytes);
    else this.#refuse(socket, method === 'HEAD' ? HEAD : RESPONSES.http);
  }

  /** Closing with an unread request would reset the connection, and the client could lose the response. */
  #refuse(socket: Socket, response: string): void {
    if (socket.writableEnded) return;
    this.#options.onRefusal();
    this.#open.get(socket)?.timer.refresh();
    socket.end(response).resume();
  }

  #close(socket: Socket): void {
    this.#refuse(socket, RESPONSES[this.#open.get(socket)?.protocol ?? 'http']);
    this.#forget(socket);
    socket.destroy();
  }

  #forget(socket: Socket): void {
    clearTimeout(this.#open.get(socket)?.timer);
    this.#open.delete(socket);
  }
}
