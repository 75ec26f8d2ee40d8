// A file that the user names on the command line: its bytes, unpacked where it is gzip, or one sentence on why not.
import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';

/** Its message goes on from "Cannot read FILE: ". */
export class UnreadableFile extends Error {
  override readonly name = 'UnreadableFile';
}

const CAUSES: Readonly<Record<string, string>> = {
  ENOENT: 'there is no such file',
  ENOTDIR: 'there is no such file',
  EISDIR: 'it is a folder, not a file',
  EACCES: 'it may not be read',
  ERR_FS_FILE_TOO_LARGE: 'it is too large',
};

/** How files begin that hold no text, in hexadecimal, what they are, and the way to one. */
const OTHER_FORMATS: readonly (readonly [start: RegExp, advice: string])[] = [
  [/^28b52ffd/, 'it is packed with zstd: unpack it first (zstd -d)'],
  [/^425a683[1-9](?:314159265359|177245385090)/, 'it is packed with bzip2: unpack it first (bunzip2)'],
  [/^fd377a585a00/, 'it is packed with xz: unpack it first (unxz)'],
  [/^504b0304/, 'it is a ZIP archive or a spreadsheet: unpack it first, or save it as text'],
];
const GZIP = /^1f8b/;

/** @param path resolved */
export function readNamedFile(path: string): Uint8Array {
  let bytes: Buffer;
  try {
    bytes = readFileSync(path);
  } catch (error) {
    throw new UnreadableFile(causeOf(error));
  }
  const start = bytes.toString('hex', 0, 10);
  const other = OTHER_FORMATS.find(([mark]) => mark.test(start));
  if (other) throw new UnreadableFile(other[1]);
  if (!GZIP.test(start)) return bytes;
  try {
    return gunzipSync(bytes);
  } catch (error) {
    throw new UnreadableFile(`its gzip is damaged (${causeOf(error)})`);
  }
}

export function causeOf(error: unknown): string {
  const { code = '', message } = error as NodeJS.ErrnoException;
  return CAUSES[code] ?? message;
}
