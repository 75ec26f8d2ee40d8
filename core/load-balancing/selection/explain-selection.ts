// A dry run of `selectBackend` for the `explain` diagnostics: lists each backend with the reason why it would be chosen
// or skipped, without affecting where real requests go.
import { deferralsIn } from './deferrals.ts';
import { isPanic, noBackend, type Selection, selectPinned } from './select-backend.ts';
import type { TierState } from './selection-layers.ts';
import {
  type Deferral,
  pinnedSkipReason,
  type SelectionInput,
  type SkipReason,
  SOFT_SKIP_REASONS,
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

/**
 * Lists every candidate with a reason, in the order in which the tiers and their strategies try them; backends that
 * the strategy leaves out come last. It takes no turn, so the next request goes where it would have gone. Strategies
 * that choose at random draw again. O(n), for hash strategies O(points).
 */
export function explainSelection(input: SelectionInput): ExplainedSelection {
  const { backends, pinned } = input;
  const usual = walk(input, false);
  const { scores, tiers, deferrals, yielding } = usual;
  const ofPinned = selectPinned(input);
  const isTakenAsPinned = ofPinned?.type === 'backend';
  const reasons = backends.map((_, index) => skipReasonOf(input, index));
  const isFree = (index: number): boolean =>
    reasons[index] === null && (!deferrals.has(index) || yielding.has(index));
  const healthy = usual.order.find(isFree);
  const mayPanic = healthy === undefined && isPanic(input);
  const { order } = mayPanic ? walk(input, true) : usual;

  const reasonOf = (index: number): Candidate['reason'] => {
    if (index === pinned?.index && isTakenAsPinned) return 'pinned';
    if (pinned?.exclusive)
      return index === pinned.index ? (pinnedSkipReason(input, index) ?? 'pinned') : 'not-pinned';
    const reason = reasons[index] ?? deferrals.get(index) ?? 'healthy';
    return mayPanic && (reason === 'ejected' || reason === 'unhealthy') ? 'last-resort' : reason;
  };
  const leftOut = backends.map((_, index) => index).filter((index) => !order.includes(index));
  const candidates = [...order, ...leftOut].map((backend, at): Candidate => {
    const reason = reasonOf(backend);
    const isYielding = yielding.has(backend) && reason === deferrals.get(backend);
    return {
      backend,
      order: at < order.length ? at + 1 : null,
      score: scores[backend] ?? null,
      accepted: reason === 'healthy' || reason === 'last-resort' || reason === 'pinned' || isYielding,
      reason,
    };
  });
  const explained = (selection: Selection): ExplainedSelection => ({ candidates, selection, tiers });
  if (ofPinned !== null) return explained(ofPinned);
  if (healthy !== undefined) return explained({ type: 'backend', backend: healthy, reason: 'healthy' });
  for (const despite of mayPanic ? SOFT_SKIP_REASONS : []) {
    const backend = order.find((index) => reasons[index] === despite);
    if (backend === undefined) continue;
    return explained({ type: 'backend', backend, reason: 'last-resort', despite });
  }
  return explained(noBackend(input));
}

interface Walk {
  readonly order: readonly number[];
  readonly scores: readonly (number | null)[];
  readonly tiers: readonly ExplainedTier[];
  /** Covers only backends that are otherwise usable. */
  readonly deferrals: ReadonlyMap<number, Deferral>;
  /** For each tier whose usable backends are all deferred, the one that takes the request anyway. */
  readonly yielding: ReadonlySet<number>;
}

function walk(input: SelectionInput, isLastResort: boolean): Walk {
  const { balancer, backends, key, pool, layers } = input;
  const deferrals = new Map<number, Deferral>();
  const yielding = new Set<number>();
  if (!layers) {
    const scores = balancer.scores(key, pool);
    const order = [...balancer.order(key, pool, isLastResort)];
    return { order, scores, tiers: [], deferrals, yielding };
  }
  const inOrder = tiersInOrder(input, layers);
  const scores = backends.map((): number | null => null);
  const order = inOrder.flatMap((tier) => {
    for (const [index, score] of tier.balancer.scores(key, pool).entries()) {
      if (score !== null) scores[index] = score;
    }
    const ofTier = [...tier.balancer.order(key, pool, isLastResort)];
    const deferralOf = deferralsIn(input, layers, tier);
    const usable = ofTier.filter((index) => skipReasonOf(input, index) === null);
    for (const index of usable) {
      const deferral = deferralOf(index);
      if (deferral !== null) deferrals.set(index, deferral);
    }
    if (usable.every((index) => deferrals.has(index))) {
      const last = usable.find((index) => deferrals.get(index) === 'warming-up') ?? usable[0];
      if (last !== undefined) yielding.add(last);
    }
    return ofTier;
  });
  const states = layers.tiers.length === 1 ? [] : tierStates(input, layers);
  const tiers = states.map((state) => ({ ...state, isHome: state.tier === inOrder[0] }));
  return { order, scores, tiers, deferrals, yielding };
}
