// Writes to a client of the APIs no faster than it reads, and gives up on one that has stopped.
import { API_IDLE_MS, unlessStalled } from './read-stream.ts';

/** Closes the stream, or aborts it if either side fails or stalls. Never rejects. */
export async function writeStream(
  chunks: AsyncIterable<Uint8Array>,
  to: WritableStream<Uint8Array>,
): Promise<void> {
  const writer = to.getWriter();
  try {
    for await (const chunk of chunks) await unlessStalled(writer.write(chunk), API_IDLE_MS);
    await unlessStalled(writer.close(), API_IDLE_MS);
  } catch (error) {
    // Not awaited: it waits for the pending write.
    writer.abort(error).catch(() => {});
  }
}
