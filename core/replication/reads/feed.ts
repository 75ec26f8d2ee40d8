// The change feed, for exports and resharding: all key-value entries of a group, page by page, while writes go on. It
// scans the rows in key order and follows the log for the keys that it has passed. A "mention" is one key or purge
// scope that a log entry touches. Applied in order, the feed's items give the group's entries as they were at the last
// page.
//
// The log comes first in each page, so the scan only sees the state at the cursor's op. Nothing is pinned: any replica
// that is far enough can continue from a cursor, and one that no longer has the log for it starts over.

import { isKvEntryKey } from '../../sharding/entry-key.ts';
import { compareTexts } from '../../sharding/text-order.ts';
import type { Command } from '../state/commands.ts';
import { readTime } from '../state/group-time.ts';
import type { LogEntry } from '../state/log-entry.ts';
import { readLog, viewstampAt } from '../state/op-log.ts';
import { readInvalidation, readRows } from '../state/overlay.ts';
import { scopeOf } from '../state/purge-scope.ts';
import type { ReplicaState } from '../state/replica-state.ts';
import { entryBytes, tagsBytes } from '../state/sizes.ts';
import type { ReplicaStore, Row } from '../state/store.ts';
import { sameViewstamp, type Viewstamp } from '../state/viewstamp.ts';
import { isLiveOrLocked } from '../transactions/intents.ts';

export interface FeedCursor {
  /** The log has been followed up to this op... */
  readonly at: Viewstamp;
  /** ...and through this many mentions of the next one. */
  readonly mentions: number;
  /** Items have shown the state after this op, so a replica that has applied less cannot continue. */
  readonly shows: number;
  /** The last key of the scan; '' = none yet, null = the scan is complete. */
  readonly scanned: string | null;
  /** The large value whose chunks are being sent. */
  readonly value: SentValue | null;
  /** Large values that have changed, and were sent as `gone` for now; the least recently changed first. */
  readonly deferred?: readonly DeferredKey[];
}

/** `cost`: its share of `FeedBudget.deferred`. */
type DeferredKey = readonly [key: string, cost: number];

/** Smaller values are cheap to send again. */
const DEFERRED_BYTES_MIN = 16 * 1024;
/** An inline value must be held in memory in the end, so this many of its bytes cost as much as a character. */
const INLINE_BYTES_PER_COST = 2_048;

interface SentValue {
  readonly key: string;
  readonly op: number;
  readonly item: number;
  readonly nextChunk: number;
}

export type FeedItem =
  /** Voids all earlier items. */
  | { readonly type: 'start' }
  /**
   * An entry. Its inline body must be read before the next await. `isChange` means that the key may have been sent
   * before.
   */
  | { readonly type: 'pair'; readonly row: Row; readonly isChange: boolean }
  /**
   * A chunk of the last entry's value. If that entry is replaced meanwhile, `gone` comes instead of its other chunks.
   */
  | { readonly type: 'chunk'; readonly bytes: Uint8Array }
  | { readonly type: 'gone'; readonly key: string }
  /** Voids the earlier entries that the scope covers. */
  | { readonly type: 'purge'; readonly scope: string };

export interface FeedPage {
  readonly items: readonly FeedItem[];
  readonly cursor: FeedCursor;
  /** The items up to here are the group's present state, but for deferred keys. The feed can be followed further. */
  readonly isCurrent: boolean;
  /** A large value that was replaced before the feed had sent or deferred it. */
  readonly rewritten?: string | undefined;
}

/** A page ends when it has read this many rows or bytes, the log's included. It always makes progress. */
export interface FeedBudget {
  readonly rows: number;
  readonly bytes: number;
  /** Most rows of the scan among them. */
  readonly scanRows?: number;
  /** Large values come as the hashes of their chunks, without `chunk` items. */
  readonly namesChunks?: boolean;
  /** Characters that the cursor may spend on deferred keys. Without it, every change is sent at once. */
  readonly deferred?: number | undefined;
}

