// A request as a log describes it, before its URL is parsed, and the escapes that servers use in fields.
import type { Fields } from '../../../core/http/fields.ts';
import type { LoggedDuration } from './log-duration.ts';

export type Scheme = 'http' | 'https';

export interface RawRequest {
  /** Empty if the log does not have it. */
  readonly clientIp: string;
  /** Empty if the log does not have it. */
  readonly host: string;
  /** Null if the log does not have it. */
  readonly scheme: Scheme | null;
  readonly method: string;
  /** Absolute, or beginning with "/". */
  readonly url: string;
  /** 0 if unknown. */
  readonly status: number;
  /** The size of the response's body; 0 if unknown. */
  readonly bytes: number;
  /** The header fields that the log contains. */
  readonly fields: Fields;
  /** In milliseconds since the epoch; null if the log does not have it. */
  readonly at: number | null;
  readonly duration: LoggedDuration;
  readonly own?: OwnLine;
}

/** The fields that only Roundel's own access log has. */
export interface OwnLine {
  /** The outcome: "hit", "uri-miss", … or "none". */
  readonly cache: string;
  readonly backend: string;
  readonly sampleRatio: number;
}

/** The result of parsing one line: a request, an error message, or null if the client did not send HTTP. */
export type ReadLine = RawRequest | string | null;

/** The method and target of a request line. */
export const REQUEST_LINE = /^([!#$%&'*+.^_`|~0-9A-Za-z-]+) (\S+)(?: HTTP\/\d(?:\.\d)?)?$/;

const LETTERS: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', v: '\v', f: '\f', b: '\b' };
const utf8 = new TextDecoder('utf-8', { fatal: true });

/** Undoes `\"`, `\\` and `\x22`, which Apache and nginx write. O(length). */
export function unescaped(text: string): string {
  if (!text.includes('\\')) return text;
  return text.replace(/((?:\\x[0-9A-Fa-f]{2})+)|\\(.)/g, (_, bytes: string | undefined, letter: string) =>
    bytes === undefined
      ? (LETTERS[letter] ?? letter)
      : ofBytes(Buffer.from(bytes.replaceAll('\\x', ''), 'hex')),
  );
}

/**
 * The text that the client sent. Bytes that are not UTF-8 are percent-encoded, because a URL cannot contain them
 * otherwise.
 */
export function ofBytes(bytes: Uint8Array): string {
  try {
    return utf8.decode(bytes);
  } catch {
    return Array.from(bytes, (byte) =>
      byte < 0x80 ? String.fromCharCode(byte) : `%${byte.toString(16).toUpperCase()}`,
    ).join('');
  }
}
