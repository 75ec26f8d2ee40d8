// Checks invariant I18 for key scans (walks): each step shows every entry of its span once, as it was at the op that it
// names, and no other. The spans follow one another, so an entry that stays is seen once in a whole walk.
import { compareTexts } from '../../../core/sharding/text-order.ts';
import type { ObservedSpan } from '../clients/history.ts';
import { must } from '../engine/violation.ts';
import type { Model } from './model.ts';

export class WalkCheck {
  private readonly spans: readonly ObservedSpan[];
  private readonly keys: readonly string[];

  /** `keys`: all that clients ever write. */
  constructor(spans: readonly ObservedSpan[], keys: readonly string[]) {
    this.spans = spans;
    this.keys = keys;
  }

  /** Takes the state after each op in turn. */
  observeOp(op: number, model: Model): void {
    for (const span of this.spans) if (span.op === op) this.checkSpan(span, model);
  }

  private checkSpan({ after, upTo, entries, op, t }: ObservedSpan, model: Model): void {
    const expected = this.keys
      .filter((key) => after === null || compareTexts(key, after) > 0)
      .filter((key) => upTo === null || compareTexts(key, upTo) <= 0)
      .flatMap((key) =>
        model.live(key, t).map(({ writtenAt }) => `${key} ${writtenAt.op}.${writtenAt.item}`),
      );
    const [seen, there] = [entries, expected].map((list) => [...list].sort().join(', '));
    must(
      seen === there,
      'I18',
      () => `a walk from ${after} to ${upTo} saw [${seen}] at op ${op}, where [${there}] was`,
    );
  }
}
