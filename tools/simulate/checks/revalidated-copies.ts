// Checks invariant I8 for cached copies that an edge uses beyond their own staleness bound, because a later reply
// reported that nothing has changed. How the edge knows does not matter here. The copy must match the state after some
// op that is no older than the log position where it was read, and that a bounded read could still have returned.
// Or else all that happened until then is left to HTTP: its response was renewed, refreshed when stale, or expired. Even
// then, a purge ends the copy, and so does the eviction or replacement of a fresh successor. An edge's own copy
// must also end with its stale window.

import type { LogEntry } from '../../../core/replication/state/log-entry.ts';
import { isKvEntryKey } from '../../../core/sharding/entry-key.ts';
import { countWhile } from '../../linearize/count-while.ts';
import type { ObservedHistory, ObservedRead } from '../clients/history.ts';
import { STALE_WINDOW_MS } from '../clients/isolate-cache.ts';
import { freshMsOf, isRenewal } from '../clients/origin.ts';
import { must } from '../engine/violation.ts';
import type { Model, ModelRow } from './model.ts';
import { limitsByOp, staleForMsOf } from './read-guarantees.ts';
import { showsState } from './replay.ts';

interface CopiedRow {
  readonly shown: ModelRow;
  /** The last of its refreshes. */
  newest: ModelRow;
}

export class RevalidatedCopies {
  private readonly committedAt: readonly number[];
  private readonly loggedAt: readonly number[];
  private readonly entries: readonly LogEntry[];
  /** The rows that each copy showed, for as long as nothing but refreshes has followed. */
  private readonly unpurged = new Map<ObservedRead, readonly CopiedRow[]>();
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
    this.entries = committed.map(({ entry }) => entry);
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
    if (op === read.bookmark.op && !read.isShared)
      must(
        !live.some((row) => this.isPastStaleWindow(read, row)),
        'I8',
        () => `a copy of ${read.key} at edge ${read.edge}, read at op ${op}, outlasted its stale window`,
      );
    const copy = this.unpurged.get(read) ?? live.map((row) => ({ shown: row, newest: row }));
    const t = this.loggedAt[op] ?? 0;
    // An edge times its own copy by the shard's reply, but has only HTTP's dates for a neighbor's.
    const mayExpire = read.isShared || copy.some(({ shown, newest }) => shown.etag !== newest.etag);
    const lasts = (row: CopiedRow): boolean => {
      if (model.wasPurged(row.shown)) return false;
      const { variant, meta, etag, writtenAt, expireAt } = row.newest;
      const hasExpired = t >= (expireAt ?? Infinity);
      const current = live.find((one) => one.variant === variant);
      if (current === undefined) return mayExpire && hasExpired;
      row.newest = current;
      if (current.meta === meta && current.etag === etag) return true;
      const staleAt = (this.loggedAt[writtenAt.op] ?? 0) + (freshMsOf(meta) ?? Infinity);
      const isRenewed =
        isRenewal(current.meta, meta) &&
        t + (freshMsOf(current.meta) ?? 0) >= Math.min(staleAt, expireAt ?? Infinity);
      return !isKvEntryKey(read.key) && (hasExpired || t >= staleAt || isRenewed);
    };
    if (!model.hasCeded(read.key) && copy.every(lasts)) this.unpurged.set(read, copy);
    else this.unpurged.delete(read);
  }

  /** The group's time may jump at a restart, so this is known only if the same instance logs a fill after the read. */
  private isPastStaleWindow({ key, invokedMs }: ObservedRead, { meta, writtenAt }: ModelRow): boolean {
    const lifetimeMs = (freshMsOf(meta) ?? Infinity) + STALE_WINDOW_MS;
    const ageMs = invokedMs - (this.committedAt[writtenAt.op - 1] ?? Infinity);
    if (isKvEntryKey(key) || ageMs <= staleForMsOf(lifetimeMs)) return false;
    const firstOf = (type: string, from: number) =>
      this.entries.find(({ op, items }) => op > from && items.some(({ command }) => command.type === type))
        ?.op ?? Infinity;
    return (
      firstOf(
        'fill',
        countWhile(this.committedAt, (at) => at < invokedMs),
      ) < firstOf('viewStart', writtenAt.op)
    );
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
