// A place in the log as clients keep it. A storage that is put back reaches the same views and ops again with other
// entries, but at other times. So a place has a mark made from its entry's logged time.
import type { AppliedHead } from './store.ts';
import type { Viewstamp } from './viewstamp.ts';

export interface Place extends Viewstamp {
  /** Absent in what older code made. */
  readonly mark?: number;
}

/** A mark has so many digits in base 36. A bookmark has one for each group, and must fit a header. */
const MARK_DIGITS = 4;

export function markOf(t: number): number {
  return t % 36 ** MARK_DIGITS;
}

export function placeOf({ view, op, t }: Viewstamp & { readonly t: number }): Place {
  return { view, op, mark: markOf(t) };
}

export function appliedPlace({
  appliedView,
  head,
}: {
  readonly appliedView: number;
  readonly head: AppliedHead;
}): Place {
  return placeOf({ view: appliedView, op: head.applied, t: head.appliedT });
}

export function samePlace(a: Place, b: Place): boolean {
  return a.view === b.view && a.op === b.op && a.mark === b.mark;
}
