// Checks invariant I5 (linearizability) only from what clients saw. The operations on each key, purges included, are
// taken as those of a register, and a search looks for an order that explains them (Wing, Gong and Lowe;
// `linearize/find-order`). A value with a TTL expires at an unknown instant within the clock skew. Cached responses may
// be evicted at any time, so not finding one proves nothing.

import type { Command, CommandResult } from '../../../core/replication/state/commands.ts';
import { isKvEntryKey } from '../../../core/sharding/entry-key.ts';
import { findOrder } from '../../linearize/find-order.ts';
import type { Action, Operation, Value } from '../../linearize/operation.ts';
import type { History, ObservedPurge, ObservedWrite } from '../clients/history.ts';
import { COUNTERS, covers, selects, tagOf, tagsOf } from '../clients/keys.ts';
import { must } from '../engine/violation.ts';

const MEMORY_BYTES = 64 * 1024 * 1024;

/** From when a value with a time to live may be gone, and from when it must be gone. */
interface ExpiryWindow {
  readonly from: number;
  readonly until: number;
}

interface Key {
  readonly operations: Operation[];
  readonly expiryWindows: ExpiryWindow[];
  readonly isKv: boolean;
}

export interface Skew {
  /** How far the clocks of two objects may differ, ms. Times to live are exact up to this. */
  readonly ms: number;
}

export function checkLinearizable(history: History, skew: Skew): void {
  const keys = new Map<string, Key>();
  const keyOf = (name: string): Key => {
    const known = keys.get(name);
    if (known !== undefined) return known;
    const key: Key = { operations: [], expiryWindows: [], isKv: isKvEntryKey(name) };
    keys.set(name, key);
    return key;
  };
  const metaOfEtag = new Map<string, string>();
  for (const { rows } of history.reads) {
    for (const row of rows) metaOfEtag.set(versionKey(row.key, tagOf(row)), row.value.meta);
  }
  // Counters have no unique values that a search could distinguish. `replay` adds them up.
  const isCounter = (name: string): boolean => COUNTERS.includes(name);
  for (const { key } of history.reads) if (!isCounter(key)) keyOf(key);
  for (const { command, result, invokedAt, repliedAt } of history.writes) {
    if (command.type === 'put' || command.type === 'fill') keyOf(command.key);
    if (command.type === 'atomic') {
      const results = result?.type === 'all-done' ? result.results : [];
      for (const [at, write] of command.writes.entries()) {
        if (!isCounter(write.key)) keyOf(write.key);
        const own = results[at];
        if (write.type === 'put' && own?.type === 'stored')
          metaOfEtag.set(versionKey(write.key, own.etag), write.value.meta);
      }
    }
    if (command.type !== 'put' && command.type !== 'touch') continue;
    if (command.type === 'put' && result?.type === 'stored')
      metaOfEtag.set(versionKey(command.key, result.etag), command.value.meta);
    if (command.ttlMs === null || command.ttlMs === 'keep') continue;
    const slack = skew.ms;
    keyOf(command.key).expiryWindows.push({
      from: invokedAt + 1_000 * Math.max(0, command.ttlMs - slack),
      until: (repliedAt ?? Number.POSITIVE_INFINITY) + 1_000 * (command.ttlMs + slack),
    });
  }
  for (const write of history.writes) {
    if (!write.isRefused) addWrite(write, keys, metaOfEtag, skew);
  }
  for (const purge of history.purges) addPurge(purge, keys);
  for (const { key: name, level, invokedAt, repliedAt, rows } of history.reads) {
    if (level !== 'linearizable' || isCounter(name)) continue;
    const key = keyOf(name);
    const value = rows.find(({ variant }) => variant === '')?.value.meta ?? null;
    if (value === null && !isAbsenceConclusive(key, invokedAt, repliedAt)) continue;
    key.operations.push({ action: { type: 'read', value }, invokedAt, returnedAt: repliedAt });
  }
  for (const [name, { operations }] of keys) {
    const result = findOrder(operations, { bytesLeft: MEMORY_BYTES });
    must(result === 'linearizable', 'I5', () => `the history of ${name} is ${result}`);
  }
}

/** Whether not finding a value means anything: not if it may have been evicted or may just have expired. */
function isAbsenceConclusive({ isKv, expiryWindows }: Key, invokedAt: number, repliedAt: number): boolean {
  return isKv && !expiryWindows.some(({ from, until }) => from <= repliedAt && invokedAt <= until);
}

