// Chooses the member for a read that any member may answer: the primary, unless another one has answered clearly faster.
// The times are those of this isolate's own calls. Now and then another member is tried, to learn its time.
import { RecentTexts } from '../runtime/recent-texts.ts';

/** One read in this many goes to another member. */
const TRY_ANOTHER_EVERY = 64;
/** Another member must be faster by both: this ratio, and more than clocks and chance explain. */
const FASTER_RATIO = 0.7;
const FASTER_MS = 5;
/** Weight of the newest time in the mean. */
const WEIGHT = 0.2;
const GROUPS_MAX = 4_096;

interface Known {
  reads: number;
  /** Mean time to an answer by member, ms. */
  readonly meanMs: Map<number, number>;
}

export class NearestMember {
  readonly #groups = new RecentTexts<Known>(GROUPS_MAX);

  choose(groupId: string, primary: number, members: number): number {
    const group = this.#known(groupId);
    group.reads += 1;
    if (group.reads % TRY_ANOTHER_EVERY === 0) return (group.reads / TRY_ANOTHER_EVERY) % members;
    const primaryMs = group.meanMs.get(primary);
    let best = primary;
    let bestMs = (primaryMs ?? Infinity) * FASTER_RATIO;
    for (const [member, meanMs] of group.meanMs) {
      if (member === primary || member >= members || meanMs >= bestMs) continue;
      if (meanMs + FASTER_MS >= (primaryMs ?? -Infinity)) continue;
      best = member;
      bestMs = meanMs;
    }
    return best;
  }

  answered(groupId: string, member: number, tookMs: number): void {
    const { meanMs } = this.#known(groupId);
    const mean = meanMs.get(member);
    meanMs.set(member, mean === undefined ? tookMs : mean + WEIGHT * (tookMs - mean));
  }

  #known(groupId: string): Known {
    const known = this.#groups.get(groupId) ?? { reads: 0, meanMs: new Map() };
    this.#groups.set(groupId, known);
    return known;
  }
}
