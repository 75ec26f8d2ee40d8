// A dry run of `selectBackend` for the `explain` diagnostics, which does not affect where real requests go.
import type { Balancer } from '../strategies/balancer.ts';
import { deferralsIn } from './deferrals.ts';
import { selectBackend } from './select-backend.ts';
import { type ExplainedSelection, SelectionRecord } from './selection-record.ts';
import { type SelectionInput, skipReasonOf } from './skip-reasons.ts';

/** Also checks the candidates that the selection does not reach. O(n), for hash strategies O(points). */
export function explainSelection(real: SelectionInput): ExplainedSelection {
  // Picking again would give the same order, so a backend that is warming up yields to the next one.
  const layers = real.layers && {
    ...real.layers,
    tiers: real.layers.tiers.map((tier) => ({ ...tier, balancer: withoutTurns(tier.balancer, true) })),
  };
  const input = { ...real, balancer: withoutTurns(real.balancer), layers: layers ?? null };
  const record = new SelectionRecord(input);
  const selection = selectBackend({ ...input, record });
  for (const tier of layers ? record.tiersInOrder(layers) : [null]) {
    const deferralOf = layers && tier && deferralsIn(input, layers, tier);
    for (const backend of (tier ?? input).balancer.order(
      input.key,
      input.pool,
      selection.reason === 'last-resort',
    )) {
      if (!record.has(backend))
        record.recordCandidate(backend, skipReasonOf(input, backend) ?? deferralOf?.(backend) ?? null);
    }
  }
  return record.explain(selection);
}

/** An order that is read to its end picks nothing. */
const withoutTurns = (balancer: Balancer, isSettled = balancer.isSettled === true): Balancer => ({
  type: balancer.type,
  isSettled,
  order: (...given) => [...balancer.order(...given)],
  scores: (key, pool) => balancer.scores(key, pool),
});
