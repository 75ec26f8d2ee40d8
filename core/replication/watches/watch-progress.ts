// How far a watcher is in each group's log. It asks all members of a group the same question, so that it hears of a
// change whichever member is alive, and takes the first answer. Pairs are told as they are after some op, so the watcher
// knows a whole state only where everything that the log names up to that op has been told too. Only such places become
// bookmarks.
import type { Bookmark } from '../client/bookmark.ts';
import { type Place, samePlace } from '../state/place.ts';
import type { Changes, WatchedPair, WatchQuestion } from './changes.ts';

type Answer<Pair> = Omit<Changes, 'pairs'> & { readonly pairs: readonly Pair[] };

interface Progress {
  /** All that the log names up to here was told; null = no place is known. */
  reached: Place | null;
  /** The newest op whose state was shown. */
  shown: number;
}

export class WatchProgress {
  readonly #places: ReadonlyMap<string, Progress>;

  /** `known` may lack groups, or name others. */
  constructor(groupIds: readonly string[], known: Bookmark) {
    this.#places = new Map(
      groupIds.map((groupId) => {
        const reached = known[groupId] ?? null;
        return [groupId, { reached, shown: reached?.op ?? 0 }];
      }),
    );
  }

  /** The next question for any member of the group. */
  question(groupId: string): Pick<WatchQuestion, 'since' | 'atLeast'> {
    const { reached, shown } = this.#placeOf(groupId);
    return { since: reached, atLeast: shown };
  }

  /** The pairs that are news; null: another member was faster, so the answer brings none. */
  take<Pair extends Pick<WatchedPair, 'changedAt'>>(
    groupId: string,
    { since, at, shows, isReset, pairs }: Answer<Pair>,
  ): readonly Pair[] | null {
    const place = this.#placeOf(groupId);
    const { reached, shown } = place;
    if (isReset) {
      const isAsked = reached === null || since === null ? reached === since : samePlace(reached, since);
      if (!isAsked) return null;
    } else if (reached === null || since === null || since.op > reached.op || at.op <= reached.op) {
      return null;
    } else if (shows < shown) {
      return null;
    }
    place.reached = at;
    place.shown = shows;
    return isReset ? [] : pairs.filter(({ changedAt }) => changedAt > (reached?.op ?? 0));
  }

  /** null: some group has told only a part of what it shows. O(groups). */
  bookmark(): Bookmark | null {
    const stamps: [string, Place][] = [];
    for (const [groupId, { reached, shown }] of this.#places) {
      if (reached === null || reached.op < shown) return null;
      stamps.push([groupId, reached]);
    }
    return Object.fromEntries(stamps);
  }

  #placeOf(groupId: string): Progress {
    const place = this.#places.get(groupId);
    if (place === undefined) throw new Error(`The watch does not cover the group ${groupId}`);
    return place;
  }
}
