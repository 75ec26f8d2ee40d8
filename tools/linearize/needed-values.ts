// Tracks which values operations still have to find, and which operations can still write them. If an order has used
// the last operation that could write a needed value, the search can stop there. This keeps histories with distinct
// values fast, where the memo alone does not help.
import type { Action, Operation, Value } from './operation.ts';
import type { WrittenOnce } from './zones.ts';

/** The operations with the same effect: all that set one value, or all that append one text. */
interface Group {
  /** How many of them are not in the order yet. */
  left: number;
  /** The unit counted last. If `left` is 1 at the start, it is the only one. */
  unit: number;
  /** The needed values that the group can write. */
  readonly writes: NeededValue[];
}

interface NeededValue {
  readonly value: Value;
  /** How many operations that need this value are not in the order yet. */
  count: number;
  readonly groups: Group[];
}

interface Unit {
  /** The earliest operation of the unit. */
  readonly operation: Operation;
  readonly group: Group | null;
  readonly needs: NeededValue[];
}

export class NeededValues {
  private readonly units: Unit[];
  private readonly needed = new Map<Value, NeededValue>();
  private readonly setting = new Map<Value, Group>();
  private readonly appending = new Map<string, Group>();
  private readonly appendLengths = new Set<number>();

  /**
   * A unit is one operation with a known outcome, or several equal operations with unknown outcomes. O(operations ×
   * distinct lengths of appended texts + the length of the needed values).
   */
  constructor(units: readonly (readonly Operation[])[]) {
    this.units = units.map((equals, unit) => {
      const operation = equals[0] as Operation;
      const group = this.groupOf(operation.action);
      if (group) {
        group.left += equals.length;
        group.unit = unit;
      }
      return { operation, group, needs: [] };
    });
    const pending: NeededValue[] = [];
    const need = (unit: number, value: Value) => {
      let needed = this.needed.get(value);
      if (needed === undefined) {
        needed = { value, count: 0, groups: this.groupsThatWrite(value) };
        for (const group of needed.groups) group.writes.push(needed);
        this.needed.set(value, needed);
        pending.push(needed);
      }
      needed.count++;
      this.units[unit]?.needs.push(needed);
    };
    this.units.forEach(({ operation: { action } }, unit) => {
      if (action.type === 'read') need(unit, action.value);
      if (action.type === 'cas' && action.matched) need(unit, action.from);
    });
    // If only one operation can write a needed value, it must do so. So the value from which it makes the needed one
    // is needed too.
    for (let needed = pending.pop(); needed !== undefined; needed = pending.pop()) {
      const writers = needed.groups.filter(({ left }) => left > 0);
      const [only] = writers;
      if (needed.value === null || writers.length !== 1 || only === undefined || only.left !== 1) continue;
      const action = this.units[only.unit]?.operation.action;
      if (action?.type === 'append')
        need(only.unit, String(needed.value).slice(0, -action.value.length) || null);
      if (action?.type === 'cas' && action.matched === null) need(only.unit, action.from);
    }
  }

  /** Whether every needed value can still be found when the key holds `value`. O(needed values). */
  isPossible(value: Value): boolean {
    return [...this.needed.values()].every((needed) => needed.value === value || !isLost(needed));
  }

  /** The values that are written at most once. Call it before the search begins. O(needed values + operations). */
  writtenOnce(): WrittenOnce[] {
    const readers = new Map<NeededValue, Operation[]>();
    this.units.forEach(({ needs, operation }) => {
      for (const needed of needs) {
        const saw = readers.get(needed) ?? [];
        readers.set(needed, saw);
        saw.push(operation);
      }
    });
    const values: WrittenOnce[] = [];
    for (const [needed, saw] of readers) {
      const writers = needed.groups.filter(({ left }) => left > 0);
      const times = writers.reduce((sum, { left }) => sum + left, 0);
      // The start counts as one write of null.
      if (times + (needed.value === null ? 1 : 0) !== 1) continue;
      const writer = writers[0] === undefined ? null : (this.units[writers[0].unit] as Unit).operation;
      values.push({ writer, readers: saw });
    }
    return values;
  }

  /** Puts one operation of the unit into the order. */
  take(unit: number): void {
    this.count(unit, -1);
  }

  undo(unit: number): void {
    this.count(unit, 1);
  }

  /** Whether every needed value can still be found after the unit taken last has turned `before` into `after`. */
  isPossibleAfter(unit: number, before: Value, after: Value): boolean {
    const left = before === after ? undefined : this.needed.get(before);
    if (left !== undefined && isLost(left)) return false;
    const group = this.units[unit]?.group;
    if (!group || group.left > 0) return true;
    return group.writes.every((needed) => needed.value === after || !isLost(needed));
  }

  private count(unit: number, change: number): void {
    const { group, needs } = this.units[unit] as Unit;
    if (group) group.left += change;
    for (const needed of needs) needed.count += change;
  }

  private groupOf(action: Action): Group | null {
    if (action.type === 'append') {
      // Appending the empty text does not make a new value.
      if (action.value === '') return null;
      this.appendLengths.add(action.value.length);
      return groupIn(this.appending, action.value);
    }
    if (action.type === 'write') return groupIn(this.setting, action.value);
    return action.type === 'cas' && action.matched !== false ? groupIn(this.setting, action.to) : null;
  }

  private groupsThatWrite(value: Value): Group[] {
    const groups = [this.setting.get(value)];
    if (typeof value === 'string') {
      for (const length of this.appendLengths) {
        if (length <= value.length) groups.push(this.appending.get(value.slice(-length)));
      }
    }
    return groups.filter((group) => group !== undefined);
  }
}

function groupIn<K>(groups: Map<K, Group>, key: K): Group {
  const group = groups.get(key) ?? { left: 0, unit: -1, writes: [] };
  groups.set(key, group);
  return group;
}

function isLost({ count, groups }: NeededValue): boolean {
  return count > 0 && groups.every(({ left }) => left === 0);
}
