// What a scripted origin does with one request, as data. The decision is the same on every runtime; render-node.ts
// and worker.ts carry it out.

/** Name and value exactly as sent, in order, with repetitions. */
export type FieldLine = readonly [name: string, value: string];

/**
 * Before the headers: never respond (`hang`), reset or close the connection, or send bytes that are not HTTP. After
 * some of the body: reset, close, or send nothing more.
 */
export const FAULTS = [
  'hang',
  'reset',
  'close',
  'garbage',
  'reset-mid-body',
  'short-body',
  'stall-mid-body',
] as const;
export type Fault = (typeof FAULTS)[number];

/** How the body ends: Content-Length, chunked, or with the connection. */
export const FRAMINGS = ['length', 'chunked', 'close'] as const;
export type Framing = (typeof FRAMINGS)[number];

export interface Body {
  /** Null if the length is not known beforehand, for example for an endless stream. */
  readonly bytes: number | null;
  readonly chunks: Iterable<Uint8Array>;
  /** The pause between two chunks. */
  readonly intervalMs: number;
}

export interface Reply {
  readonly delayMs: number;
  readonly status: number;
  readonly fields: readonly FieldLine[];
  readonly body: Body;
  readonly framing: Framing;
  readonly fault: Fault | null;
  /** How many bytes of the body are sent before a fault in the body; null means half of them. */
  readonly faultAfterBytes: number | null;
  /** Whether If-None-Match and If-Modified-Since may turn a 200 into a 304. */
  readonly conditional: boolean;
}

const CHUNK_BYTES = 65_536;
const encoder = new TextEncoder();

export function bodyOf(content: string | Uint8Array, chunkBytes = CHUNK_BYTES, intervalMs = 0): Body {
  const bytes = typeof content === 'string' ? encoder.encode(content) : content;
  return { bytes: bytes.length, chunks: slices(bytes, chunkBytes), intervalMs };
}

function* slices(bytes: Uint8Array, chunkBytes: number): Generator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += chunkBytes) yield bytes.subarray(at, at + chunkBytes);
}

/**
 * The byte that `bytes/N` and `bodyBytes` send at an offset. It is printable and depends on the offset, so that a
 * shifted or lost chunk is noticed.
 */
export const patternByte = (offset: number): number => 33 + (offset % 89);

export function patternBytes(from: number, to: number): Uint8Array {
  const bytes = new Uint8Array(to - from);
  for (let i = 0; i < bytes.length; i++) bytes[i] = patternByte(from + i);
  return bytes;
}

/** A body of any size, made chunk by chunk so that it is never in memory as a whole. */
export function patternBody(bytes: number, chunkBytes = CHUNK_BYTES, intervalMs = 0): Body {
  return { bytes, chunks: patternChunks(bytes, chunkBytes), intervalMs };
}

function* patternChunks(bytes: number, chunkBytes: number): Generator<Uint8Array> {
  for (let at = 0; at < bytes; at += chunkBytes) yield patternBytes(at, Math.min(bytes, at + chunkBytes));
}

export function replyOf(status: number, fields: readonly FieldLine[], body: Body): Reply {
  return {
    delayMs: 0,
    status,
    fields,
    body,
    framing: body.bytes === null ? 'chunked' : 'length',
    fault: null,
    faultAfterBytes: null,
    conditional: true,
  };
}

export function textReply(status: number, text: string, fields: readonly FieldLine[] = []): Reply {
  return replyOf(status, [['Content-Type', 'text/plain; charset=utf-8'], ...fields], bodyOf(text));
}

export function jsonReply(status: number, value: unknown, fields: readonly FieldLine[] = []): Reply {
  const text = `${JSON.stringify(value, null, 1)}\n`;
  return replyOf(status, [['Content-Type', 'application/json'], ...fields], bodyOf(text));
}

export function fieldValue(fields: readonly FieldLine[], name: string): string | null {
  const values = fields.filter(([n]) => n.toLowerCase() === name.toLowerCase()).map(([, value]) => value);
  return values.length > 0 ? values.join(', ') : null;
}
