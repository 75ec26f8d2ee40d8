// The client side of a watch on key-value entries: tracks the watcher's position in each replica group's log, and drops
// duplicate replies. The watcher sends the same query to all replicas of a group, so that it learns of a change
// whichever replica is alive, and takes the first reply. Entries are reported as of some op (log index), so the watcher
// knows a complete state only once everything that the log mentions up to that op has been reported too. Only such
// positions become bookmarks, from which a watch can resume.
import type { Bookmark } from '../client/bookmark.ts';
import { type LogPosition, samePosition } from '../state/log-position.ts';
import type { ChangedEntry, Changes, WatchQuery } from './changes.ts';

type Reply<Entry> = Omit<Changes, 'pairs'> & { readonly pairs: readonly Entry[] };

interface Progress {
  /** Everything that the log mentions up to here was reported; null if no position is known. */
  reached: LogPosition | null;
  /** The newest op whose state was shown. */
  shown: number;
}

export class WatchProgress {
  readonly #progress: ReadonlyMap<string, Progress>;

  /** `known` may lack groups, or name others. */
  constructor(groupIds: readonly string[], known: Bookmark) {
    this.#progress = new Map(
      groupIds.map((groupId) => {
        const reached = known[groupId] ?? null;
        return [groupId, { reached, shown: reached?.op ?? 0 }];
      }),
    );
  }

  /** The next query for any replica of the group. */
  nextQuery(groupId: string): Pick<WatchQuery, 'since' | 'atLeast'> {
    const { reached, shown } = this.#progressOf(groupId);
    return { since: reached, atLeast: shown };
  }

  /**
   * Advances the position with a reply. Returns the entries that are new to the watcher, or null if another replica was
   * faster and the reply adds nothing.
   */
  take<Entry extends Pick<ChangedEntry, 'changedAt'>>(
    groupId: string,
    { since, at, shows, isReset, pairs: entries }: Reply<Entry>,
  ): readonly Entry[] | null {
    const progress = this.#progressOf(groupId);
    const { reached, shown } = progress;
    if (isReset) {
      const isForCurrentQuery =
        reached === null || since === null ? reached === since : samePosition(reached, since);
      if (!isForCurrentQuery) return null;
    } else if (reached === null || since === null || since.op > reached.op || at.op <= reached.op) {
      return null;
    } else if (shows < shown) {
      return null;
    }
    progress.reached = at;
    progress.shown = shows;
    return isReset ? [] : entries.filter(({ changedAt }) => changedAt > (reached?.op ?? 0));
  }

  /** Returns null while some group has reported only a part of the state that it shows. O(groups). */
  bookmark(): Bookmark | null {
    const stamps: [string, LogPosition][] = [];
    for (const [groupId, { reached, shown }] of this.#progress) {
      if (reached === null || reached.op < shown) return null;
      stamps.push([groupId, reached]);
    }
    return Object.fromEntries(stamps);
  }

  #progressOf(groupId: string): Progress {
    const progress = this.#progress.get(groupId);
    if (progress === undefined) throw new Error(`The watch does not cover the group ${groupId}`);
    return progress;
  }
}
