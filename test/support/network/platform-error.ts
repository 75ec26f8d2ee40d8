// Emulates Cloudflare's errors for an origin that does not respond: the Worker's fetch gets an error response and does
// not throw (support/troubleshooting/http-status-codes/cloudflare-5xx-errors; workers/runtime-apis/fetch).
import type { ServerResponse } from 'node:http';
import { errorPage } from './error-page.ts';

export class PlatformError extends Error {
  readonly status: number;
  readonly code: number;

  /** `code` is the number in the error text, if it differs from the status. */
  constructor(status: number, code = status) {
    super(`error code: ${code}`);
    this.status = status;
    this.code = code;
  }
}

export const REFUSED = 521;
export const NO_CONNECTION_IN_TIME = 522;
export const NO_ROUTE = 523;
export const NO_HEAD_IN_TIME = 524;
/** The origin closed or reset the connection without a response, or its response is not HTTP. */
export const UNKNOWN_ERROR = 520;

export const noSuchName = () => new PlatformError(530, 1016);
export const addressInUrl = () => new PlatformError(403, 1003);
export const prohibitedAddress = () => new PlatformError(403, 1000);
export const workerInZone = () => new PlatformError(404, 1042);

/** Maps an error of Node's HTTP client to Cloudflare's error. */
export function platformErrorOf(error: unknown): PlatformError {
  if (error instanceof PlatformError) return error;
  const { code } = error as NodeJS.ErrnoException;
  return new PlatformError(code === 'ECONNREFUSED' ? REFUSED : UNKNOWN_ERROR);
}

/** `accept` is the request's Accept header. */
function responseTo({ status, code }: PlatformError, accept: string | undefined) {
  const { type, body } = errorPage(status, code, accept);
  const fields = [
    ['Content-Type', `${type}; charset=utf-8`],
    ['Content-Length', String(body.length)],
    ['Cache-Control', 'private, no-store, max-age=0'],
    ['Server', 'cloudflare'],
    // support/troubleshooting/http-status-codes/cloudflare-error-headers
    ['CF-Error-Type', String(code)],
  ];
  return { fields, body };
}

/** Destroys the connection instead if the response has already begun. */
export function sendError(response: ServerResponse, error: PlatformError): void {
  const { fields, body } = responseTo(error, response.req.headers.accept);
  if (response.headersSent) response.destroy();
  else response.writeHead(error.status, fields.flat()).end(body);
}

/** Serializes the error response, for a raw socket. */
export function errorText(error: PlatformError, accept: string | undefined): string {
  const { fields, body } = responseTo(error, accept);
  const lines = fields.map(([name, value]) => `${name}: ${value}\r\n`);
  return `HTTP/1.1 ${error.status} Error\r\n${lines.join('')}Connection: close\r\n\r\n${body}`;
}
