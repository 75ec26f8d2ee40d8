// A helper Worker for self-hosted workerd, called only by the edge, which runs the runtime's own HTTP client over a
// socket.
//
// http://echo/ converts headers to bytes and back. JavaScript can only read and write them as UTF-8 ("Received header
// values are UTF-8 decoded", workerd #6927), while a copy of Headers keeps all bytes. So this Worker has the runtime
// itself write a message, over a connection that ends in `connect` below. A GET gets its own head back as the body; a
// POST gets its body back as the entire response, head included.
//
// http://upgrade/ opens a WebSocket to a backend (data-plane/origin/native-websocket.ts).
import * as sockets from 'cloudflare:sockets';

interface Env {
  /** This Worker. */
  readonly ITSELF: Fetcher;
}

/** Needs the compatibility flag "experimental", which only this Worker has. */
const { internalNewHttpClient } = sockets as unknown as {
  internalNewHttpClient(socket: Socket): Promise<Fetcher>;
};

export interface UpgradeTarget {
  readonly isTls: boolean;
  readonly hostname: string;
  readonly port: number;
  readonly serverName?: string | undefined;
  readonly url: string;
  readonly openMs: number;
}

export interface UpgradeFailure {
  readonly stage: 'connect' | 'timeout' | 'handshake';
  readonly message: string;
}

const HEAD_END = '\r\n\r\n';

export default {
  async fetch(request: Request, env: Env): Promise<Response> {
    // In the URL, because the headers are the client's.
    const to = new URL(request.url).searchParams.get('to');
    if (to !== null) return upgrade(request, JSON.parse(to));
    const client = await internalNewHttpClient(env.ITSELF.connect('echo:80'));
    return client.fetch('http://echo/', request);
  },

  async connect(socket: Socket): Promise<void> {
    const writer = socket.writable.getWriter();
    let text = '';
    for await (const piece of socket.readable as ReadableStream<Uint8Array>) {
      for (const byte of piece) text += String.fromCharCode(byte);
      const response = responseTo(text);
      if (response === null) continue;
      await writer.write(Uint8Array.from(response, (character) => character.charCodeAt(0)));
      break;
    }
    await writer.close();
  },
};

async function upgrade(
  { headers }: Request,
  { isTls, serverName, url, openMs, ...address }: UpgradeTarget,
): Promise<Response> {
  let stage: UpgradeFailure['stage'] = 'connect';
  try {
    // As in runtime/open-socket.ts, which this file cannot import: it is shipped by itself.
    const secureTransport = serverName === undefined ? (isTls ? 'on' : 'off') : 'starttls';
    const first = sockets.connect(address, { secureTransport, allowHalfOpen: true });
    const socket = serverName === undefined ? first : first.startTls({ expectedServerHostname: serverName });
    for (const ending of [first.opened, first.closed, socket.closed]) ending.catch(() => {});
    await new Promise((resolve, reject) => {
      const timer = setTimeout(() => {
        stage = 'timeout';
        reject(new Error('connection timed out'));
      }, openMs);
      socket.opened.then(resolve, reject).finally(() => clearTimeout(timer));
    });
    stage = 'handshake';
    const client = await internalNewHttpClient(socket);
    return await client.fetch(url, { headers, redirect: 'manual', encodeResponseBody: 'manual' });
  } catch (error) {
    // The runtime would log a thrown error.
    const failure: UpgradeFailure = {
      stage,
      message: error instanceof Error ? error.message : String(error),
    };
    return Response.json(failure, { status: 502, headers: { 'roundel-upgrade-failed': '1' } });
  }
}

/** The request has one character for each byte. null while it is incomplete. */
function responseTo(request: string): string | null {
  const end = request.indexOf(HEAD_END);
  if (end === -1) return null;
  const head = request.slice(0, end);
  if (head.startsWith('GET ')) return `HTTP/1.1 200 OK\r\nContent-Length: ${end}${HEAD_END}${head}`;
  const bodyBytes = Number(/\r\ncontent-length: (\d+)/i.exec(head)?.[1]);
  const body = request.slice(end + HEAD_END.length);
  return body.length < bodyBytes ? null : body;
}
