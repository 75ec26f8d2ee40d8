// Reads the body of an API request as bytes or JSON, with a size limit and an idle timeout.
import { readDocument } from '../../core/config/read-document.ts';
import {
  API_IDLE_MS,
  type ReadLimits,
  readStream,
  StreamStalled,
  StreamTooLong,
  unlessStalled,
} from '../../runtime/read-stream.ts';
import { invalid, Problem } from './problem.ts';

/** A body that is too large is read up to this limit, so that the client gets to read the error. */
const DISCARD_MAX_BYTES = 32 * 1024 * 1024;
/** Up to this length, the idle timeout is a deadline for the whole body. */
const SHORT_BYTES_MAX = 16 * 1024;

/** Throws 413 if there are more than `maxBytes`, and 408 if the client stalls. */
export async function readBytes(
  request: Request,
  maxBytes: number,
  reserve?: ReadLimits['reserve'],
): Promise<Uint8Array> {
  const expectedBytes = Number(request.headers.get('content-length')) || 0;
  const isTooLarge = expectedBytes > maxBytes;
  try {
    // The runtime enforces the length, and reads a whole body much faster than a stream.
    if (expectedBytes > 0 && expectedBytes <= Math.min(maxBytes, SHORT_BYTES_MAX)) {
      return new Uint8Array(await unlessStalled(request.arrayBuffer(), API_IDLE_MS));
    }
    if (!request.body) return new Uint8Array();
    return await readStream(request.body, {
      idleMs: API_IDLE_MS,
      expectedBytes,
      maxBytes: isTooLarge ? 0 : maxBytes,
      drainBytes: DISCARD_MAX_BYTES,
      reserve,
    });
  } catch (error) {
    if (isTooLarge || error instanceof StreamTooLong) {
      const size = isTooLarge ? expectedBytes : `more than ${maxBytes}`;
      throw new Problem('too-large', `The body is too large: it has ${size} bytes, the limit is ${maxBytes}`);
    }
    if (error instanceof StreamStalled)
      throw new Problem('request-timeout', `Cannot read the body: ${error.message}`);
    throw error;
  }
}

export const JSON_MAX_BYTES = 1024 * 1024;

/** @param mayBeEmpty an empty body means `{}` */
export async function readJson(request: Request, mayBeEmpty = false): Promise<unknown> {
  const bytes = await readBytes(request, JSON_MAX_BYTES);
  if (mayBeEmpty && bytes.byteLength === 0) return {};
  const read = readDocument(bytes);
  if (read.type === 'unreadable') throw new Problem('bad-json', `Cannot read the body: it ${read.why}`);
  if (read.type === 'invalid') throw invalid(read.errors);
  return read.value;
}
