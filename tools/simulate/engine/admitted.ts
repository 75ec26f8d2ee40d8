// Whether the member of a disk votes. Judged here, without the core's own function.
import type { MemoryStore } from './memory-store.ts';

/** It votes on its first storage, and on a later one after that was readmitted. */
export function isAdmitted(disk: MemoryStore): boolean {
  const { identity, incarnations } = disk.head();
  return (incarnations[identity.memberId] ?? 1) === identity.incarnation;
}
