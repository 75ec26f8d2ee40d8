// Records one real backend selection for the `explain` diagnostics: the backends that it checked, in order, and the
// results. Nothing is computed a second time, so the record is correct even for strategies that choose at random.
import type { Selection } from './select-backend.ts';
import type { SelectionLayers, Tier, TierState } from './selection-layers.ts';
import {
  type Deferral,
  pinnedSkipReason,
  type SelectionInput,
  type SelectionLog,
  type SkipReason,
  skipReasonOf,
} from './skip-reasons.ts';
import { tierStates, tiersInOrder } from './tiers.ts';

/** One line of `explain`. */
export interface Candidate {
  /** Index into `backends`. */
  readonly backend: number;
  /**
   * 1 = the strategy's first choice; null if the strategy leaves the backend out (weight 0), or a real selection did
   * not reach it.
   */
  readonly order: number | null;
  /** The strategy's own measure of the backend for this key, or null. */
  readonly score: number | null;
  /** True if a request may be sent there, now or as a last resort. */
  readonly accepted: boolean;
  /**
   * `not-pinned`: the client belongs to another backend and may use no other. `not-reached`: a real selection ended
   * before it came to this one. A deferral can be accepted, if no other backend of the tier is free.
   */
  readonly reason:
    | 'healthy'
    | 'pinned'
    | 'last-resort'
    | 'not-pinned'
    | 'not-reached'
    | SkipReason
    | Deferral;
}

export interface ExplainedTier extends TierState {
  /** True if the request starts with this tier. */
  readonly isHome: boolean;
}

export interface ExplainedSelection {
  readonly candidates: readonly Candidate[];
  readonly selection: Selection;
  /** In order of preference; empty if the pool has only one. */
  readonly tiers: readonly ExplainedTier[];
}

export class SelectionRecord implements SelectionLog {
  readonly #input: SelectionInput;
  readonly #scores: readonly (number | null)[];
  /** The latest result for each backend index, in the order first checked; null means usable. */
  readonly #checked = new Map<number, SkipReason | Deferral | null>();
  #tiers: readonly Tier[] = [];

  /** Create it before the selection, because taking a turn changes the scores. O(n), for hash strategies O(points). */
  constructor(input: SelectionInput) {
    this.#input = input;
    const { backends, balancer, key, layers, pool } = input;
    const balancers = layers ? layers.tiers.map((tier) => tier.balancer) : [balancer];
    const scores = balancers.map((one) => one.scores(key, pool));
    this.#scores = backends.map((_, index) => scores.flatMap((all) => all[index] ?? [])[0] ?? null);
  }

  recordCandidate(backend: number, found: SkipReason | Deferral | null): void {
    this.#checked.set(backend, found);
  }

  /** The request starts with the first of them. */
  recordTiers(tiers: readonly Tier[]): void {
    this.#tiers = tiers;
  }

  has(backend: number): boolean {
    return this.#checked.has(backend);
  }

  /** The selection for a pinned client has put them in no order. */
  tiersInOrder(layers: SelectionLayers): readonly Tier[] {
    if (this.#tiers.length === 0) this.#tiers = tiersInOrder(this.#input, layers);
    return this.#tiers;
  }

  /** Call it before anything changes. O(n). */
  explain(selection: Selection): ExplainedSelection {
    return { candidates: this.candidates(selection), selection, tiers: this.tiers() };
  }

  tiers(): readonly ExplainedTier[] {
    const { layers } = this.#input;
    if (!layers || layers.tiers.length === 1) return [];
    const [home] = this.#tiers;
    return tierStates(this.#input, layers).map((state) => ({ ...state, isHome: state.tier === home }));
  }

  /** First those that were checked, in order, then those that were not reached. */
  candidates(selection: Selection): readonly Candidate[] {
    const taken = selection.type === 'backend' ? selection.backend : null;
    const checked = [...this.#checked.keys()];
    if (taken !== null && !this.#checked.has(taken)) checked.unshift(taken);
    const checkedSet = new Set(checked);
    const others = this.#input.backends.map((_, index) => index).filter((index) => !checkedSet.has(index));
    return [...checked, ...others].map((backend, at): Candidate => {
      const reason = this.#reasonOf(selection, backend);
      return {
        backend,
        order: at < checked.length ? at + 1 : null,
        score: this.#scores[backend] ?? null,
        accepted: backend === taken || ACCEPTED.has(reason),
        reason,
      };
    });
  }

  #reasonOf(selection: Selection, backend: number): Candidate['reason'] {
    const input = this.#input;
    const found = this.#checked.get(backend);
    if (selection.type === 'backend' && selection.backend === backend) {
      // It may have been deferred, and was used because no other backend of the tier was free.
      return selection.reason === 'healthy' ? (found ?? 'healthy') : selection.reason;
    }
    const { pinned } = input;
    if (pinned?.exclusive) {
      return backend === pinned.index ? (pinnedSkipReason(input, backend) ?? 'pinned') : 'not-pinned';
    }
    const isReached = found !== undefined;
    const against = isReached ? found : skipReasonOf(input, backend);
    const isLastResort = selection.type === 'backend' && selection.reason === 'last-resort';
    if (isLastResort && (against === 'ejected' || against === 'unhealthy')) return 'last-resort';
    return against ?? (isReached ? 'healthy' : 'not-reached');
  }
}

const ACCEPTED = new Set<Candidate['reason']>(['healthy', 'pinned', 'last-resort', 'not-reached']);