type Mention =
  | { readonly type: 'write' | 'touch'; readonly key: string }
  | { readonly type: 'purge'; readonly scope: string; readonly item: number };

/**
 * Called between steps. Returns null if this replica cannot continue yet, because it lags behind the cursor or is
 * installing a snapshot. O(budget + rows in memory + one log entry).
 */
export function feedPage(
  state: ReplicaState,
  store: ReplicaStore,
  from: FeedCursor | null,
  budget: FeedBudget,
  nowMs: number,
): FeedPage | null {
  if (state.isInstalling) return null;
  const isBehind = from !== null && state.head.applied < from.shows;
  // A group of one replica has nobody to catch up with: its storage was rolled back.
  if (isBehind && state.identity.memberCount > 1) return null;
  const known = from === null || isBehind ? undefined : viewstampAt(state, store, from.at.op);
  const continues = from !== null && known !== undefined && sameViewstamp(known, from.at);
  return new PageMaker(state, store, continues ? from : null, budget, readTime(state, nowMs)).page();
}

class PageMaker {
  readonly #state: ReplicaState;
  readonly #store: ReplicaStore;
  readonly #t: number;
  readonly #left: { -readonly [Field in keyof FeedBudget]: FeedBudget[Field] };
  readonly #items: FeedItem[] = [];
  /** Keys whose present state is in this page. */
  readonly #emitted = new Set<string>();
  #rewritten: string | undefined;
  #cursor: { -readonly [Field in keyof FeedCursor]: FeedCursor[Field] };

  constructor(
    state: ReplicaState,
    store: ReplicaStore,
    from: FeedCursor | null,
    budget: FeedBudget,
    t: number,
  ) {
    this.#state = state;
    this.#store = store;
    this.#t = t;
    this.#left = { ...budget };
    this.#cursor = from === null ? this.#start() : { ...from, shows: state.head.applied };
  }

  page(): FeedPage {
    this.#sendChunks();
    this.#sendOverflow();
    this.#followLog();
    if (this.#isAtLogEnd) this.#scan();
    const cursor = this.#cursor;
    const isCurrent =
      this.#isAtLogEnd && !this.#overflows && cursor.scanned === null && cursor.value === null;
    return { items: this.#items, cursor, isCurrent, rewritten: this.#rewritten };
  }

  get #isAtLogEnd(): boolean {
    return this.#cursor.at.op === this.#state.head.applied;
  }

  get #isFull(): boolean {
    return this.#left.rows <= 0 || this.#left.bytes <= 0;
  }

  get #overflows(): boolean {
    return deferredCost(this.#cursor) > (this.#left.deferred ?? 0);
  }

