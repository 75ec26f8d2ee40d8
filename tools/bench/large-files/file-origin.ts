// An origin of large files with ranges and strong ETags. Their content comes from a seed, and takes no memory or disk.
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

export const MIB = 2 ** 20;
/** All files repeat one block. Its length is prime, so a slice in the wrong place differs from the right one. */
const PERIOD = 1_000_003;
const CHUNK_BYTES = 65_536;

export interface Version {
  readonly etag: string;
  readonly bytes: number;
  /** Counts up over all files, and selects the content. */
  readonly number: number;
  /** For each response. */
  readonly bytesPerSecond: number;
}

export class FileOrigin {
  url = '';
  /** Body bytes that its sockets have accepted. */
  sentBytes = 0;
  requests = 0;
  readonly #sentBytesByPath = new Map<string, number>();
  readonly #block: Buffer;
  readonly #files = new Map<string, Version>();
  readonly #server = createServer((request, response) => void this.#serve(request, response));
  #versions = 0;

  constructor(seed: number) {
    const block = createHash('shake128', { outputLength: PERIOD }).update(`${seed}`).digest();
    this.#block = Buffer.concat([block, block.subarray(0, CHUNK_BYTES)]);
  }

  async start(): Promise<string> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    this.url = `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
    return this.url;
  }

  sentBytesOf(path: string): number {
    return this.#sentBytesByPath.get(path) ?? 0;
  }

  stop(): void {
    this.#server.close().closeAllConnections();
  }

  /** Creates the file or replaces its content. Default: a new ETag. */
  publish(path: string, bytes: number, etag?: string, bytesPerSecond = Infinity): Version {
    const number = ++this.#versions;
    const version = { etag: etag ?? `"v${number}"`, bytes, number, bytesPerSecond };
    this.#files.set(path, version);
    return version;
  }

  /** Whether `received` is what the version has at `offset`. */
  matches(version: Version, offset: number, received: Buffer): boolean {
    for (let at = 0; at < received.length; at += CHUNK_BYTES) {
      const part = received.subarray(at, at + CHUNK_BYTES);
      if (!part.equals(this.#chunk(version, offset + at, part.length))) return false;
    }
    return true;
  }

  #chunk({ number }: Version, offset: number, bytesMax: number): Buffer {
    const start = (offset + 7_919 * number) % PERIOD;
    return this.#block.subarray(start, start + Math.min(bytesMax, CHUNK_BYTES));
  }

  async #serve({ url = '', headers }: IncomingMessage, response: ServerResponse): Promise<void> {
    const version = this.#files.get(url);
    // The labs probe other paths to see whether a proxy is up.
    if (version === undefined) return void response.end();
    this.requests++;
    const { etag, bytes, bytesPerSecond } = version;
    const startedAt = performance.now();
    const range =
      (headers['if-range'] ?? etag) === etag ? /^bytes=(\d+)-(\d*)$/.exec(headers.range ?? '') : null;
    const first = Number(range?.[1] ?? 0);
    const end = Math.min(bytes, range?.[2] ? Number(range[2]) + 1 : bytes);
    if (first >= end) return void response.writeHead(416, { 'Content-Range': `bytes */${bytes}` }).end();
    response.writeHead(range ? 206 : 200, {
      ETag: etag,
      'Accept-Ranges': 'bytes',
      'Cache-Control': 'max-age=86400',
      'Content-Type': 'video/mp4',
      'Content-Length': end - first,
      ...(range && { 'Content-Range': `bytes ${first}-${end - 1}/${bytes}` }),
    });
    for (let at = first; at < end; at += CHUNK_BYTES) {
      const chunk = this.#chunk(version, at, end - at);
      if (await new Promise((resolve) => response.write(chunk, resolve))) return;
      this.sentBytes += chunk.length;
      this.#sentBytesByPath.set(url, this.sentBytesOf(url) + chunk.length);
      const aheadMs = startedAt + (1_000 * (at + chunk.length - first)) / bytesPerSecond - performance.now();
      if (aheadMs > 0) await sleep(aheadMs);
    }
    response.end();
  }
}
