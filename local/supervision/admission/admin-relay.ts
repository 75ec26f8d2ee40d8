// Keeps the admin API reachable while the supervisor refuses connections. It answers the readiness probe itself, and
// passes a few other calls at a time to workerd's Unix socket.
import { createHash, timingSafeEqual } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { pipeline } from 'node:stream';
import { isControlPlane, splitUrl } from '../../../core/http/url/control-prefix.ts';
import { Agent, createServer, request } from '../../support/http.ts';

/** Calls at a time to a process, for each token. Key-value calls and those without a token share one more such limit. */
const CALLS_MAX = 16;
/** Applications may use the admin token for key-value calls, and those may be the overload. */
const KEY_VALUE = /^\/(v1\/kv|redis)\//;
const IDLE_TIMEOUT_MS = 120_000;

export interface RelayOptions {
  readonly prefix: string;
  readonly adminHost: string | undefined;
  readonly tokens: readonly string[];
  /** The supervisor has a limit on descriptors too. */
  readonly connectionsMax: number;
  /** The Unix socket of a process that takes admin calls. */
  readonly socketPath: () => string | null;
  readonly isReady: () => boolean;
}

/** What becomes of a connection. */
interface Outcomes {
  accept(socket: Socket): void;
  refuse(socket: Socket, method: string | undefined): void;
}

interface Lane {
  /** With those that wait. */
  calls: number;
  readonly callsMax: number;
  readonly agent: InstanceType<typeof Agent>;
}

const digestOf = (text: string): Buffer => createHash('sha256').update(text).digest();

export class AdminRelay {
  readonly #options: RelayOptions;
  readonly #outcomes: Outcomes;
  /** One for each token, whose further calls wait in the agent. Nobody can crowd out the holder of another token. */
  readonly #lanes: readonly (Lane & { readonly digest: Buffer })[];
  readonly #shared: Lane = { calls: 0, callsMax: CALLS_MAX, agent: new Agent() };
  /** Only the first request of a connection counts, since its response closes the connection. */
  readonly #taken = new WeakSet<Socket>();
  readonly #parser = createServer((incoming, response) => this.#handle(incoming, response));

  constructor(options: RelayOptions, outcomes: Outcomes) {
    this.#options = options;
    this.#outcomes = outcomes;
    this.#lanes = options.tokens.map((token) => ({
      digest: digestOf(token),
      calls: 0,
      callsMax: options.connectionsMax / 2,
      agent: new Agent({ maxSockets: CALLS_MAX }),
    }));
  }

  /** `bytes`: what has been read from the socket. */
  take(socket: Socket, bytes: Buffer): void {
    this.#taken.add(socket);
    socket.pause().unshift(bytes);
    this.#parser.emit('connection', socket);
    socket.resume();
  }

  #handle(incoming: IncomingMessage, response: ServerResponse): void {
    const { prefix, adminHost, isReady } = this.#options;
    const { socket, method, headers } = incoming;
    if (!this.#taken.delete(socket) || socket.writableEnded) return;
    const url = `http://${headers.host}${incoming.url}`;
    const path = splitUrl(url).path.slice(prefix.length);
    // The routes must get no request this way, because their access rules would not know the client's address.
    const isAdmin =
      splitUrl(url).host === headers.host &&
      isControlPlane(url, { ROUNDEL_PREFIX: prefix, ROUNDEL_ADMIN_HOST: adminHost ?? '' });
    const given = digestOf(headers.authorization?.replace(/^bearer +/i, '') ?? '');
    const own = this.#lanes.find(({ digest }) => timingSafeEqual(digest, given));
    const lane = own && !KEY_VALUE.test(path) ? own : this.#shared;
    const socketPath = this.#options.socketPath();
    // These would keep their places for good.
    const isEndless = headers.upgrade !== undefined || /[?&]watch=/.test(url);
    response.setHeader('Connection', 'close');
    if (isAdmin && path === '/ready') {
      const ready = isReady();
      const json = { 'Content-Type': 'application/json', 'Cache-Control': 'no-store' };
      response.writeHead(ready ? 200 : 503, json).end(JSON.stringify({ ready }));
    } else if (isAdmin && !isEndless && socketPath !== null && lane.calls < lane.callsMax) {
      this.#outcomes.accept(socket);
      lane.calls++;
      socket.setTimeout(IDLE_TIMEOUT_MS).once('close', () => lane.calls--);
      pass(incoming, response, socketPath, lane);
    } else this.#outcomes.refuse(incoming.resume().socket, method);
  }
}

/** A failure closes the connection without a response, since workerd may have run the call. */
function pass(
  incoming: IncomingMessage,
  response: ServerResponse,
  socketPath: string,
  { agent }: Lane,
): void {
  // Node has answered `Expect` already.
  const { expect: _, ...headers } = incoming.headers;
  const sent = request({
    socketPath,
    method: incoming.method,
    path: incoming.url,
    headers: { ...headers, connection: 'close' },
    agent,
  });
  sent.on('error', () => response.headersSent || response.destroy());
  sent.on('response', (reply) => {
    response.writeHead(reply.statusCode ?? 502, { ...reply.headers, connection: 'close' }).flushHeaders();
    pipeline(reply, response, () => {});
  });
  response.on('close', () => sent.destroy());
  incoming.pipe(sent);
}
