// Responds to a request whose body is still arriving, as nginx's `lingering_close` does. When a response ends, the
// runtime closes a connection with much unread data, and a client that is still writing gets a reset instead of the
// response. So the response is sent in full, but its stream ends only after the rest of the body has been read and
// discarded, up to limits on time and size.
import { streamChunks } from './read-stream.ts';
import { within } from './waiting.ts';

const LINGER_MS = 30_000;
const LINGER_IDLE_MS = 5_000;
const LINGER_BYTES_MAX = 128 * 1024 * 1024;

/** Makes the current reader of a request body release its lock on the stream. */
export type Release = () => Promise<void>;

/** `response` has a short body that is in memory. `release`: null if nothing is reading `upload`. */
export async function withLingeringClose(
  response: Response,
  upload: ReadableStream<Uint8Array>,
  release: Release | null = null,
): Promise<Response> {
  if (upload.locked && release === null) return response;
  if (response.body === null) {
    await discardRemainder(upload, release);
    return response;
  }
  const bytes = new Uint8Array(await response.arrayBuffer());
  // With Content-Length, the client does not wait for the end of the stream.
  const { readable, writable } = new FixedLengthStream(bytes.byteLength);
  const writer = writable.getWriter();
  Promise.all([writer.write(bytes), discardRemainder(upload, release)])
    .then(() => writer.close())
    .catch(() => {});
  return new Response(readable, response);
}

/** Never rejects. */
async function discardRemainder(upload: ReadableStream<Uint8Array>, release: Release | null): Promise<void> {
  const endsAt = Date.now() + LINGER_MS;
  let bytes = 0;
  try {
    if (release !== null) await within(release(), LINGER_IDLE_MS);
    for await (const chunk of streamChunks(upload, LINGER_IDLE_MS)) {
      bytes += chunk.byteLength;
      if (bytes > LINGER_BYTES_MAX || Date.now() > endsAt) return;
    }
  } catch {
    // The client has stalled or gone.
  }
}
