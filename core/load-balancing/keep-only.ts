// Prunes maps and sets that are keyed by backend id, so that a new configuration leaves no state behind for the
// backends that it removed.

interface ById {
  keys(): Iterable<string>;
  delete(id: string): boolean;
}

/** Removes everything but the entries of `ids`. O(n). */
export function keepOnly(ids: Iterable<string>, ...known: readonly ById[]): void {
  const kept = new Set(ids);
  for (const one of known) for (const id of one.keys()) if (!kept.has(id)) one.delete(id);
}
