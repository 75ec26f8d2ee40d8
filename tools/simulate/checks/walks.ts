// Checks invariant I18 for key scans (walks): each step shows every entry of its span once, as it was at the op that it
// names, and no other. The spans follow one another, so an entry that stays is seen once in a whole walk.
import { compareTexts } from '../../../core/sharding/text-order.ts';
import type { ObservedSpan } from '../clients/history.ts';
import { must } from '../engine/violation.ts';
import type { Model } from './model.ts';

/** `model`: the state after the span's op. `keys`: all that clients ever write. */
export function checkSpan(
  { after, upTo, entries, op, t }: ObservedSpan,
  model: Model,
  keys: readonly string[],
): void {
  const expected = keys
    .filter((key) => after === null || compareTexts(key, after) > 0)
    .filter((key) => upTo === null || compareTexts(key, upTo) <= 0)
    .flatMap((key) => model.live(key, t).map(({ writtenAt }) => `${key} ${writtenAt.op}.${writtenAt.item}`));
  const [seen, there] = [entries, expected].map((list) => [...list].sort().join(', '));
  must(
    seen === there,
    'I18',
    () => `a walk from ${after} to ${upTo} saw [${seen}] at op ${op}, where [${there}] was`,
  );
}
