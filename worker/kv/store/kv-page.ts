// Gathers one full page of a listing from the shards, for HTTP calls and for Workers that use this one as a library.

import type { ReadWish } from '../../../core/replication/client/read-level.ts';
import type { PageEntry, PageWish } from '../../../core/replication/state/client-requests.ts';
import type { Viewstamp } from '../../../core/replication/state/viewstamp.ts';
import type { ShardMap } from '../../../durable-objects/interfaces/directory.ts';
import { invalid } from '../../api/problem.ts';
import type { ShardClient } from '../../shards/shard-client.ts';
import { failureProblem } from './kv-answers.ts';
import { decodeCursor } from './kv-cursor.ts';

export interface GatheredPage {
  readonly entries: readonly PageEntry[];
  /** The last name of this page; null if there are no more. */
  readonly upTo: string | null;
  /** Groups, and the places in their logs at which they were read. */
  readonly seen: readonly (readonly [groupId: string, viewstamp: Viewstamp])[];
}

/** Asks for more pages while there are too few names: after many purges, pages of the shards may be empty. */
const ROUNDS_MAX = 8;

/** Throws a problem if a shard does not answer. */
export async function gatherPage(
  shards: Pick<ShardClient, 'kvPage'>,
  map: ShardMap,
  wanted: PageWish,
  wish: ReadWish,
): Promise<GatheredPage> {
  const entries: PageEntry[] = [];
  const seen: (readonly [string, Viewstamp])[] = [];
  let { after } = wanted;
  for (let round = 1; ; round++) {
    const page = await shards.kvPage(map, { ...wanted, after, limit: wanted.limit - entries.length }, wish);
    if (page.type !== 'page') throw failureProblem(page);
    seen.push(...Object.entries(page.bookmarks));
    entries.push(...page.entries);
    after = page.upTo;
    if (after === null || entries.length >= wanted.limit || round === ROUNDS_MAX) {
      return { entries, upTo: after, seen };
    }
  }
}

/** The last name before a cursor's page. Throws 422 if the cursor is not of this listing. */
export function nameIn(cursor: string, namespace: string, prefix: string): string {
  const reading = decodeCursor(cursor, namespace, prefix);
  if (reading.type === 'cursor') return reading.name;
  const message =
    reading.reason === 'malformed'
      ? 'must be a cursor of this listing'
      : 'must be a cursor of this listing: this one is for another namespace or prefix';
  throw invalid([{ path: 'cursor', message }]);
}
