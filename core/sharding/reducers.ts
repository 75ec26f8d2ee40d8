// The registry of user-defined map and merge functions for key-value aggregations (fold-entries.ts), by name. The
// shards map and merge with them, and the edge merges. Both run the code of the same Worker, whose main module
// registers the functions when it is loaded.
import { EntryFold, type FoldQuery, type Reducer } from './fold-entries.ts';

export class Reducers {
  readonly #byName = new Map<string, Reducer>();

  /** A function with a name that is taken replaces the earlier one: a module may be loaded again. */
  add(reducers: Readonly<Record<string, Reducer>>): void {
    for (const [name, reducer] of Object.entries(reducers)) this.#byName.set(name, reducer);
  }

  names(): readonly string[] {
    return [...this.#byName.keys()];
  }

  /** An empty fold with the functions that the query names. */
  foldFor(query: FoldQuery): EntryFold {
    return new EntryFold(
      query,
      query.reducers.map((name) => this.get(name)),
    );
  }

  /** Throws if there is none. */
  get(name: string): Reducer {
    const reducer = this.#byName.get(name);
    if (reducer === undefined) throw new Error(`This Worker has no reducer "${name}"`);
    return reducer;
  }
}

/** The reducers that this Worker has registered. */
export const REDUCERS = new Reducers();