  #start(): FeedCursor {
    const { appliedView: view, head } = this.#state;
    this.#items.push({ type: 'start' });
    return { at: { view, op: head.applied }, mentions: 0, shows: head.applied, scanned: '', value: null };
  }

  #followLog(): void {
    while (!this.#isAtLogEnd && !this.#isFull) {
      const entries = readLog(this.#state, this.#store, this.#cursor.at.op + 1, this.#left.bytes);
      for (const entry of entries) {
        if (this.#isAtLogEnd || !this.#follow(entry)) return;
      }
      if (this.#isAtLogEnd || entries.length === 0) return;
      // A read also ends where the entries in memory begin. A page that ended there would never catch up with a busy group.
      this.#left.bytes -= entries.reduce((sum, entry) => sum + entryBytes(entry), 0);
    }
  }

  /** False if the page ends within the entry, or the feed starts over. */
  #follow(entry: LogEntry): boolean {
    const cursor = this.#cursor;
    const mentions = entry.items.flatMap(({ command }, item) => mentionsOf(command, item));
    for (const mention of mentions.slice(cursor.mentions)) {
      if (this.#isFull) return false;
      cursor.mentions += 1;
      if (mention.type !== 'purge') this.#emitChange(mention.key, mention.type === 'touch' ? null : entry.op);
      else if (!this.#emitPurge(mention.scope, entry.op, mention.item)) return false;
    }
    cursor.at = { view: entry.view, op: entry.op };
    cursor.mentions = 0;
    return true;
  }

  /**
   * Emits the key's current state. With `op`, a live row is emitted only if that op wrote it. Otherwise the write
   * failed, or a later mention emits the row.
   */
  #emitChange(key: string, op: number | null): void {
    const { scanned } = this.#cursor;
    if (this.#emitted.has(key) || (scanned !== null && compareTexts(key, scanned) > 0)) return;
    this.#left.rows -= 1;
    const [row] = readRows(this.#state.overlay, this.#store, key);
    const live = row !== undefined && this.#isLive(row) ? row : null;
    const { deferred = [] } = this.#cursor;
    const others = deferred.filter(([other]) => other !== key);
    const isLarge = live !== null && (live.value.body.type === 'chunks' || live.bytes >= DEFERRED_BYTES_MIN);
    if (live !== null && op !== null && live.viewstamp.op !== op) {
      if (isLarge && live.viewstamp.op > op && others.length === deferred.length) this.#rewritten = key;
      return;
    }
    this.#emitted.add(key);
    if (others.length < deferred.length) this.#cursor.deferred = others;
    if (live === null) this.#items.push({ type: 'gone', key });
    else if (!isLarge || !this.#left.deferred) this.#emitEntry(live, true);
    else {
      this.#items.push({ type: 'gone', key });
      this.#cursor.deferred = [...others, [key, costOf(live)]];
      this.#sendOverflow();
    }
  }

  /** Sends the deferred values that have been unchanged for longest, until the others fit or the page is full. */
  #sendOverflow(): void {
    while (this.#overflows && !this.#isFull) {
      const [oldest, ...others] = this.#cursor.deferred ?? [];
      this.#cursor.deferred = others;
      const [row] = oldest ? readRows(this.#state.overlay, this.#store, oldest[0]) : [];
      if (row !== undefined && this.#isLive(row)) this.#emitEntry(row, true);
    }
  }

  /** The stamp decides: a repeated purge stands in the log without effect, and a later one covers all that this did. */
  #emitPurge(scope: string, op: number, item: number): boolean {
    this.#left.rows -= 1;
    const stamp = readInvalidation(this.#state.overlay, this.#store, scope)?.hard ?? null;
    if (stamp === null) {
      // A sealed group has refused it.
      if (op > this.#state.floor.op) return true;
      // The stamp has been garbage-collected, so it is unknown whether this purge had an effect. Start over.
      this.#cursor = this.#start();
      return false;
    }
    if (stamp.op === op && stamp.item === item) {
      this.#items.push({ type: 'purge', scope });
      this.#emitted.clear();
    }
    return true;
  }

  #scan(): void {
    const cursor = this.#cursor;
    const after = cursor.scanned;
    if (after === null || this.#isFull) return;
    const limit = Math.min(this.#left.rows, this.#left.scanRows ?? Infinity);
    const stored = this.#store.kvRowsAfter(after, limit);
    const upTo = stored.length < limit ? null : (stored.at(-1)?.key ?? null);
    for (const [key, row] of this.#withOverlay(stored, after, upTo)) {
      if (this.#isFull) return;
      this.#left.rows -= 1;
      cursor.scanned = key;
      if (row !== null && this.#isLive(row)) this.#emitEntry(row, false);
    }
    cursor.scanned = upTo;
  }

  /** The rows of a span of keys in order; null = removed. */
  #withOverlay(stored: readonly Row[], after: string, upTo: string | null): [string, Row | null][] {
    const rows = new Map<string, Row | null>(stored.map((row) => [row.key, row]));
    for (const [key, variants] of this.#state.overlay.rows) {
      const isInSpan = compareTexts(key, after) > 0 && (upTo === null || compareTexts(key, upTo) <= 0);
      if (isInSpan && isKvEntryKey(key)) rows.set(key, variants.get('') ?? null);
    }
    return rows.size === stored.length ? [...rows] : [...rows].sort(([a], [b]) => compareTexts(a, b));
  }

  #emitEntry(row: Row, isChange: boolean): void {
    this.#items.push({ type: 'pair', row, isChange });
    if (row.value.body.type === 'inline' || this.#left.namesChunks) {
      this.#left.bytes -= row.bytes + tagsBytes(row.tags);
      return;
    }
    this.#cursor.value = { key: row.key, op: row.viewstamp.op, item: row.item, nextChunk: 0 };
    this.#sendChunks();
  }

  /** Leaves a value unfinished only if the page is full. */
  #sendChunks(): void {
    const cursor = this.#cursor;
    if (cursor.value === null) return;
    const { key, op, item, nextChunk } = cursor.value;
    cursor.value = null;
    const [row] = readRows(this.#state.overlay, this.#store, key);
    if (row?.viewstamp.op !== op || row.item !== item || row.value.body.type !== 'chunks') {
      // The log names whatever has replaced it.
      this.#rewritten = key;
      this.#items.push({ type: 'gone', key });
      return;
    }
    for (const [index, hash] of row.value.body.hashes.entries()) {
      if (index < nextChunk) continue;
      if (this.#isFull) {
        cursor.value = { key, op, item, nextChunk: index };
        return;
      }
      const bytes = this.#store.chunk(hash);
      if (bytes === undefined) throw new Error(`Cannot read a value: its chunk ${hash} is gone`);
      this.#items.push({ type: 'chunk', bytes });
      this.#left.bytes -= bytes.byteLength;
    }
  }

  #isLive(row: Row): boolean {
    return isLiveOrLocked({ state: this.#state, store: this.#store }, row, this.#t);
  }
}

export const deferredCost = ({ deferred = [] }: FeedCursor): number =>
  deferred.reduce((sum, [, cost]) => sum + cost, 0);

function costOf({ key, value, bytes }: Row): number {
  // An export's cursor is JSON in ASCII, with six characters for each other one.
  const characters = JSON.stringify([key, 1_000]).replace(/[^ -~]/g, '\\u0000').length;
  return Math.max(characters, value.body.type === 'inline' ? Math.ceil(bytes / INLINE_BYTES_PER_COST) : 0);
}

/** What a command may have done to key-value entries. */
function mentionsOf(command: Command, item: number): Mention[] {
  switch (command.type) {
    case 'put':
    case 'delete':
    case 'increment':
      return isKvEntryKey(command.key) ? [{ type: 'write', key: command.key }] : [];
    case 'touch':
      return command.ttlMs === 'keep' ? [] : [{ type: 'touch', key: command.key }];
    case 'atomic':
    case 'commit':
      return command.writes.flatMap((write) => mentionsOf(write, item));
    // The rows that a `finish` writes have the op of the prepare, so they are emitted whatever their op.
    case 'finish':
      return command.keys.map((key) => ({ type: 'touch', key }));
    case 'expire':
    case 'evict':
    case 'discard':
      return isKvEntryKey(command.address.key) ? [{ type: 'write', key: command.address.key }] : [];
    case 'purge': {
      const { selector, soft = false } = command;
      const coversEntries = !soft && (selector.type === 'tag' || selector.type === 'namespace');
      return coversEntries ? [{ type: 'purge', scope: scopeOf(selector), item }] : [];
    }
    case 'prepare':
    case 'settle':
    case 'forget':
    case 'fill':
    case 'floor':
    case 'bound':
    case 'boundSettled':
    case 'readmit':
    case 'take':
    case 'seal':
    case 'unseal':
    case 'open':
    case 'retire':
    case 'cede':
    case 'timedEtags':
    case 'viewStart':
      return [];
  }
}
