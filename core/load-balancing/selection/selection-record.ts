// Records one real backend selection for the `explain` diagnostics: the backends that it checked, in order, and the
// results. Nothing is computed a second time, so the record is correct even for strategies that choose at random.
import type { Candidate, ExplainedTier } from './explain-selection.ts';
import type { Selection } from './select-backend.ts';
import type { Tier } from './selection-layers.ts';
import {
  type Deferral,
  pinnedSkipReason,
  type SelectionInput,
  type SelectionLog,
  type SkipReason,
  skipReasonOf,
} from './skip-reasons.ts';
import { tierStates } from './tiers.ts';

export class SelectionRecord implements SelectionLog {
  readonly #input: SelectionInput;
  readonly #scores: readonly (number | null)[];
  /** The latest result for each backend index, in the order first checked; null means usable. */
  readonly #checked = new Map<number, SkipReason | Deferral | null>();
  #tiers: readonly Tier[] = [];

  /**
   * Create it before the selection, because taking a turn changes the scores. O(n), for hash strategies O(points).
   */
  constructor(input: SelectionInput) {
    this.#input = input;
    const { backends, balancer, key, layers, pool } = input;
    const balancers = layers ? layers.tiers.map((tier) => tier.balancer) : [balancer];
    const scores = balancers.map((one) => one.scores(key, pool));
    this.#scores = backends.map((_, index) => {
      for (const ofOne of scores)
        if (ofOne[index] !== null && ofOne[index] !== undefined) return ofOne[index];
      return null;
    });
  }

  recordCandidate(backend: number, found: SkipReason | Deferral | null): void {
    this.#checked.set(backend, found);
  }

  /** The request starts with the first of them. */
  recordTiers(tiers: readonly Tier[]): void {
    this.#tiers = tiers;
  }

  /** As in `explainSelection`; empty if the pool has only one. O(n). */
  tiers(): readonly ExplainedTier[] {
    const { layers } = this.#input;
    if (!layers || layers.tiers.length === 1) return [];
    const [home] = this.#tiers;
    return tierStates(this.#input, layers).map((state) => ({ ...state, isHome: state.tier === home }));
  }

  /**
   * The candidates of the selection that was just made; call it before anything changes. First those that were checked,
   * in order, then those that were not reached. With the same words as `explainSelection`. O(n).
   */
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

const ACCEPTED: ReadonlySet<Candidate['reason']> = new Set([
  'healthy',
  'pinned',
  'last-resort',
  'not-reached',
]);
