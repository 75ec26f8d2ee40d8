// The backends of all sites. They record each request, hold back responses on demand, and time out as the site says.
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { headersOf } from '../origins.ts';
import { type OriginUrls, PROBE_PATH } from './config.ts';
import { contentOf } from './content.ts';
import { DOWNLOAD, UPLOAD_PATHS } from './odd-clients.ts';
import { replyTo } from './replies.ts';
import type { Reply, Run } from './types.ts';

const PIECE_BYTES = 262_144;

/** Holds back a part of one response. */
export interface Hold {
  readonly part: 'head' | 'body';
  readonly released: Promise<void>;
  onHeld(): void;
}

/** An upload or download as the origin sees it. */
export interface OriginTransfer {
  readonly response: ServerResponse;
  /** Received, or taken by the socket. */
  bytes: number;
}

export class Origins {
  readonly #servers: Server[] = [];
  readonly #now: () => Date;
  #runs = new Map<string, Run>();
  /** Requests by run, phase and client. */
  readonly #counts = new Map<string, number>();
  /** Both by the request's `X-Trace`. */
  readonly holds = new Map<string, Hold>();
  readonly transfers = new Map<string, OriginTransfer>();

  constructor(now: () => Date) {
    this.#now = now;
  }

  async start(): Promise<OriginUrls> {
    const backend = () => this.#listen((request, response) => this.#serve(request, response));
    return {
      backends: await Promise.all([backend(), backend(), backend()]),
      fallback: await this.#listen((request, response) =>
        request.resume().on('end', () => response.end('Sorry')),
      ),
    };
  }

  serveOnly(runs: readonly Run[]): void {
    this.#runs = new Map(runs.map((run) => [run.name, run]));
    for (const map of [this.#counts, this.holds, this.transfers]) map.clear();
  }

  stop(): void {
    for (const server of this.#servers) server.close().closeAllConnections();
  }

  async #listen(serve: (request: IncomingMessage, response: ServerResponse) => void): Promise<string> {
    const server = createServer({ keepAliveTimeout: 0, requestTimeout: 0 }, serve);
    this.#servers.push(server);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  #serve(request: IncomingMessage, response: ServerResponse): void {
    const { method = '', url: path = '' } = request;
    const headers = headersOf(request);
    const run = this.#runs.get((headers['x-forwarded-host'] ?? headers.host)?.split('.')[0] ?? '');
    response.setHeader('date', this.#now().toUTCString());
    if (!run) {
      response.writeHead(path === PROBE_PATH ? 200 : 421).end();
      return;
    }
    const trace = headers['x-trace'] ?? '';
    const isUpload = UPLOAD_PATHS.some((one) => one === path);
    if (isUpload || path.startsWith(DOWNLOAD.path)) {
      const transfer = { response, bytes: 0 };
      this.transfers.set(trace, transfer);
      if (isUpload) receiveUpload(request, transfer);
      else sendDownload(path, transfer);
      return;
    }
    const { site, phase } = run;
    const client = `${run.name} ${phase} ${headers['x-forwarded-for']}`;
    const count = (this.#counts.get(client) ?? 0) + 1;
    this.#counts.set(client, count);
    const reply = replyTo(site, phase, { method, path, headers, count });
    run.fetches.push({ requestId: Number(trace.split(' ')[1]) || null, phase, path, status: reply.status });
    const hold = this.holds.get(trace);
    this.holds.delete(trace);
    request.resume().on('end', () => send(response, reply, site.origin.isChunked || method === 'HEAD', hold));
  }
}

async function send(
  response: ServerResponse,
  reply: Reply,
  omitsLength: boolean,
  hold?: Hold,
): Promise<void> {
  const { status, headers, body } = reply;
  if (hold?.part === 'head') {
    hold.onHeld();
    await hold.released;
  }
  if (status === 0) return void response.socket?.resetAndDestroy();
  response.writeHead(status, {
    ...headers,
    ...(!omitsLength && status !== 304 && { 'content-length': body.length }),
  });
  if (hold?.part !== 'body' || body.length === 0) return void response.end(body);
  response.write(body.subarray(0, body.length >> 1));
  hold.onHeld();
  await hold.released;
  response.end(body.subarray(body.length >> 1));
}

/** Ends its response with the number of bytes that were right. */
function receiveUpload(request: IncomingMessage, transfer: OriginTransfer): void {
  const { response } = transfer;
  let rightBytes = 0;
  if (request.url === UPLOAD_PATHS[1]) response.write('started ');
  request.on('data', (piece: Buffer) => {
    if (piece.equals(contentOf('upload', transfer.bytes, piece.length))) rightBytes += piece.length;
    transfer.bytes += piece.length;
  });
  request.on('end', () => response.end(`received ${rightBytes}`));
}

function sendDownload(path: string, transfer: OriginTransfer): void {
  const { response } = transfer;
  response.writeHead(200, {
    'content-length': DOWNLOAD.bytes,
    'cache-control': 'public, max-age=3600',
    etag: '"1"',
    'accept-ranges': 'bytes',
  });
  const sendPiece = (): void => {
    if (transfer.bytes === DOWNLOAD.bytes) return void response.end();
    response.write(contentOf(path, transfer.bytes, PIECE_BYTES), (error) => {
      if (error || response.destroyed) return;
      transfer.bytes += PIECE_BYTES;
      setImmediate(sendPiece);
    });
  };
  sendPiece();
}
