// Checks invariant I16 (atomicity) for the entries of one key group: an atomic command changes all of them or none, and
// a call that reads several shows them as they were at one moment.
import type { ObservedMultiRead } from '../clients/history.ts';
import { must } from '../engine/violation.ts';

/** `reads` are of keys that are only written together, always with one value. */
export function checkAtomicity(reads: readonly ObservedMultiRead[]): void {
  for (const { keys, metas, ops, session } of reads) {
    must(
      new Set(metas).size === 1,
      'I16',
      () =>
        `client ${session} read [${metas.map((meta) => meta ?? 'nothing')}] from ${keys.join(' and ')} in one call, ` +
        `at the ops ${ops.join(' and ')}`,
    );
  }
}
