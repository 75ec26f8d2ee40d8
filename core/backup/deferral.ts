// A large value that changes faster than it can be downloaded would be sent again for ever. So the feed only records its
// key in the cursor, and the export sends one version at its end (held-rows.ts). This is the caller's side of that.
import type { FeedCursor } from '../replication/reads/feed.ts';
import { addressOf } from './export-lines.ts';

export interface Deferral {
  /** The capacity for deferred keys in the cursor. See `FeedBudget.deferred`. */
  readonly room: number;
  /**
   * What the replica does once its feed is current. `follow`: nothing. `hold`: it holds the deferred values.
   * `finish`: it also sends them, and the lines are current only after the last one.
   */
  readonly goal: 'follow' | 'hold' | 'finish';
}

/** A cursor as it is sent to a replica. Earlier releases ignore the deferral, and return it with the cursor. */
export type RequestedCursor = FeedCursor & { readonly deferral?: Deferral };

/** For all shards together, since the export's cursor must fit into a URL. */
export const DEFERRED_CAPACITY = 4_096;
/** Parts that were lost to rewritten values since a scan last moved. */
export const REWRITES_MAX = 16;

export const withDeferral = (feed: FeedCursor | null, deferral: Deferral): RequestedCursor | null =>
  feed && { ...feed, deferral };

export const withoutDeferral = ({ deferral: _, ...feed }: RequestedCursor): FeedCursor => feed;

export const hasDeferred = ({ deferred = [] }: FeedCursor): boolean => deferred.length > 0;

export function describeKey(entryKey: string): string {
  const { namespace, group, key } = addressOf(entryKey);
  const inGroup = group === undefined ? '' : `, group ${JSON.stringify(group)}`;
  return `key ${JSON.stringify(key)} (namespace ${namespace}${inGroup})`;
}
