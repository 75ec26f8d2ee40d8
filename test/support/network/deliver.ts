// Opens all outgoing connections of the Cloudflare emulator. They go to servers at 127.0.0.1, whatever host a message
// names.
import { Agent, request as httpRequest, type IncomingMessage, type ServerResponse } from 'node:http';
import { connect } from 'node:net';
import type { Duplex } from 'node:stream';
import { edited, endToEnd, type FieldLine } from './field-lines.ts';
import { NO_HEAD_IN_TIME, PlatformError, platformErrorOf } from './platform-error.ts';

export interface Delivery {
  readonly port: number;
  /** Default: that of the request. */
  readonly method?: string;
  readonly target: string;
  readonly fields: readonly FieldLine[];
  readonly headWithinMs?: number;
}

const HOST = '127.0.0.1';
export const HEAD_BYTES_MAX = 262_144;

// No keep-alive: an idle connection that the server closes would be mistaken for a fault.
const agent = new Agent({ keepAlive: false, maxSockets: Number.POSITIVE_INFINITY });

/**
 * Forwards a request with its body, and aborts it if the client of `response` disconnects. Rejects with a
 * PlatformError.
 */
export function deliver(
  request: IncomingMessage,
  response: ServerResponse,
  { port, method, target, fields, headWithinMs }: Delivery,
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const sent = httpRequest({
      host: HOST,
      port,
      method: method ?? request.method,
      path: target,
      headers: edited(endToEnd(fields), { Connection: 'keep-alive' }).flat(),
      agent,
      maxHeaderSize: HEAD_BYTES_MAX,
    });
    const timer =
      headWithinMs === undefined
        ? undefined
        : setTimeout(() => sent.destroy(new PlatformError(NO_HEAD_IN_TIME)), headWithinMs);
    response.on('close', () => {
      if (response.writableFinished) return;
      // A waiting server notices only a reset, because a FIN may just mean that the client has finished sending.
      sent.socket?.resetAndDestroy();
      sent.destroy();
    });
    sent.on('close', () => clearTimeout(timer));
    sent.on('error', (error) => reject(platformErrorOf(error)));
    sent.on('response', (upstreamResponse) => {
      clearTimeout(timer);
      resolve(upstreamResponse);
    });
    const hasBody =
      request.headers['content-length'] !== undefined || request.headers['transfer-encoding'] !== undefined;
    if (hasBody) request.pipe(sent);
    else sent.end();
  });
}

/** Sends `first`, then pipes bytes in both directions. Rejects with a PlatformError if the connection fails. */
export function tunnelTo(port: number, from: Duplex, first: string | Buffer): Promise<void> {
  return new Promise((resolve, reject) => {
    const to = connect({ host: HOST, port, allowHalfOpen: true });
    to.on('error', (error) => {
      reject(platformErrorOf(error));
      to.destroy();
    });
    to.on('connect', () => {
      to.write(first, 'latin1');
      from.pipe(to).pipe(from);
      to.on('close', () => from.destroy());
      from.on('close', () => to.destroy());
      resolve();
    });
  });
}

/** Serializes the head of an `Upgrade` request, which Node hands over as a raw socket. */
export function headText({ method }: IncomingMessage, target: string, fields: readonly FieldLine[]): string {
  return `${method} ${target} HTTP/1.1\r\n${fields.map(([name, value]) => `${name}: ${value}\r\n`).join('')}\r\n`;
}
