// A value that was read from a shard, as a stream or in memory. Large values arrive as streams.
import type { KvFound, KvOpened } from '../../../durable-objects/interfaces/shard-replica.ts';
import { discard } from '../../runtime/discard.ts';
import { API_IDLE_MS, readStream } from '../../runtime/read-stream.ts';
import type { ShardFailure } from '../../shards/shard-call.ts';
import type { ValueMemory } from './value-memory.ts';

/** A stream breaks if its replica restarts. Another replica can then serve the read. */
const READS_MAX = 3;

/** Buffers the value within `memory`, and throws if that has no room. */
export async function readBuffered(
  memory: ValueMemory,
  read: () => Promise<KvOpened | ShardFailure>,
): Promise<KvFound | ShardFailure> {
  for (let reads = 1; ; reads++) {
    const found = await read();
    if (found.type !== 'found') return found;
    const { body, bodyBytes } = found;
    if (!(body instanceof ReadableStream)) return { ...found, body };
    await memory.hold('value', bodyBytes).catch((error) => {
      discard(body);
      throw error;
    });
    const whole = await readStream(body, { idleMs: API_IDLE_MS, expectedBytes: bodyBytes }).catch(() => null);
    if (whole?.byteLength === bodyBytes) return { ...found, body: whole };
    if (reads === READS_MAX) return { type: 'unavailable', detail: 'the shard did not send the whole value' };
  }
}

/** Has a known length, and fails if the value is truncated. */
export function valueStream({
  body,
  bodyBytes,
}: Extract<KvOpened, { type: 'found' }>): ReadableStream<Uint8Array> {
  if (body instanceof ReadableStream) return body.pipeThrough(new FixedLengthStream(bodyBytes));
  return new Blob(body === null ? [] : [body]).stream();
}

/** Copies only a view of a larger buffer. */
export function valueBuffer(bytes: Uint8Array): ArrayBuffer {
  return (bytes.byteLength === bytes.buffer.byteLength ? bytes : bytes.slice()).buffer as ArrayBuffer;
}
