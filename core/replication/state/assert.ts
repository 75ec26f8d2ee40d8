// If an invariant is broken, the step throws before any of its effects leaves the replica.

export function assert(condition: boolean, message: () => string): asserts condition {
  if (!condition) throw new Error(`Replication invariant broken: ${message()}`);
}
