// Computes the ETag of a row, which encodes where in the log it was written: view, log timestamp and index among the
// entry's items. So no two writes of a group share one, and it gives the write's fencing token (fence). Rows from
// before the group's `timedEtags` command keep the etag that they had, with the op instead of the time. A shard after a
// reset, or a storage that was rolled back, reaches the same ops again, so there is also a mark made from the group and
// the time of the write. An entry that was handed over keeps the etag that it had.
//
// Edges that know no timed etags take the time for an op that is too large: they give no token, not a low one.
import { mixHash } from './digest.ts';
import type { AppliedHead, Identity, RowHead } from './store.ts';

/** Ids of groups with marked etags begin with this. Older ids are hexadecimal, and their etags have no mark. */
export const MARKS_ETAGS = 'm';

interface Group {
  readonly identity: Pick<Identity, 'groupId'>;
  readonly head: Pick<AppliedHead, 'timedFrom' | 'etagLeadMs'>;
}

/** The text between the quotes: `VIEW-WHEN-ITEM` or `VIEW-WHEN-ITEM-MARK` in base 36. O(1). */
export function etagOf(
  {
    viewstamp: { view, op },
    item,
    writtenAt,
    carried,
  }: Pick<RowHead, 'viewstamp' | 'item' | 'writtenAt' | 'carried'>,
  { identity: { groupId }, head: { timedFrom, etagLeadMs = 0 } }: Group,
): string {
  if (carried !== undefined) return carried.etag;
  const when = timedFrom > 0 && op >= timedFrom ? writtenAt + etagLeadMs : op;
  const position = `${view.toString(36)}-${when.toString(36)}-${item.toString(36)}`;
  if (!groupId.startsWith(MARKS_ETAGS)) return position;
  return `${position}-${mixHash(0, `${groupId} ${writtenAt}`).toString(36)}`;
}
