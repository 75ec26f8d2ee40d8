// The lab's client: reads a file or a range of it, and compares every byte with the origin's as it arrives.
import { get, type IncomingMessage } from 'node:http';
import type { FileOrigin, Version } from './file-origin.ts';

/** Cache keys contain the host, and the port changes with each start. */
export const HOST = 'files.test';
const IDLE_TIMEOUT_MS = 30_000;

export interface Read {
  readonly path: string;
  readonly range?: { readonly first: number; readonly bytes: number };
  /** The version that a response with this ETag must have. */
  versionOf(etag: string | undefined): Version | undefined;
  /** Called for each chunk, and awaited before the next is read. */
  onData?: ((length: number) => unknown) | undefined;
}

export interface ReadResult {
  /** "failed": an error, or a body that visibly ended early. What arrived of it was right. */
  readonly outcome: 'complete' | 'failed' | 'wrong';
  readonly version?: Version;
}

export async function readFile(url: string, origin: FileOrigin, read: Read): Promise<ReadResult> {
  const { path, range } = read;
  const first = range?.first ?? 0;
  const asked = range && `${first}-${first + range.bytes - 1}`;
  const response = await new Promise<IncomingMessage | null>((resolve) => {
    const headers = { Host: HOST, ...(asked && { Range: `bytes=${asked}` }) };
    const request = get(url + path, { headers, agent: false, timeout: IDLE_TIMEOUT_MS }, resolve);
    request.on('error', () => resolve(null)).on('timeout', () => request.destroy());
  });
  if (response === null) return { outcome: 'failed' };
  const { statusCode = 0, headers } = response;
  const version = read.versionOf(headers.etag);
  const contentRange = asked && `bytes ${asked}/${version?.bytes}`;
  if (!version || statusCode !== (range ? 206 : 200) || headers['content-range'] !== contentRange) {
    response.destroy();
    return { outcome: statusCode >= 500 ? 'failed' : 'wrong' };
  }
  let received = 0;
  try {
    for await (const chunk of response as AsyncIterable<Buffer>) {
      if (!origin.matches(version, first + received, chunk)) return { outcome: 'wrong', version };
      received += chunk.length;
      await read.onData?.(chunk.length);
    }
  } catch {
    return { outcome: 'failed', version };
  }
  return { outcome: received === (range ?? version).bytes ? 'complete' : 'wrong', version };
}

/** Publishes a file, and returns a function that reads it at `url` and throws unless all is right. */
export function published(
  origin: FileOrigin,
  url: string,
  path: string,
  bytes: number,
  bytesPerSecond?: number,
) {
  const version = origin.publish(path, bytes, undefined, bytesPerSecond);
  return async (range?: Read['range'], onData?: Read['onData']): Promise<void> => {
    const { outcome } = await readFile(url, origin, {
      path,
      ...(range && { range }),
      versionOf: () => version,
      onData,
    });
    if (outcome !== 'complete') throw new Error(`Cannot measure: a read of ${path} was ${outcome}`);
  };
}
