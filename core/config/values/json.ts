// Helpers for JSON values of unknown shape.

export type JsonObject = { readonly [key: string]: unknown };

export function isJsonObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Reads own properties only: a document has no `constructor` unless its author wrote one. */
export function getOwn(value: unknown, key: string): unknown {
  return isJsonObject(value) && Object.hasOwn(value, key) ? value[key] : undefined;
}

/** Deepest nesting of a document or patch. The schema itself is far less deep. */
export const DEPTH_MAX = 32;

/** O(size). The recursion stops at DEPTH_MAX. */
export function isNestedTooDeep(value: unknown, depthLeft = DEPTH_MAX): boolean {
  if (typeof value !== 'object' || value === null) return false;
  if (depthLeft === 0) return true;
  return Object.values(value).some((inner) => isNestedTooDeep(inner, depthLeft - 1));
}

/** Equality as JSON: the order counts in lists, not in objects. O(size). */
export function jsonEquals(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  if (Array.isArray(a) && Array.isArray(b)) {
    return a.length === b.length && a.every((item, index) => jsonEquals(item, b[index]));
  }
  if (!isJsonObject(a) || !isJsonObject(b)) return false;
  const keys = Object.keys(a);
  return (
    keys.length === Object.keys(b).length &&
    keys.every((key) => Object.hasOwn(b, key) && jsonEquals(a[key], b[key]))
  );
}
