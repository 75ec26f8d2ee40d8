// Reads a file that the user names on the command line, and decompresses it if it is gzip. Failures become an
// `UnreadableFile` with a short reason for the user.
import { createReadStream, readFileSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { pipeline } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { createGunzip, gunzipSync } from 'node:zlib';

/** Its message follows "Cannot read FILE: ". */
export class UnreadableFile extends Error {
  override readonly name = 'UnreadableFile';
}

const CAUSES: Readonly<Record<string, string>> = {
  ENOENT: 'no such file',
  ENOTDIR: 'no such file',
  EISDIR: 'it is a directory, not a file',
  EACCES: 'permission denied',
  ERR_FS_FILE_TOO_LARGE: 'it is too large',
};

/** The magic bytes of unsupported formats, in hexadecimal, with advice on how to get a text file. */
const OTHER_FORMATS: readonly (readonly [start: RegExp, advice: string])[] = [
  [/^28b52ffd/, 'it is compressed with zstd: decompress it first (zstd -d)'],
  [
    /^425a683[1-9](?:314159265359|177245385090)/,
    'it is compressed with bzip2: decompress it first (bunzip2)',
  ],
  [/^fd377a585a00/, 'it is compressed with xz: decompress it first (unxz)'],
  [/^504b0304/, 'it is a ZIP archive or a spreadsheet: unpack it first, or save it as text'],
];
const GZIP = /^1f8b/;
const START_BYTES = 10;

/** @param path resolved */
export function readNamedFile(path: string): Uint8Array {
  let bytes: Buffer;
  try {
    bytes = readFileSync(path);
  } catch (error) {
    throw new UnreadableFile(causeOf(error));
  }
  if (!isGzip(bytes)) return bytes;
  try {
    return gunzipSync(bytes);
  } catch (error) {
    throw new UnreadableFile(`its gzip is damaged (${causeOf(error)})`);
  }
}

/** Like `readNamedFile`, but piece by piece, for a large file that is checked first and then read again. */
export async function* streamNamedFile(path: string): AsyncGenerator<Buffer> {
  try {
    const stats = await stat(path);
    if (!stats.isFile() && !stats.isDirectory()) {
      throw new UnreadableFile('it is read twice, so it must be a regular file');
    }
    const isPacked = isGzip(await buffer(createReadStream(path, { end: START_BYTES - 1 })));
    const stream = createReadStream(path);
    // Errors reach the reader through the last stream.
    yield* isPacked ? pipeline(stream, createGunzip(), () => {}) : stream;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === undefined) throw error;
    const cause = causeOf(error);
    throw new UnreadableFile(code.startsWith('Z_') ? `its gzip is truncated or damaged (${cause})` : cause);
  }
}

/** Throws for other packed formats. */
function isGzip(bytes: Buffer): boolean {
  const start = bytes.toString('hex', 0, START_BYTES);
  const other = OTHER_FORMATS.find(([mark]) => mark.test(start));
  if (other) throw new UnreadableFile(other[1]);
  return GZIP.test(start);
}

export function causeOf(error: unknown): string {
  const { code = '', message } = error as NodeJS.ErrnoException;
  return CAUSES[code] ?? message;
}
