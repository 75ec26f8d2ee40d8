// The key-value entries of a namespace among all rows in memory, in the two orders that a store has.
import { bodyBytes } from '../../../core/replication/state/sizes.ts';
import type { EntryWalk, KvRowHead, Row, WalkedRow } from '../../../core/replication/state/store.ts';
import { isEntryUnder, isKvEntryKey, nameOf } from '../../../core/sharding/entry-key.ts';
import { compareTexts } from '../../../core/sharding/text-order.ts';

function entriesOf(rows: readonly Row[], namespace: string, prefix: string): Row[] {
  return rows.filter(({ key }) => isEntryUnder(key, namespace, prefix));
}

/** `after`: a name. */
export function entriesByName(
  rows: readonly Row[],
  namespace: string,
  prefix: string,
  after: string | null,
): KvRowHead[] {
  return entriesOf(rows, namespace, prefix)
    .map((row) => ({ row, name: nameOf(row.key) }))
    .filter(({ name }) => after === null || compareTexts(name, after) > 0)
    .sort((a, b) => compareTexts(a.name, b.name))
    .map(({ row }) => ({ ...row, meta: row.value.meta, bodyBytes: bodyBytes(row.value.body) }));
}

export function entriesByKey(
  rows: readonly Row[],
  { namespace, prefix, after, limit }: Omit<EntryWalk, 'eagerBytes'>,
): WalkedRow[] {
  return entriesOf(rows, namespace, prefix)
    .filter(({ key }) => after === null || compareTexts(key, after) > 0)
    .sort((a, b) => compareTexts(a.key, b.key))
    .slice(0, limit)
    .map((row) => ({ ...row, bodyBytes: bodyBytes(row.value.body) }));
}

/** Of all namespaces. `after`: the key of an entry. */
export function kvRowsAfter(rows: readonly Row[], after: string): Row[] {
  return rows
    .filter(({ key }) => isKvEntryKey(key) && compareTexts(key, after) > 0)
    .sort((a, b) => compareTexts(a.key, b.key));
}
