// What the distribution lab compares: a function that is built from members and finds the member for a key.
import type { Random } from '../../../core/random.ts';
import type { Member } from '../load/workload.ts';

export interface Built {
  /** The index of the key's member. */
  locate(key: string): number;
  /** Like `locate`, but without finding the index, for timings. The result only has to be used. */
  pick(key: string): unknown;
  /** The exact share of each member, if the contender is a ring with measurable arcs. */
  shares?(): readonly number[];
}

export interface Contender {
  readonly name: string;
  /** Whether a key always goes to the same member. Only then can keys move. */
  readonly keyed: boolean;
  /** Whether shares follow the weights. Otherwise all members have the same fair share. */
  readonly weighted: boolean;
  build(members: readonly Member[], random: Random): Built;
}
