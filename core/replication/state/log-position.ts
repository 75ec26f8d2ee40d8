// A position in a shard's log as clients keep it, for example in a bookmark (session token). A storage that is rolled
// back reaches the same view and op (log index) again with different entries, but at different times. So a position
// also has a mark, a few digits of its entry's timestamp.
import type { AppliedHead } from './store.ts';
import type { Viewstamp } from './viewstamp.ts';

export interface LogPosition extends Viewstamp {
  /** Absent in positions made by older releases. */
  readonly mark?: number;
}

/** The length of a mark in base 36. A bookmark has one for each group, and must fit into a header. */
const MARK_DIGITS = 4;

export function markOf(t: number): number {
  return t % 36 ** MARK_DIGITS;
}

export function positionOf({ view, op, t }: Viewstamp & { readonly t: number }): LogPosition {
  return { view, op, mark: markOf(t) };
}

export function appliedPosition({
  appliedView,
  head,
}: {
  readonly appliedView: number;
  readonly head: AppliedHead;
}): LogPosition {
  return positionOf({ view: appliedView, op: head.applied, t: head.appliedT });
}

export function samePosition(a: LogPosition, b: LogPosition): boolean {
  return a.view === b.view && a.op === b.op && a.mark === b.mark;
}
