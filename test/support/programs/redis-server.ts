// Runs an empty local Redis server on a Unix socket, as the reference for differential tests.
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { waitUntil } from '../wait-until.ts';
import { programPath } from './program-path.ts';

export interface RedisServer {
  connect(): Promise<WireClient>;
  stop(): Promise<void>;
}

export async function startRedisServer(): Promise<RedisServer> {
  const program = programPath('redis-server');
  const folder = mkdtempSync(join(tmpdir(), 'redis-'));
  const socket = join(folder, 'redis.sock');
  const options = [
    '--port',
    '0',
    '--unixsocket',
    socket,
    '--save',
    '',
    '--appendonly',
    'no',
    '--dir',
    folder,
  ];
  const server = spawn(program, options, { stdio: 'ignore' });
  const ended = new Promise((resolve) => server.once('exit', resolve));
  // The socket file exists before the server listens.
  (await waitUntil(() => wireClient({ path: socket }).catch(() => null))).close();
  return {
    connect: () => wireClient({ path: socket }),
    async stop() {
      server.kill();
      await ended;
      rmSync(folder, { recursive: true, force: true });
    },
  };
}

/** A parsed reply, tagged with its RESP type where JavaScript has no equivalent. */
export type WireReply = null | number | string | { readonly [type: string]: unknown } | WireReply[];

export interface WireClient {
  call(args: readonly string[]): Promise<WireReply>;
  /** Sends the commands in one write. */
  pipeline(commands: readonly (readonly string[])[]): Promise<WireReply[]>;
  close(): void;
}

/** UTF-8, in which the lone surrogates U+DC80 to U+DCFF stand for single bytes. */
export const binaryOf = (text: string): string =>
  text.replace(/[\udc80-\udcff]|[^\udc80-\udcff]+/gu, (part) =>
    part.isWellFormed()
      ? Buffer.from(part).toString('latin1')
      : String.fromCharCode(part.charCodeAt(0) & 0xff),
  );

/** A raw RESP client. Unlike a client library, it converts neither commands nor replies. */
export async function wireClient(address: { path: string } | { port: number }): Promise<WireClient> {
  const socket: Socket = connect({ host: '127.0.0.1', ...address });
  await new Promise((resolve, reject) => socket.once('connect', resolve).once('error', reject));
  let received = '';
  const waiting: ((reply: WireReply) => void)[] = [];
  socket.setEncoding('latin1').on('data', (text: string) => {
    received += text;
    for (let read = readReply(received); read !== null; read = readReply(received)) {
      received = received.slice(read.end);
      waiting.shift()?.(read.reply);
    }
  });
  const client: WireClient = {
    call(args) {
      const bytes = args.map(binaryOf);
      const request = bytes.map((arg) => `$${arg.length}\r\n${arg}\r\n`).join('');
      socket.write(`*${args.length}\r\n${request}`, 'latin1');
      return new Promise((resolve) => waiting.push(resolve));
    },
    pipeline(commands) {
      socket.cork();
      const replies = commands.map(client.call);
      socket.uncork();
      return Promise.all(replies);
    },
    close: () => socket.destroy(),
  };
  return client;
}

/** Returns null if the reply is incomplete. */
export function readReply(text: string, at = 0): { reply: WireReply; end: number } | null {
  const lineEnd = text.indexOf('\r\n', at);
  if (lineEnd < 0) return null;
  const [type, line, end] = [text[at] ?? '', text.slice(at + 1, lineEnd), lineEnd + 2];
  if (type === ':') return { reply: Number(line), end };
  if (type === ',') return { reply: { double: line }, end };
  if (type === '*' && line === '-1') return { reply: { nullArray: true }, end };
  if (type === '_' || line === '-1') return { reply: null, end };
  if (type === '+' || type === '-') return { reply: { [type === '+' ? 'status' : 'error']: line }, end };
  const length = Number(line);
  if (type === '$') {
    if (text.length < end + length + 2) return null;
    return { reply: text.slice(end, end + length), end: end + length + 2 };
  }
  const parts: WireReply[] = [];
  let partAt = end;
  for (let i = 0; i < (type === '%' ? 2 * length : length); i++) {
    const part = readReply(text, partAt);
    if (part === null) return null;
    parts.push(part.reply);
    partAt = part.end;
  }
  return { reply: type === '*' ? parts : { [type === '%' ? 'map' : 'set']: parts }, end: partAt };
}