function addWrite(
  write: ObservedWrite,
  keys: ReadonlyMap<string, Key>,
  metaOfEtag: ReadonlyMap<string, string>,
  skew: Skew,
): void {
  const { command, result, invokedAt, repliedAt: returnedAt } = write;
  const add = (name: string, action: Action | null): void => {
    if (action !== null) keys.get(name)?.operations.push({ action, invokedAt, returnedAt });
  };
  switch (command.type) {
    case 'put': {
      const key = keys.get(command.key);
      if (key === undefined) return;
      add(command.key, conditional(key, write, command, command.value.meta, metaOfEtag));
      if (command.ttlMs === null || command.ttlMs === 'keep' || result?.type === 'condition-failed') return;
      key.operations.push(expiryOperation(command.value.meta, command.ttlMs, invokedAt, skew));
      return;
    }
    case 'touch': {
      const etag = command.condition?.type === 'etag' ? command.condition.etags[0] : undefined;
      const value = etag === undefined ? undefined : metaOfEtag.get(versionKey(command.key, etag));
      if (value === undefined || typeof command.ttlMs !== 'number') return;
      keys.get(command.key)?.operations.push(expiryOperation(value, command.ttlMs, invokedAt, skew));
      return;
    }
    case 'delete': {
      const key = keys.get(command.key);
      if (key !== undefined) add(command.key, conditional(key, write, command, null, metaOfEtag));
      return;
    }
    case 'atomic': {
      const { result } = write;
      if (result?.type === 'none-done') return;
      for (const [at, one] of command.writes.entries()) {
        const own = result?.type === 'all-done' ? (result.results[at] ?? null) : null;
        addWrite({ ...write, command: one, result: own }, keys, metaOfEtag, skew);
      }
      return;
    }
    case 'fill':
      // Variants of a key are separate values. Only the plain one is checked.
      if (command.variant !== '') return;
      if (result === null || result.type === 'filled')
        add(command.key, { type: 'write', value: command.value.meta });
      // A refused command of this kind has still removed what was there.
      if (command.purges && result?.type !== 'filled') add(command.key, { type: 'write', value: null });
      return;
    case 'purge':
      // A soft purge leaves every value in place.
      if (command.soft) return;
      for (const name of keys.keys()) {
        if (covers(command.selector, name, tagsOf(name))) add(name, { type: 'write', value: null });
      }
      return;
    default:
      return;
  }
}

/** The value may expire once its TTL is over. */
function expiryOperation(from: string, ttlMs: number, invokedAt: number, skew: Skew): Operation {
  return {
    action: { type: 'cas', from, to: null, matched: null },
    invokedAt: invokedAt + 1_000 * Math.max(0, ttlMs - skew.ms),
    returnedAt: null,
  };
}

/**
 * What the purge covers disappears from all groups between its call and its reply, in each group at its own instant.
 */
function addPurge({ selection, invokedAt, repliedAt }: ObservedPurge, keys: ReadonlyMap<string, Key>): void {
  if (selection.soft) return;
  for (const [name, { operations }] of keys) {
    if (!selects(selection, name, tagsOf(name))) continue;
    operations.push({ action: { type: 'write', value: null }, invokedAt, returnedAt: repliedAt });
  }
}

/** What a put or delete did to the register; null if that is unknown. */
function conditional(
  key: Key,
  { result, invokedAt, repliedAt }: ObservedWrite,
  { condition, key: name }: Extract<Command, { type: 'put' | 'delete' }>,
  to: Value,
  metaOfEtag: ReadonlyMap<string, string>,
): Action | null {
  const absenceCounts = isAbsenceConclusive(key, invokedAt, repliedAt ?? Number.POSITIVE_INFINITY);
  const write: Action = { type: 'write', value: to };
  const matched = hasMatched(result);
  switch (condition?.type) {
    case 'etag': {
      const [etag] = condition.etags;
      const from = etag === undefined ? undefined : metaOfEtag.get(versionKey(name, etag));
      if (from === undefined || (matched === false && !absenceCounts))
        return matched === false ? null : write;
      return { type: 'cas', from, to, matched };
    }
    case 'absent':
      if (!absenceCounts) return matched === false ? null : write;
      return { type: 'cas', from: null, to, matched };
    case 'exists':
      if (matched === false) return absenceCounts ? { type: 'read', value: null } : null;
      return write;
    default:
      if (result?.type === 'deleted' && !result.existed)
        return absenceCounts ? { type: 'read', value: null } : null;
      return write;
  }
}

/** The writes of one atomic command share an etag, each for its own key. */
const versionKey = (key: string, etag: string): string => `${key} ${etag}`;

function hasMatched(result: CommandResult | null): boolean | null {
  return result === null ? null : result.type !== 'condition-failed';
}
