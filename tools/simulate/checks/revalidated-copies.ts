// Checks invariant I8 for cached copies that an edge uses beyond their own staleness bound, because a later reply
// reported that nothing has changed. How the edge knows does not matter here. The copy must match the state after some
// op that is no older than the log position where it was read, and that a bounded read could still have returned.

import type { LogEntry } from '../../../core/replication/state/log-entry.ts';
import { countWhile } from '../../linearize/count-while.ts';
import type { ObservedHistory, ObservedRead } from '../clients/history.ts';
import { must } from '../engine/violation.ts';
import type { Model } from './model.ts';
import { limitsByOp, staleForMsOf } from './read-guarantees.ts';
import { showsState } from './replay.ts';

export class RevalidatedCopies {
  private readonly committedAt: readonly number[];
  private readonly limits: readonly number[];
  /** Reads not yet found to be right. */
  private open: readonly ObservedRead[];

  /** `boundMs` is the staleness bound before any op. */
  constructor(
    { reads }: ObservedHistory,
    committed: readonly { readonly at: number; readonly entry: LogEntry }[],
    boundMs: number,
  ) {
    this.committedAt = committed.map(({ at }) => at);
    this.limits = limitsByOp(committed, boundMs);
    this.open = reads.filter(({ isRenewed }) => isRenewed);
  }

  /** Takes the state after each op in turn. O(reads not yet found to be right). */
  observeOp(op: number, model: Model): void {
    if (this.open.length === 0) return;
    const staleForMs = staleForMsOf(this.limits[op] ?? 0);
    const isRight = (read: ObservedRead): boolean =>
      op >= read.bookmark.op &&
      op >= countWhile(this.committedAt, (at) => at < read.invokedMs - staleForMs) &&
      showsState(read, model);
    this.open = this.open.filter((read) => !isRight(read));
  }

  /** Call it after the last op. */
  check(): void {
    const [wrong] = this.open;
    must(wrong === undefined, 'I8', () => {
      const { key, edge, bookmark, rows } = wrong as ObservedRead;
      const seen = rows.map(({ value }) => value.meta);
      return `a copy of ${key} at edge ${edge}, read at op ${bookmark.op}, was used for too long: it showed [${seen}]`;
    });
  }
}
