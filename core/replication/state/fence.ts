// Fencing tokens. A client that holds a lock gives its token to what the lock protects, which refuses each token that
// is lower than one it has seen. So a client that was paused, and has lost the lock without knowing, does no harm.
//
// The token of a write is read from its etag: the logged time (or, in etags without it, the op), then the index among
// the entry's items. Logged time grows with every entry, so for a key the tokens only grow. It also follows the clock,
// so they go on growing when a copy of the storage is restored. A lost group's time may have been ahead of the clock.
// So the next group of the shard has a higher generation, which counts as much as 8 years. It is part of the group's
// id, which the Directory stores before any replica of the group exists.
//
// A group that takes entries over uses up no generation. It has the highest one of its sources, and adds to the time in
// its etags what that may lack. Carried entries and results name the generation of the group that wrote them.
import { MARKS_ETAGS } from './etag.ts';

/** As many items as an entry may have (`entryItemsMax`). */
const ITEMS = 2 ** 8;
/** What one generation adds. A token made from an op stays below it. */
const GENERATION = 2 ** 46;

/** The id of a shard's new group. `before`: that of the group which it replaces; null = it is the first. */
export function newGroupId(random: string, before: string | null, leastGeneration = 0): string {
  const generation = Math.max(before === null ? 0 : generationOf(before) + 1, leastGeneration);
  return generation === 0 ? MARKS_ETAGS + random : `${MARKS_ETAGS}${generation.toString(36)}-${random}`;
}

/** Ends the id of a group that takes entries over. The random part is hexadecimal. */
const SUCCESSOR_SUFFIX = 'h';

export function successorGroupId(random: string, generation: number): string {
  return newGroupId(random + SUCCESSOR_SUFFIX, null, generation);
}

export function isSuccessor(groupId: string): boolean {
  return groupId.endsWith(SUCCESSOR_SUFFIX);
}

/** Reads the generation from a group id. Ids without one belong to first groups, or to groups of version 0.1.0. */
export function generationOf(groupId: string): number {
  const count = /^m([0-9a-z]+)-/.exec(groupId)?.[1];
  return count === undefined ? 0 : Number.parseInt(count, 36);
}

/**
 * The token of the write that gave an entry this etag. null if it would not be a safe integer, after more than a
 * hundred shard resets: no token is better than one that has not grown.
 */
export function fenceOf(etag: string, groupId: string, generation = generationOf(groupId)): number | null {
  const [, when = Number.NaN, item = Number.NaN] = etag.split('-').map((part) => Number.parseInt(part, 36));
  const fence = generation * GENERATION + when * ITEMS + item;
  return item < ITEMS && Number.isSafeInteger(fence) ? fence : null;
}

/** No write of the group up to time `t`, as its etags count, has a higher token. */
export function fenceCeiling(groupId: string, t: number): number {
  return Math.min(generationOf(groupId) * GENERATION + (Math.floor(t) + 1) * ITEMS, Number.MAX_SAFE_INTEGER);
}

/** What a group must add to logged times from `t` on, so that its tokens reach `ceiling`. */
export function leadToReach(ceiling: number, groupId: string, t: number): number {
  return Math.max(0, Math.ceil((ceiling - generationOf(groupId) * GENERATION) / ITEMS) - t);
}

/**
 * The generation of a group that takes over at `nowMs` from one whose tokens had reached `ceiling`. That one may have
 * gone on meanwhile, so its successor is a whole generation ahead.
 */
export function generationAbove(ceiling: number, nowMs: number): number {
  return Math.max(0, Math.ceil((ceiling - nowMs * ITEMS) / GENERATION)) + 1;
}

/** About as many generations as a safe integer holds beside the clock. */
const GENERATIONS = 120;

/**
 * The generation for a restore of an export whose tokens had reached `ceiling`. Each later reset or restore in the
 * export's source has added a generation that the file does not show. The source counts these itself, and any other
 * deployment skips a share of the remaining generations.
 *
 * `isSource` is null for a file that does not name its source. Existing data is then more likely the source's own, so
 * a restore over it skips fewer, and stays below a later restore into a new deployment.
 */
export function generationForRestore(
  ceiling: number,
  nowMs: number,
  { isSource, replacesData }: { readonly isSource: boolean | null; readonly replacesData: boolean },
): number {
  if (isSource) return generationAbove(ceiling, nowMs);
  // Rounding gives every restore of a file the same generation despite clock skew, so the clock orders their tokens.
  const reached = Math.max(0, Math.round((ceiling - nowMs * ITEMS) / GENERATION));
  const share = isSource === null && replacesData ? 1 / 16 : 1 / 8;
  return reached + Math.max(2, Math.floor(share * (GENERATIONS - reached)));
}
