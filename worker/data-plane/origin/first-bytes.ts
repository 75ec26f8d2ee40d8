// Reads the first bytes of an origin's short body before anything goes to the client. Mostly they are the whole body.
// If they do not arrive, the request can still be retried at another backend.
import { discard } from '../../../runtime/discard.ts';
import { hasNoContent, type OriginResponse } from './origin-message.ts';

export type ChunkResult = ReadableStreamReadResult<Uint8Array>;

export interface FirstBytes {
  readonly reader: ReadableStreamBYOBReader;
  /** The first read, which may still be under way. */
  readonly read: Promise<ChunkResult>;
  /** The result of that read; null if it took too long. */
  readonly chunk: ChunkResult | null;
}

/** Longest body that counts as short. */
const SHORT_BYTES_MAX = 65_536;

/** Returns null if the body is not short. Otherwise calls `startTimeout`, which resolves when the timeout expires. */
export function readFirstBytes(
  method: string,
  { status, body, bodyBytes }: OriginResponse,
  startTimeout: () => Promise<null>,
): Promise<FirstBytes | 'broken'> | null {
  if (body === null || bodyBytes === null || bodyBytes === 0 || bodyBytes > SHORT_BYTES_MAX) return null;
  return method === 'HEAD' || hasNoContent(status) ? null : begin(body, bodyBytes, startTimeout());
}

async function begin(
  body: ReadableStream<Uint8Array>,
  bodyBytes: number,
  timeout: Promise<null>,
): Promise<FirstBytes | 'broken'> {
  const reader = body.getReader({ mode: 'byob' });
  const read = reader.read(new Uint8Array(bodyBytes));
  try {
    const chunk = await Promise.race([read, timeout]);
    return chunk?.done ? 'broken' : { reader, read, chunk };
  } catch {
    return 'broken';
  }
}

/** Cancels a body that will not be read. */
export function cancelBody({ body }: OriginResponse, first: FirstBytes | null): void {
  discard(first === null ? body : first.reader);
}

/** True if nothing of the body is still to come. */
export function isBodyComplete({ body, bodyBytes }: OriginResponse, first: FirstBytes | null): boolean {
  if (body === null || bodyBytes === 0) return true;
  return (first?.chunk?.value?.byteLength ?? 0) >= (bodyBytes ?? Number.POSITIVE_INFINITY);
}
