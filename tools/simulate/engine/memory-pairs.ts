// The pairs of a namespace among all rows in memory, in the two orders that a store has.
import { bodyBytes } from '../../../core/replication/state/sizes.ts';
import type { PairHead, PairWalk, Row, WalkedRow } from '../../../core/replication/state/store.ts';
import { isKvEntryKey, isPairUnder, nameOf } from '../../../core/sharding/entry-key.ts';
import { compareTexts } from '../../../core/sharding/text-order.ts';

function pairsOf(rows: readonly Row[], namespace: string, prefix: string): Row[] {
  return rows.filter(({ key }) => isPairUnder(key, namespace, prefix));
}

/** `after`: a name. */
export function pairsByName(
  rows: readonly Row[],
  namespace: string,
  prefix: string,
  after: string | null,
): PairHead[] {
  return pairsOf(rows, namespace, prefix)
    .map((row) => ({ row, name: nameOf(row.key) }))
    .filter(({ name }) => after === null || compareTexts(name, after) > 0)
    .sort((a, b) => compareTexts(a.name, b.name))
    .map(({ row }) => ({ ...row, meta: row.value.meta, bodyBytes: bodyBytes(row.value.body) }));
}

export function pairsByKey(
  rows: readonly Row[],
  { namespace, prefix, after, limit }: Omit<PairWalk, 'eagerBytes'>,
): WalkedRow[] {
  return pairsOf(rows, namespace, prefix)
    .filter(({ key }) => after === null || compareTexts(key, after) > 0)
    .sort((a, b) => compareTexts(a.key, b.key))
    .slice(0, limit)
    .map((row) => ({ ...row, bodyBytes: bodyBytes(row.value.body) }));
}

/** Of all namespaces. `after`: the key of an entry. */
export function pairRowsAfter(rows: readonly Row[], after: string): Row[] {
  return rows
    .filter(({ key }) => isKvEntryKey(key) && compareTexts(key, after) > 0)
    .sort((a, b) => compareTexts(a.key, b.key));
}
