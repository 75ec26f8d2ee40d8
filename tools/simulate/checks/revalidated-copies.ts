// Checks invariant I8 for cached copies that an edge uses beyond their own staleness bound, because a later reply
// reported that nothing has changed. How the edge knows does not matter here. The copy must match the state after some
// op that is no older than the log position where it was read, and that a bounded read could still have returned.
// Or else all that happened until then is left to HTTP: its response went stale and was refreshed, or it expired.

import type { LogEntry } from '../../../core/replication/state/log-entry.ts';
import { isKvEntryKey } from '../../../core/sharding/entry-key.ts';
import { countWhile } from '../../linearize/count-while.ts';
import type { ObservedHistory, ObservedRead } from '../clients/history.ts';
import { freshMsOf } from '../clients/origin.ts';
import { must } from '../engine/violation.ts';
import type { Model, ModelRow } from './model.ts';
import { limitsByOp, staleForMsOf } from './read-guarantees.ts';
import { showsState } from './replay.ts';

export class RevalidatedCopies {
  private readonly committedAt: readonly number[];
  private readonly loggedAt: readonly number[];
  /** The rows that each copy showed, for as long as nothing but refreshes has followed. */
  private readonly unpurged = new Map<
    ObservedRead,
    { readonly rows: readonly ModelRow[]; mayExpire: boolean }
  >();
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
    this.loggedAt = [0, ...committed.map(({ entry }) => entry.t)];
    this.limits = limitsByOp(committed, boundMs);
    this.open = reads.filter(({ isRenewed }) => isRenewed);
  }

  /** Takes the state after each op in turn. O(reads not yet found to be right). */
  observeOp(op: number, model: Model): void {
    if (this.open.length === 0) return;
    const staleForMs = staleForMsOf(this.limits[op] ?? 0);
    for (const read of this.open) this.follow(read, op, model);
    const isRight = (read: ObservedRead): boolean =>
      op >= read.bookmark.op &&
      op >= countWhile(this.committedAt, (at) => at < read.invokedMs - staleForMs) &&
      (this.unpurged.has(read) || showsState(read, model));
    this.open = this.open.filter((read) => !isRight(read));
  }

  private follow(read: ObservedRead, op: number, model: Model): void {
    if (op !== read.bookmark.op && !this.unpurged.has(read)) return;
    const live = model.live(read.key, read.t).filter(({ variant }) => variant === (read.variant ?? variant));
    const copy = this.unpurged.get(read) ?? { rows: live, mayExpire: read.isShared === true };
    const t = this.loggedAt[op] ?? 0;
    const lasts = ({ variant, meta, etag, writtenAt, expireAt }: ModelRow): boolean => {
      if (copy.mayExpire && t >= (expireAt ?? Infinity)) return true;
      const current = live.find((row) => row.variant === variant);
      if (current === undefined || current.isStale) return false;
      if (current.meta === meta && current.etag === etag) return true;
      const staleAt = (this.loggedAt[writtenAt.op] ?? 0) + (freshMsOf(meta) ?? Infinity);
      copy.mayExpire = true;
      return !isKvEntryKey(read.key) && t >= Math.min(staleAt, expireAt ?? Infinity);
    };
    if (!model.hasCeded(read.key) && copy.rows.every(lasts)) this.unpurged.set(read, copy);
    else this.unpurged.delete(read);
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
