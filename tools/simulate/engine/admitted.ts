// Decides whether the replica of a disk may vote, independently of the core's own function.
import type { MemoryStore } from './memory-store.ts';

/** It votes on its first storage, and on a later one after that was readmitted. */
export function isAdmitted(disk: MemoryStore): boolean {
  const { identity, incarnations } = disk.head();
  return (incarnations[identity.memberId] ?? 1) === identity.incarnation;
}
