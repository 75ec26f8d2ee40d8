// Reads the source map that wrangler writes beside a bundle, to find the source of a position in minified code.
// Node's own `SourceMap` would take 90 MB for it.
import { readFileSync } from 'node:fs';
import { dirname, relative, resolve } from 'node:path';
import { repository } from '../support/repository.ts';

/** Lines and columns count from 1, as in stack traces. */
export interface SourcePosition {
  /** Relative to the repository. */
  readonly path: string;
  readonly line: number;
  readonly column: number;
}

export interface BundleSources {
  /** Of all files that have code in the bundle, relative to the repository. */
  readonly paths: readonly string[];
  /** Null for code that has no source. */
  positionOf(line: number, column: number): SourcePosition | null;
}

/** `file`: a module of a bundle. Throws if it has no readable map. */
export function readSourceMap(file: string): BundleSources {
  const { sources, mappings } = JSON.parse(readFileSync(`${file}.map`, 'utf8')) as {
    readonly sources: readonly string[];
    readonly mappings: string;
  };
  const paths = sources.map((source) =>
    relative(repository, resolve(dirname(file), source)).replaceAll('\\', '/'),
  );
  const lines = decode(mappings);
  return {
    paths,
    positionOf(line, column) {
      const [, source = NO_SOURCE, sourceLine = 0, sourceColumn = 0] = segmentAt(
        lines[line - 1] ?? new Int32Array(),
        column - 1,
      );
      const path = paths[source];
      return path === undefined ? null : { path, line: sourceLine + 1, column: sourceColumn + 1 };
    },
  };
}

/** A segment is its column in the bundle, then the number of its source, and the line and column there. All count from 0. */
const FIELDS = 4;
const NO_SOURCE = -1;
const BASE64 = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/';

/** The last segment that begins at or before the column; empty if there is none. */
function segmentAt(segments: Int32Array, column: number): Int32Array {
  let low = 0;
  for (let high = segments.length / FIELDS; low < high; ) {
    const middle = (low + high) >> 1;
    if ((segments[middle * FIELDS] ?? 0) <= column) low = middle + 1;
    else high = middle;
  }
  return segments.subarray(Math.max(0, low - 1) * FIELDS, low * FIELDS);
}

/** ECMA-426, "Mappings structure": the segments of each line of the bundle. Each field is a difference from the one before. */
function decode(mappings: string): Int32Array[] {
  const fields = new Int32Array(FIELDS);
  return mappings.split(';').map((line) => {
    const texts = line === '' ? [] : line.split(',');
    const segments = new Int32Array(texts.length * FIELDS);
    fields[0] = 0;
    for (const [i, text] of texts.entries()) {
      const differences = numbersIn(text);
      for (let field = 0; field < FIELDS; field++)
        fields[field] = (fields[field] ?? 0) + (differences[field] ?? 0);
      segments.set(fields, i * FIELDS);
      if (differences.length === 1) segments[i * FIELDS + 1] = NO_SOURCE;
    }
    return segments;
  });
}

/** Base64 VLQ: five bits for each digit, lowest first; the sixth says that more follow. A number's lowest bit is its sign. */
function numbersIn(text: string): number[] {
  const numbers: number[] = [];
  let value = 0;
  let shift = 0;
  for (const character of text) {
    const digit = BASE64.indexOf(character);
    value |= (digit & 31) << shift;
    shift += 5;
    if (digit & 32) continue;
    numbers.push(value & 1 ? -(value >>> 1) : value >>> 1);
    value = 0;
    shift = 0;
  }
  return numbers;
}
