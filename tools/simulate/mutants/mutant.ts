// A deliberate bug: an exact piece of the code, and what replaces it while the simulator runs. The code itself has no
// switch for it.

export interface Edit {
  /** Relative to the repository. */
  readonly file: string;
  /** The file must have this text exactly once. */
  readonly find: string;
  readonly replace: string;
}

export interface Mutant extends Edit {
  /** What is wrong, in a few words. */
  readonly name: string;
  /** For the few bugs that take more than one edit. */
  readonly also?: readonly Edit[];
  /** For a bug that only the sharded world can meet. The others are left to the other profiles. */
  readonly profile?: 'growth' | 'transactions';
}

export const editsOf = (mutant: Mutant): readonly Edit[] => [mutant, ...(mutant.also ?? [])];
