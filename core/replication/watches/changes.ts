// What a member tells those who watch key-value pairs: the pairs that the log names since the place that the watcher
// knows, as they are after the last applied op. Every member applies the same ops in the same order, so any of them can
// answer, and one that lags only answers later. If the log no longer reaches back far enough, the watcher must read
// everything again (`isReset`).
import { isKvEntryKey, isPairUnder, kvEntryKey, nameOf, namespaceOf } from '../../sharding/entry-key.ts';
import type { Command } from '../state/commands.ts';
import { etagOf } from '../state/etag.ts';
import { isAdmitted } from '../state/incarnations.ts';
import type { LogEntry } from '../state/log-entry.ts';
import { readLog, viewstampAt } from '../state/op-log.ts';
import { readRowHead, readRows } from '../state/overlay.ts';
import type { ReplicaState } from '../state/replica-state.ts';
import { visibilityOf } from '../state/row-visibility.ts';
import { bodyBytes } from '../state/sizes.ts';
import type { ReplicaStore } from '../state/store.ts';
import { sameViewstamp, type Viewstamp } from '../state/viewstamp.ts';

/** Most bytes of the log to read for one answer, but for its last part. */
const LOG_BYTES_MAX = 4 * 1024 * 1024;
const LOG_PART_BYTES = 512 * 1024;
/** Most pairs to look at after a purge by tag or namespace. */
const PURGED_LOOKED_AT_MAX = 4_096;
const PURGED_PART = 512;
/** Larger values are not told with their pair. */
const VALUE_BYTES_MAX = 16 * 1024;
/** The watcher hears after so many ops where the log is, even if nothing concerns it. The log keeps many more. */
const SILENT_OPS_MAX = 1_000;

/** Stays open until the member has something to tell. */
export interface WatchQuestion {
  /** Namespace and group (core/sharding/entry-key). */
  readonly room: string;
  readonly prefix: string;
  /** The watcher knows the state up to here; null = it knows no place in this log. */
  readonly since: Viewstamp | null;
  /** The watcher has seen pairs as they were after this op, so an older state would be no answer. */
  readonly atLeast: number;
}

/** A question that waits for news at a member. */
export interface OpenQuestion {
  readonly question: WatchQuestion;
  /** Nothing that the log names up to here concerns the watcher. `ChangeLook` moves it on. At first: `since`. */
  lookedUpTo: Viewstamp | null;
}

type PairNow =
  | {
      readonly name: string;
      readonly etag: string;
      readonly bytes: number;
      /** null: larger than what is told. */
      readonly value: Uint8Array | null;
    }
  /** There is no such pair any more. */
  | { readonly name: string; readonly etag: null };

/** `changedAt`: the op that wrote it, or the last one that may have removed it. */
export type WatchedPair = PairNow & { readonly changedAt: number };

export interface Changes {
  /** As in the question. */
  readonly since: Viewstamp | null;
  /** All that the log names up to here is told. */
  readonly at: Viewstamp;
  /** The pairs are told as they were after this op. */
  readonly shows: number;
  readonly isReset: boolean;
  readonly pairs: readonly WatchedPair[];
}

/** How long a backup waits before it tells of changes. */
const BACKUP_PAUSE_MS = 1_000;

/**
 * When to answer open questions after a step that applied something. The primary has the news first. Backups tell it too, in
 * case it does not get through, but not each change by itself.
 */
export function tellsAfterMs({ primary }: Pick<ReplicaState, 'primary'>): number {
  return primary === null ? BACKUP_PAUSE_MS : 0;
}

/** Keys and purges that some entries name. */
interface Named {
  /** With the last op that names each. */
  readonly keys: ReadonlyMap<string, number>;
  readonly purges: Extract<Command, { type: 'purge' }>['selector'][];
  readonly upTo: Viewstamp;
}

/**
 * Answers the open questions of all watchers after the same step. What several of them ask for is looked up once.
 */
export class ChangeLook {
  readonly #state: ReplicaState;
  readonly #store: ReplicaStore;
  readonly #named = new Map<number, Named>();
  readonly #pairs = new Map<string, PairNow & { readonly writtenAt: number }>();

  constructor(state: ReplicaState, store: ReplicaStore) {
    this.#state = state;
    this.#store = store;
  }

