// Sends a reply on a Node socket, including faults. Only this file breaks HTTP on purpose.
import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Hold } from './holds.ts';
import { fieldValue, type Reply } from './reply.ts';

export type RenderOutcome = 'answered' | 'fault' | 'client-left';

const GARBAGE = '\u0000\u0016\u0003 this is not HTTP\r\n\r\n';

/** Resolves when the reply is sent or the connection is closed. Never rejects. */
export async function renderOnNode(
  reply: Reply,
  method: string,
  response: ServerResponse,
  hold: Hold | null,
): Promise<RenderOutcome> {
  const socket = response.socket;
  if (!socket) return 'client-left';
  // This is the response's event, not the socket's, because one connection serves many responses.
  const closed = new Promise<'closed'>((resolve) => {
    if (socket.destroyed) resolve('closed');
    response.once('close', () => resolve('closed'));
  });
  if (hold?.part === 'response' && (await Promise.race([hold.released, closed])) === 'closed')
    return 'client-left';
  if (reply.delayMs > 0 && (await pause(reply.delayMs, closed)) === 'closed') return 'client-left';

  if (breakBeforeHeaders(reply, socket)) return 'fault';
  if (reply.fault === 'hang') {
    await closed;
    return 'fault';
  }
  writeHead(reply, response);
  const bodiless = method === 'HEAD' || reply.status === 204 || reply.status === 304;
  if (!bodiless && (await writeBody(reply, response, closed, hold)) === 'closed') return 'client-left';
  if (reply.fault) {
    await breakMidBody(reply, socket, response, closed);
    return 'fault';
  }
  await new Promise<void>((resolve) => {
    response.end(resolve);
    closed.then(() => resolve());
  });
  return response.writableFinished ? 'answered' : 'client-left';
}

function breakBeforeHeaders(reply: Reply, socket: Socket): boolean {
  if (reply.fault === 'reset') socket.resetAndDestroy();
  else if (reply.fault === 'close') socket.end();
  else if (reply.fault === 'garbage') socket.end(GARBAGE, 'latin1');
  else return false;
  return true;
}

function writeHead(reply: Reply, response: ServerResponse): void {
  const fields = [...reply.fields];
  const framed =
    fieldValue(fields, 'content-length') !== null || fieldValue(fields, 'transfer-encoding') !== null;
  if (!framed && reply.framing === 'length' && reply.body.bytes !== null && reply.status !== 304) {
    if (reply.status !== 204) fields.push(['Content-Length', String(reply.body.bytes)]);
  }
  // Without a length and without chunks, Node ends the body by closing the connection.
  if (reply.framing === 'close') response.useChunkedEncodingByDefault = false;
  response.writeHead(reply.status, fields.flat());
  response.flushHeaders();
}

/** Stops after `faultAfterBytes` if the reply has a fault in the body. */
async function writeBody(
  reply: Reply,
  response: ServerResponse,
  closed: Promise<'closed'>,
  hold: Hold | null,
): Promise<'written' | 'closed'> {
  const { chunks, bytes, intervalMs } = reply.body;
  let left = reply.fault ? (reply.faultAfterBytes ?? Math.floor((bytes ?? 0) / 2)) : Number.POSITIVE_INFINITY;
  let first = true;
  for (const chunk of chunks) {
    if (left <= 0) break;
    if (!first && hold && (await Promise.race([hold.released, closed])) === 'closed') return 'closed';
    if (!first && intervalMs > 0 && (await pause(intervalMs, closed)) === 'closed') return 'closed';
    first = false;
    const part = chunk.length > left ? chunk.subarray(0, left) : chunk;
    left -= part.length;
    if (!response.write(part)) {
      const drained = new Promise<'drained'>((resolve) => response.once('drain', () => resolve('drained')));
      if ((await Promise.race([drained, closed])) === 'closed') return 'closed';
    }
  }
  return response.socket?.destroyed === false ? 'written' : 'closed';
}

async function breakMidBody(
  reply: Reply,
  socket: Socket,
  response: ServerResponse,
  closed: Promise<'closed'>,
): Promise<void> {
  // The callback of an empty write runs when all earlier writes have gone to the kernel.
  await new Promise<void>((resolve) => {
    response.write('', () => resolve());
    closed.then(() => resolve());
  });
  if (reply.fault === 'reset-mid-body') socket.resetAndDestroy();
  if (reply.fault === 'short-body') socket.end();
  if (reply.fault === 'stall-mid-body') await closed;
}

async function pause(ms: number, closed: Promise<'closed'>): Promise<'elapsed' | 'closed'> {
  let timer: NodeJS.Timeout | undefined;
  const elapsed = new Promise<'elapsed'>((resolve) => {
    timer = setTimeout(() => resolve('elapsed'), ms);
  });
  const first = await Promise.race([elapsed, closed]);
  clearTimeout(timer);
  return first;
}
