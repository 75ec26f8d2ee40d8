// HTTP keep-alive: decides when a connection to a backend may be reused for the requests of other clients.
import { listMembers } from '../field-syntax.ts';
import { type Fields, fieldLines, fieldValue } from '../fields.ts';
import type { Framing, StatusLine } from './response-head.ts';

/** Several lines may have been joined. */
const CONNECTION_AUTH = /(?:^|,)[ \t]*(?:NTLM|Negotiate|Nego2|Kerberos)(?![^ \t,])/i;

/** True for schemes that authenticate the connection, not the request (RFC 4559 §6): its next client would be the same user. */
export function authenticatesConnection(fields: Fields): boolean {
  return fields.some(([name, value]) => name.endsWith('authorization') && CONNECTION_AUTH.test(value));
}

/**
 * True for the 408 with which some servers close an idle connection. Unlike other unsolicited bytes, it is not an
 * error.
 */
export function isIdleTimeout(unsolicited: Uint8Array): boolean {
  return /^HTTP\/1\.[01] 408[ \r]/.test(String.fromCharCode(...unsolicited.subarray(0, 13)));
}

/** A request must reach the backend before its timeout ends. */
const USABLE_RATIO = 0.8;

/** How long an idle connection may be reused, by the `timeout` of a response's `Keep-Alive`; Infinity without one. */
export function reusableMs(fields: Fields): number {
  const seconds = /(?:^|,)[ \t]*timeout=(\d+)/i.exec(fieldValue(fields, 'keep-alive') ?? '')?.[1];
  return seconds === undefined ? Number.POSITIVE_INFINITY : Number(seconds) * 1_000 * USABLE_RATIO;
}

/** True if the connection stays open after this response, and its end is unambiguous (RFC 9112 §9.3). */
export function keepsAlive({ isHttp10 }: StatusLine, fields: Fields, { type }: Framing): boolean {
  const options = fieldLines(fields, 'connection').flatMap(listMembers);
  if (isHttp10 || type === 'until-close' || options.some((option) => option.toLowerCase() === 'close'))
    return false;
  const lengths = fieldLines(fields, 'content-length');
  if (type === 'chunked') return lengths.length === 0;
  // A backend that announces a body where none may be might also send it.
  const isAnnounced = () =>
    lengths.some((length) => length !== '0') || fieldLines(fields, 'transfer-encoding').length > 0;
  return type === 'length' || !isAnnounced();
}
