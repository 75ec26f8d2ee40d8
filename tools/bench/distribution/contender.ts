// The interface of the strategies that the distribution lab compares: each is built from backends, and maps a key to
// one.
import type { Random } from '../../../core/random.ts';
import type { WeightedBackend } from '../load/workload.ts';

export interface Built {
  /** Returns the index of the key's backend. */
  locate(key: string): number;
  /** Like `locate`, but without finding the index, for timings. The result only has to be used. */
  pick(key: string): unknown;
  /** The exact share of each backend, if the contender is a ring with measurable arcs. */
  shares?(): readonly number[];
}

export interface Contender {
  readonly name: string;
  /** The product that it imitates, if it is not that product's own code. */
  readonly modelOf?: string;
  /** Whether a key always goes to the same backend. Only then can keys move. */
  readonly keyed: boolean;
  /** Whether shares follow the weights. Otherwise all backends have the same fair share. */
  readonly weighted: boolean;
  build(backends: readonly WeightedBackend[], random: Random): Built;
}
