// Cloudflare's limit of 2 MB for a row of a Durable Object's SQLite storage, for the stores of simulations and tests.
import type { Write } from '../../../core/replication/state/store.ts';

export const ROW_BYTES_MAX = 2_000_000;
/** The most that a number takes, and what any value adds to the row's header. */
const COLUMN_BYTES = 9;

const encoder = new TextEncoder();

/** Throws as SQLite does. */
export function checkRowBytes(columns: readonly unknown[]): void {
  const sum = (textBytes: (text: string) => number): number =>
    columns.reduce<number>((bytes, column) => {
      if (typeof column === 'string') return bytes + textBytes(column);
      return bytes + (column instanceof ArrayBuffer || ArrayBuffer.isView(column) ? column.byteLength : 0);
    }, COLUMN_BYTES * columns.length);
  if (sum((text) => 3 * text.length) <= ROW_BYTES_MAX) return;
  const bytes = sum((text) => encoder.encode(text).byteLength);
  if (bytes > ROW_BYTES_MAX)
    throw new Error(`string or blob too big (a row of ${bytes} bytes): SQLITE_TOOBIG`);
}

/** The row of a write that a store cannot split into several; empty for other writes. */
export function columnsOf(write: Write): unknown[] {
  switch (write.type) {
    case 'putRow': {
      const { key, variant, tags, value } = write.row;
      const body = value.body.type === 'inline' ? value.body.bytes : JSON.stringify(value.body.hashes);
      return [key, variant, JSON.stringify(tags), value.meta, body];
    }
    case 'tombstone':
      return [write.tombstone.key];
    case 'invalidation':
    case 'dedupe':
      return [JSON.stringify(write.row)];
    case 'record':
      return [write.record.kind, write.record.id, JSON.stringify(write.record.content)];
    case 'chunk':
      return [write.hash, write.bytes];
    default:
      return [];
  }
}
