// The socket of a Redis client, on one machine: Cloudflare lets no TCP connections in. Nothing more is read until the
// replies so far are written, so a pipeline of any length takes bounded memory.
import { encodeReply, ProtocolError, RespReader } from '../../../core/redis/resp.ts';
import { Problem } from '../../api/problem.ts';
import type { Edge } from '../../isolate/edge.ts';
import { isDraining, onDrain } from '../../runtime/drain.ts';
import { API_IDLE_MS, StreamStalled, unlessStalled } from '../../runtime/read-stream.ts';
import { within } from '../../runtime/waiting.ts';
import { ValueMemory } from '../store/value-memory.ts';
import { binaryOf, bytesOf } from './binary-text.ts';
import { RedisConnection } from './connection.ts';
import { coalesce } from './reply-chunks.ts';

/** From the start of the connection, whatever the client sends meanwhile. */
const AUTH_TIMEOUT_MS = 10_000;
const CLOSE_TIMEOUT_MS = 1_000;

/** Resolves when the connection has ended. */
export async function serveRedis(socket: Socket, edge: Edge, context: ExecutionContext): Promise<void> {
  const memory = new ValueMemory(edge.budget);
  const connection = new RedisConnection(edge, context, memory);
  const reader = (socket.readable as ReadableStream<Uint8Array>).getReader();
  const writer = socket.writable.getWriter();
  const parser = new RespReader();
  const authDeadlineAt = edge.now() + AUTH_TIMEOUT_MS;
  const timeoutMs = () => (connection.isAuthenticated ? API_IDLE_MS : authDeadlineAt - edge.now());
  let isReplying = false;
  let stopWaiting = () => {};
  // A drain waits for a request that has begun to arrive, and for an open transaction.
  const isIdle = () => parser.pendingBytes === 0 && !connection.isInTransaction;
  const unsubscribe = onDrain(() => isIdle() && stopWaiting());

  const receive = async (): Promise<Uint8Array | undefined> => {
    if (isDraining() && isIdle()) return undefined;
    if (timeoutMs() <= 0) throw new StreamStalled(AUTH_TIMEOUT_MS);
    await memory.growTo(connection.queuedBytes + parser.pendingBytes);
    // Connection pools keep idle connections, as Redis allows by default.
    const mayIdle = connection.isAuthenticated && parser.pendingBytes === 0 && !memory.isHeld;
    const chunk = new Promise<Uint8Array | undefined>((resolve, reject) => {
      stopWaiting = () => resolve(undefined);
      reader.read().then(({ value }) => resolve(value), reject);
    });
    return mayIdle ? chunk : unlessStalled(chunk, timeoutMs());
  };
  const reply = async (received: string): Promise<void> => {
    for (let bytes = received; !connection.isOver; bytes = '') {
      const requests = parser.read(bytes, connection.isAuthenticated);
      if (requests.length === 0) return;
      isReplying = true;
      for await (const chunk of coalesce(connection.answer(requests), bytesOf)) {
        await unlessStalled(writer.write(chunk), timeoutMs());
      }
      isReplying = false;
      memory.shrinkTo(connection.queuedBytes);
    }
  };

  try {
    while (!connection.isOver) {
      const chunk = await receive();
      if (chunk === undefined) break;
      await reply(binaryOf(chunk));
    }
  } catch (cause) {
    // Within a reply, the client would take the error for data.
    const error = isReplying ? null : closingError(cause, connection.isAuthenticated);
    if (error !== null) writer.write(bytesOf(encodeReply({ error }, 2))).catch(() => {});
  } finally {
    unsubscribe();
    memory.release();
    // Closing waits for pending writes. The runtime drops the socket when this function returns.
    await within(
      writer.close().then(() => socket.close()),
      CLOSE_TIMEOUT_MS,
    ).catch(() => {});
  }
}

function closingError(cause: unknown, isAuthenticated: boolean): string | null {
  if (cause instanceof ProtocolError || cause instanceof Problem) return `ERR ${cause.message}`;
  if (!(cause instanceof StreamStalled)) return null;
  return isAuthenticated
    ? `ERR timeout: ${cause.message}`
    : `NOAUTH Authentication required within ${AUTH_TIMEOUT_MS} ms.`;
}
