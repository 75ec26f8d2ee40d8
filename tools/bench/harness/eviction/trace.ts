// Reads request traces: one request per line as `time key size`, plain or gzip. The time is not used; only the order
// counts. A key is any text without white space. The size is in bytes, or 1 if the source has none (0 counts as 1).
import { InputError } from '../../support/input-error.ts';
import { readText } from '../../support/read-text.ts';
import { type Columns, columnsOf, PLAIN_COLUMNS, requestIn, whyNot } from './trace-lines.ts';

export interface Trace {
  /** As the caller wrote it. */
  readonly name: string;
  /** The distinct keys, in the order of their first appearance. */
  readonly keys: readonly string[];
  /** For each request, the index of its key and its size in bytes. */
  readonly requests: Uint32Array;
  readonly sizes: Float64Array;
  /** The sum of each key's size at its first appearance. */
  readonly distinctBytes: number;
  /** Whether there are different sizes. */
  readonly isSized: boolean;
}

export function traceOf(
  name: string,
  keys: readonly string[],
  requests: Uint32Array,
  sizes: Float64Array,
): Trace {
  let [seen, distinctBytes] = [0, 0];
  for (let i = 0; i < requests.length; i++) {
    if (requests[i] !== seen) continue;
    seen++;
    distinctBytes += sizes[i] as number;
  }
  return { name, keys, requests, sizes, distinctBytes, isSized: sizes.some((size) => size !== sizes[0]) };
}

/** @param path absolute @param name for errors and results */
export function readTrace(path: string, name: string): Trace {
  return parseTrace(readText(path, `the trace ${name}`), name);
}

/** The format of nearly all lines. This pattern is several times faster than trying every format. */
const PLAIN_LINE = /^(\d+(?:\.\d+)?)[ \t]+(\S+)[ \t]+(\d{1,15})[ \t]*\r?$/;
const NOTHING = /^[\s,;]*$/;

/** Spreadsheets may have titles above their header. */
const TITLE_LINES_MAX = 5;

function headerAmong(lines: readonly string[], from: number): Columns | null {
  const next = lines.slice(from, from + 1 + TITLE_LINES_MAX);
  return next.map((line) => columnsOf(line.trim())).find((columns) => columns !== null) ?? null;
}

/**
 * Skips lines without a value and lines that begin with "#". A header is skipped too, but decides the order of the
 * columns.
 */
export function parseTrace(text: string, name: string): Trace {
  const lines = text.split('\n');
  const requests = new Uint32Array(lines.length);
  const sizes = new Float64Array(lines.length);
  const keys: string[] = [];
  const indexOf = new Map<string, number>();
  let columns = PLAIN_COLUMNS;
  let count = 0;
  for (const [i, line] of lines.entries()) {
    const plain = columns === PLAIN_COLUMNS ? PLAIN_LINE.exec(line) : null;
    if (plain === null && NOTHING.test(line)) continue;
    const isComment = plain === null && line.trimStart().startsWith('#');
    const request = plain
      ? { key: plain[2] as string, size: Number(plain[3]) }
      : isComment
        ? null
        : requestIn(line.trim(), columns);
    if (request === null) {
      const header = count === 0 ? headerAmong(lines, i) : null;
      if (header) columns = header;
      if (header || isComment) continue;
      const shown = line.length > 60 ? `${line.slice(0, 60)}…` : line;
      throw new InputError(
        `Cannot read the trace ${name}: line ${i + 1} is not "time key size": ${JSON.stringify(shown)}${whyNot(line.trim(), columns)}`,
      );
    }
    let index = indexOf.get(request.key);
    if (index === undefined) {
      // Copied, because V8 would keep the whole text in memory for a slice of it.
      const own = Buffer.from(request.key).toString();
      index = keys.push(own) - 1;
      indexOf.set(own, index);
    }
    requests[count] = index;
    sizes[count] = Math.max(1, request.size);
    count++;
  }
  if (count === 0) throw new InputError(`Cannot use the trace ${name}: it holds no request`);
  return traceOf(name, keys, requests.subarray(0, count), sizes.subarray(0, count));
}
