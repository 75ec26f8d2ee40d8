// Checks whether a text fits into a row of SQLite storage, which has 2 MB (durable-objects/platform/limits).

const BYTES_MAX = 1_900_000;

/** O(1) if the number of characters decides, otherwise O(length). */
export function fitsRow(text: string): boolean {
  if (text.length > BYTES_MAX) return false;
  return 3 * text.length <= BYTES_MAX || new TextEncoder().encode(text).byteLength <= BYTES_MAX;
}