  /** null: the question stays open. O(ops since, and pairs told). */
  answer(open: OpenQuestion): Changes | null {
    const { room, prefix, since, atLeast } = open.question;
    const from = open.lookedUpTo;
    const { head, isInstalling, identity, appliedView } = this.#state;
    if (!isAdmitted(this.#state) || isInstalling || head.applied < atLeast) return null;
    const reset: Changes = {
      since,
      at: { view: appliedView, op: head.applied },
      shows: head.applied,
      isReset: true,
      pairs: [],
    };
    if (since === null || from === null) return reset;
    // Only a storage without copies can have been set back to before what it has told.
    if (head.applied < since.op) return identity.memberCount === 1 ? reset : null;
    const known = viewstampAt(this.#state, this.#store, from.op);
    if (known === undefined || !sameViewstamp(known, from)) return reset;
    if (head.applied === from.op) return null;
    const { keys, purges, upTo } = this.#namedSince(from);
    const concerned = new Map([...keys].filter(([key]) => isPairUnder(key, room, prefix)));
    if (purges.some((selector) => mayCover(selector, room))) {
      const purged = this.#purgedPairs(room, prefix);
      if (purged === null) return reset;
      for (const key of purged) concerned.set(key, upTo.op);
    }
    const pairs = [...concerned].flatMap(([key, op]): WatchedPair[] => {
      const { writtenAt, ...pair } = this.#pair(key);
      return writtenAt > from.op ? [{ ...pair, changedAt: pair.etag === null ? op : writtenAt }] : [];
    });
    if (pairs.length === 0 && upTo.op === head.applied && upTo.op - since.op < SILENT_OPS_MAX) {
      open.lookedUpTo = upTo;
      return null;
    }
    return {
      since,
      at: upTo,
      shows: head.applied,
      isReset: false,
      pairs,
    };
  }

  #namedSince(since: Viewstamp): Named {
    const seen = this.#named.get(since.op);
    if (seen !== undefined) return seen;
    const state = this.#state;
    const store = this.#store;
    const { applied } = state.head;
    const { watchedPairsMax } = state.limits;
    const keys = new Map<string, number>();
    const purges: Named['purges'] = [];
    let upTo = since;
    for (let bytes = 0; upTo.op < applied && keys.size < watchedPairsMax && bytes < LOG_BYTES_MAX; ) {
      for (const entry of readLog(state, store, upTo.op + 1, LOG_PART_BYTES)) {
        if (entry.op > applied || keys.size >= watchedPairsMax) break;
        noteNames(entry, keys, purges);
        upTo = { view: entry.view, op: entry.op };
      }
      bytes += LOG_PART_BYTES;
    }
    const named = { keys, purges, upTo };
    this.#named.set(since.op, named);
    return named;
  }

  /** As it is now. `writtenAt`: the op that wrote it; Infinity if there is none. */
  #pair(key: string): PairNow & { readonly writtenAt: number } {
    const seen = this.#pairs.get(key);
    if (seen !== undefined) return seen;
    const state = this.#state;
    const store = this.#store;
    const name = nameOf(key);
    const [row] = readRows(state.overlay, store, key);
    const isLive =
      row !== undefined && visibilityOf(state.overlay, store, row, state.head.appliedT).type === 'live';
    let pair: PairNow & { readonly writtenAt: number } = { name, etag: null, writtenAt: Infinity };
    if (isLive) {
      const { body } = row.value;
      const isSmall = body.type === 'inline' && body.bytes.byteLength <= VALUE_BYTES_MAX;
      pair = {
        name,
        etag: etagOf(row, state),
        bytes: bodyBytes(body),
        value: isSmall ? body.bytes : null,
        writtenAt: row.viewstamp.op,
      };
    }
    this.#pairs.set(key, pair);
    return pair;
  }

  /**
   * Pairs that a purge has made useless. They are stored until the primary removes them, which the log names. null: there
   * are too many pairs to look at.
   */
  #purgedPairs(room: string, prefix: string): string[] | null {
    const state = this.#state;
    const store = this.#store;
    const { overlay, head } = state;
    // One that has expired may be purged as well.
    const isUseless = (key: string): boolean => {
      const row = readRowHead(overlay, store, { key, variant: '' });
      return row !== undefined && visibilityOf(overlay, store, row, head.appliedT).type !== 'live';
    };
    const keys = new Set<string>();
    for (const key of overlay.rows.keys()) {
      if (isPairUnder(key, room, prefix)) keys.add(key);
    }
    for (let after: string | null = null, looked = 0; ; ) {
      const stored = store.pairsAfter(room, prefix, after, PURGED_PART);
      for (const { key } of stored) keys.add(key);
      const last = stored.at(-1);
      looked += stored.length;
      if (last === undefined || stored.length < PURGED_PART) break;
      if (looked >= PURGED_LOOKED_AT_MAX) return null;
      after = nameOf(last.key);
    }
    return [...keys].filter(isUseless);
  }
}

function mayCover(selector: Named['purges'][number], room: string): boolean {
  if (selector.type === 'tag') return true;
  return selector.type === 'namespace' && selector.namespace === namespaceOf(kvEntryKey(room, ''));
}

function noteNames({ op, items }: LogEntry, keys: Map<string, number>, purges: Named['purges']): void {
  for (const { command } of items) {
    switch (command.type) {
      case 'put':
      case 'delete':
      case 'increment':
        keys.set(command.key, op);
        break;
      case 'atomic':
        for (const { key } of command.writes) keys.set(key, op);
        break;
      case 'expire':
      case 'evict':
      case 'discard':
        if (isKvEntryKey(command.address.key)) keys.set(command.address.key, op);
        break;
      case 'purge':
        // A soft purge only makes responses stale.
        if (command.soft !== true) purges.push(command.selector);
        break;
      // What watchers are told of a pair does not contain its lifetime.
      case 'touch':
      case 'fill':
      case 'floor':
      case 'bound':
      case 'boundSettled':
      case 'readmit':
      case 'timedEtags':
      case 'viewStart':
        break;
      default:
        command satisfies never;
    }
  }
}
