// The interface of all load-balancing strategies: a function from a request's hash key to an order of the pool's
// backends. The caller goes through that order and applies what is not the strategy's task (health, state, limits,
// earlier attempts).
import type { Random } from '../../random.ts';

/** What a strategy knows about a backend. It identifies backends by `id`, never by address. */
export interface BalancerBackend {
  readonly id: string;
  /** 0–1000; a backend with 0 gets no traffic. */
  readonly weight: number;
}

/** Measurements by backend index. */
export interface PoolView {
  /** Requests in flight from this isolate. */
  inFlight(backend: number): number;
  /** Moving average in ms until the response headers; null if not known, which is the default. */
  latencyMs?(backend: number): number | null;
  /** Recent failures, expressed as a number of requests in flight. Default 0. */
  failureLoad?(backend: number): number;
  /** Its latency in all isolates, as a multiple of that of the pool's fast backends. Default 1. */
  slowness?(backend: number): number;
}

export interface BalancerParameters {
  readonly type: string;
  /** Largest share that a backend may get, relative to the average, 1.01–2. Only for `consistent-hash`. */
  readonly maxShare: number;
  readonly hashSeed: number;
  /** Where hashing strategies keep their tables (hash-tables.ts). Default: each balancer builds its own. */
  readonly tables?: Map<string, unknown>;
}

export interface Balancer {
  readonly type: string;
  /** True if the key matters. Otherwise callers need not compute one. */
  readonly usesKey?: boolean;
  /** True if requests in flight matter. */
  readonly usesLoad?: boolean;
  /** True if the order is always the same without a key, so that picks are not distributed. */
  readonly isSettled?: boolean;
  /**
   * Backend indexes: the first choice, then the alternatives in the order in which retries should use them. Finite,
   * without duplicates and without backends of weight 0; empty if no backend has a weight. The empty key means that the
   * request has none. Lazy, because most callers take only one.
   *
   * Stopping at an index picks that backend. Advancing to the next one refuses it, and it counts as absent, so that the
   * others keep their proportions. Iterating to the end picks nothing. So use an order only once, without doing
   * anything else in between.
   *
   * `isLastResort`: no healthy backend is left. Then a strategy must not leave out backends that were refused recently.
   */
  order(key: string, pool: PoolView, isLastResort?: boolean): Iterable<number>;
  /**
   * The first index of an order without creating one; −1 if it is empty. Only for strategies in which a pick changes
   * nothing, so that a refusal need not be undone. Allocates nothing.
   */
  first?(key: string, pool: PoolView): number;
  /**
   * For `explain`: the strategy's own measure of each backend for this key, by backend index (each strategy documents
   * which), or null. Call it before `order`.
   */
  scores(key: string, pool: PoolView): readonly (number | null)[];
  /**
   * Exact share of the traffic by backend index, together 1. Only for strategies whose shares differ from the
   * weights.
   */
  shares?(): readonly number[];
}

/**
 * Builds a balancer from an immutable list of backends. The order of the list does not matter, except for
 * `first-available`.
 */
export type BalancerFactory = (
  backends: readonly BalancerBackend[],
  parameters: BalancerParameters,
  random: Random,
) => Balancer;
