// Reads a recorded history as text: plain or gzip, in UTF-8 or UTF-16 with a byte order mark. It uses none of the
// product's code, because the checker must not share errors with what it checks.
import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';

/** The first bytes of files that are not plain UTF-8, in hexadecimal. */
const GZIP = /^1f8b/;
const UTF_16 = /^(?:fffe|feff)/;
const OTHER_COMPRESSIONS: readonly (readonly [start: RegExp, name: string])[] = [
  [/^28b52ffd/, 'zstd'],
  [/^425a683/, 'bzip2'],
  [/^fd377a585a00/, 'xz'],
  [/^504b0304/, 'ZIP'],
];

/** Throws an Error that says what is wrong with the file. */
export function readFile(path: string): string {
  const bytes = decompress(readBytes(path));
  const start = bytes.toString('hex', 0, 2);
  const encoding = UTF_16.test(start) ? (start === 'fffe' ? 'utf-16le' : 'utf-16be') : 'utf-8';
  let text: string;
  try {
    text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    throw new Error(`it is not ${encoding.toUpperCase()}: save it as UTF-8`);
  }
  return text.includes('\n') ? text : text.replaceAll('\r', '\n');
}

function readBytes(path: string): Buffer {
  try {
    return readFileSync(path);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT') throw new Error('there is no such file');
    if (code === 'EISDIR') throw new Error('it is a folder');
    throw new Error(`it cannot be read: ${message}`);
  }
}

function decompress(bytes: Buffer): Buffer {
  const start = bytes.toString('hex', 0, 6);
  const other = OTHER_COMPRESSIONS.find(([mark]) => mark.test(start));
  if (other) throw new Error(`it is packed with ${other[1]}: unpack it first`);
  if (!GZIP.test(start)) return bytes;
  try {
    return gunzipSync(bytes);
  } catch (error) {
    throw new Error(`its gzip is damaged (${(error as Error).message})`);
  }
}
