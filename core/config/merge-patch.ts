// JSON Merge Patch (RFC 7396 §2): members of the patch replace those of the target, and null removes them. A patch
// that is not an object replaces the whole target.
import { isJsonObject } from './values/json.ts';

/**
 * Changes neither argument; parts without a patch are shared. Members are created as own properties, so a patch with
 * `__proto__` adds an ordinary field, which the schema refuses. The recursion is as deep as the patch: check its
 * depth first. O(size of the patch + members beside it).
 */
export function mergePatch(target: unknown, patch: unknown): unknown {
  if (!isJsonObject(patch)) return patch;
  const merged = new Map<string, unknown>(isJsonObject(target) ? Object.entries(target) : []);
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) merged.delete(key);
    else merged.set(key, mergePatch(merged.get(key), value));
  }
  return Object.fromEntries(merged);
}
