// The public types for Workers that use Roundel as a library: its options, and reducers, which are the user's own map
// and merge functions for key-value aggregates. `addReducers` validates and registers them.
import { REDUCERS } from '../../core/sharding/reducers.ts';

/** A key-value entry as a reducer gets it. */
export interface ReducedPair {
  readonly key: string;
  /** As text. */
  readonly value: string;
}

/**
 * Two functions without state or side effects. Shards call them side by side, so the result must not depend on the
 * order. It must be JSON, and small.
 */
export interface Reducer<Result = unknown> {
  /** What one entry contributes; undefined = nothing. */
  map(entry: ReducedPair): Result | undefined;
  /** Joins two results. */
  merge(a: Result, b: Result): Result;
}

export interface RoundelOptions {
  /**
   * A configuration that ships with the Worker, such as an imported JSON file. It replaces the current configuration
   * whenever it differs from the one that shipped before.
   */
  readonly config?: object;
  /** By names of 1–64 letters, digits and "-". */
  readonly reducers?: Readonly<Record<string, Reducer>>;
}

/** Throws for what cannot be a reducer. */
export function addReducers(reducers: Readonly<Record<string, Reducer>>): void {
  for (const [name, { map, merge }] of Object.entries(reducers)) {
    if (!/^[A-Za-z0-9-]{1,64}$/.test(name)) {
      throw new TypeError(`Cannot add the reducer "${name}": a name has 1–64 letters, digits and "-"`);
    }
    if (typeof map !== 'function' || typeof merge !== 'function') {
      throw new TypeError(`Cannot add the reducer "${name}": it must have the functions "map" and "merge"`);
    }
  }
  REDUCERS.add(reducers);
}
