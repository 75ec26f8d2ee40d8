// Sends one request of the features lab, and checks the response. Bodies of any length pass in pieces.
import assert from 'node:assert/strict';
import { Agent, type IncomingHttpHeaders, type IncomingMessage, request } from 'node:http';
import { Readable } from 'node:stream';

export const ETAG = '"same"';
export const EVENT = `data: ${'x'.repeat(40)}\n\n`;

export interface Exchange {
  readonly path: string;
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** The length of the request's body, which the origin must receive. */
  readonly sends?: number;
  readonly localAddress?: string;
  /** Default: 200. */
  readonly status?: number;
  /** The length of the response's body. */
  readonly bytes?: number;
  /** Headers that the response must have. */
  readonly has?: Readonly<Record<string, string>>;
}

const CHUNK = Buffer.alloc(65_536, 'x');
/** Idle connections end before workerd closes them, which could reset a request. */
const agent = new Agent({ keepAlive: true, timeout: 2_000 });

export function* chunks(bytes: number): Generator<Buffer> {
  for (let left = bytes; left > 0; left -= CHUNK.length) yield CHUNK.subarray(0, left);
}

export async function send(url: string, exchange: Exchange): Promise<IncomingHttpHeaders> {
  const { path, method = 'GET', sends, localAddress, status = 200, bytes, has } = exchange;
  const hasLength = sends && !exchange.headers?.['transfer-encoding'];
  const headers = { ...exchange.headers, ...(hasLength && { 'content-length': sends }) };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const sending = request(url + path, { method, headers, agent, localAddress }, resolve).on(
      'error',
      reject,
    );
    if (sends) Readable.from(chunks(sends)).pipe(sending);
    else sending.end();
  });
  let length = 0;
  for await (const data of response as AsyncIterable<Buffer>) length += data.length;
  assert.partialDeepStrictEqual(
    { status: response.statusCode, bytes: length, ...response.headers },
    { status, ...(bytes !== undefined && { bytes }), ...(sends && { 'x-received': `${sends}` }), ...has },
  );
  return response.headers;
}

/** The origin numbers its responses, so the same number means a hit in any cache. */
export const serialOf = async (url: string, exchange: Exchange) => (await send(url, exchange))['x-serial'];

/** A GET of that many bytes. */
export const page = (folder: string, bytes = 1_000): Exchange => ({ path: `/${folder}/${bytes}`, bytes });

export interface Server {
  readonly name: string;
  readonly pid: number;
  readonly url: string;
}

/** The side of a server that must answer `hit` with what it has stored for `miss`. */
export async function hitting({ url, ...server }: Server, miss: Exchange, hit = miss) {
  const has = { ...hit.has, 'x-serial': `${await serialOf(url, miss)}` };
  return { ...server, run: () => send(url, { ...hit, has }) };
}
