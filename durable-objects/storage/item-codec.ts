// The items of a log entry as one run of bytes: a JSON array of everything but the bodies, then the bodies one after
// the other. So a body is copied and never turned into text (base64 would add a third), and items can get new fields
// without a new format.
//
// Layout: 1 byte format version, 4 bytes length of the JSON (unsigned, little endian), JSON in UTF-8, bodies.
import { chunksOf } from '../../core/replication/state/body-chunks.ts';
import type { Body, Command } from '../../core/replication/state/commands.ts';
import type { LogItem } from '../../core/replication/state/log-entry.ts';

const VERSION = 1;
const HEADER_BYTES = 5;

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** In the JSON, an inline body is replaced by its length. A command with `writes` may have several. */
type Flat = readonly [
  reqId: string,
  digest: string,
  command: unknown,
  bodyBytes?: number | readonly number[],
];

/** The bytes of items in memory: they go to the disk and to other replicas, or came from one. */
const encoded = new WeakMap<readonly LogItem[], Uint8Array>();

/** Always the same bytes for the same array, so neither may be changed. O(bytes) the first time. */
export function encodeItems(items: readonly LogItem[]): Uint8Array {
  let bytes = encoded.get(items);
  if (bytes === undefined) {
    bytes = encode(items);
    encoded.set(items, bytes);
  }
  return bytes;
}

function encode(items: readonly LogItem[]): Uint8Array {
  const bodies: Uint8Array[] = [];
  let bodiesBytes = 0;
  const take = (body: Body | null): number | null => {
    if (body?.type !== 'inline') return null;
    bodies.push(body.bytes);
    bodiesBytes += body.bytes.byteLength;
    return body.bytes.byteLength;
  };
  const flat = items.map(({ reqId, digest, command }): Flat => {
    if ('writes' in command) {
      const lengths = command.writes.flatMap((write) => take(bodyOf(write)) ?? []);
      const writes = command.writes.map((write) =>
        bodyOf(write)?.type === 'inline' ? withBody(write, null) : write,
      );
      return [reqId, digest, { ...command, writes }, lengths];
    }
    if (command.type === 'take') {
      const lengths = command.page.pairs.flatMap(({ value }) => take(value.body) ?? []);
      return [reqId, digest, withInlineBodies(command, () => null), lengths];
    }
    const length = take(bodyOf(command));
    return length === null ? [reqId, digest, command] : [reqId, digest, withBody(command, null), length];
  });
  const json = encoder.encode(JSON.stringify(flat));
  const bytes = new Uint8Array(HEADER_BYTES + json.byteLength + bodiesBytes);
  bytes[0] = VERSION;
  new DataView(bytes.buffer).setUint32(1, json.byteLength, true);
  bytes.set(json, HEADER_BYTES);
  let at = HEADER_BYTES + json.byteLength;
  for (const body of bodies) {
    bytes.set(body, at);
    at += body.byteLength;
  }
  return bytes;
}

/** Throws on bytes that `encodeItems` did not make. Each body is a copy with a buffer of its own. O(bytes). */
export function decodeItems(bytes: Uint8Array): LogItem[] {
  if (bytes[0] !== VERSION) {
    throw new Error(`Cannot read log items: their format is ${bytes[0]}, this code knows ${VERSION}`);
  }
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  let at = HEADER_BYTES + view.getUint32(1, true);
  if (at > bytes.byteLength) throw new Error('Cannot read log items: they are cut short');
  const flat = JSON.parse(decoder.decode(bytes.subarray(HEADER_BYTES, at))) as Flat[];
  const next = (length: number): Body => {
    // A copy: a view would drag the whole entry along through every structured clone.
    const body: Body = { type: 'inline', bytes: bytes.slice(at, at + length) };
    at += length;
    return body;
  };
  const items = flat.map(([reqId, digest, flatCommand, bodyBytes]): LogItem => {
    const command = flatCommand as Command;
    if (bodyBytes === undefined) return { reqId, digest, command };
    if (typeof bodyBytes === 'number') return { reqId, digest, command: withBody(command, next(bodyBytes)) };
    if (command.type === 'take') {
      const lengths = bodyBytes.values();
      return { reqId, digest, command: withInlineBodies(command, () => next(lengths.next().value ?? 0)) };
    }
    if (!('writes' in command))
      throw new Error(`Cannot read log items: "${command.type}" has several bodies`);
    const lengths = bodyBytes.values();
    const writes = command.writes.map((write) =>
      write.type === 'put' && bodyOf(write) === null
        ? withBody(write, next(lengths.next().value ?? 0))
        : write,
    );
    return { reqId, digest, command: { ...command, writes } };
  });
  if (at !== bytes.byteLength) {
    throw new Error(`Cannot read log items: ${bytes.byteLength} bytes where ${at} were expected`);
  }
  // A view would send the whole buffer behind it to other replicas.
  if (bytes.byteLength === bytes.buffer.byteLength) encoded.set(items, bytes);
  return items;
}

/** The hashes that the items name, each once; null if there are none. */
export function chunkHashesOf(items: readonly LogItem[]): string[] | null {
  const hashes = new Set<string>();
  for (const { command } of items) for (const hash of chunksOf(command)) hashes.add(hash);
  return hashes.size === 0 ? null : [...hashes];
}

function bodyOf(command: Command): Body | null {
  return command.type === 'put' || command.type === 'fill' ? command.value.body : null;
}

function withBody<C extends Command>(command: C, body: Body | null): C {
  if (command.type !== 'put' && command.type !== 'fill') return command;
  return { ...command, value: { ...command.value, body: body as Body } };
}

/** Replaces the bodies of a page that are inline, or null in the JSON. */
function withInlineBodies(command: Extract<Command, { type: 'take' }>, next: () => Body | null): Command {
  const pairs = command.page.pairs.map((entry) => {
    const { meta, body } = entry.value;
    return body?.type === 'chunks' ? entry : { ...entry, value: { meta, body: next() as Body } };
  });
  return { ...command, page: { ...command.page, pairs } };
}
