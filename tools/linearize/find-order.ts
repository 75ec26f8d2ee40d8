// The linearizability search: looks for an order of one key's operations that fits real time and every result. This is
// the search of Wing & Gong ("Testing and verifying concurrent objects", 1993) with the memo and the linked list of
// Lowe ("Testing for linearizability", 2017), as in Porcupine (Go). It also skips orders that cannot succeed because of
// operations that never returned or values that can no longer be read. We found no maintained npm package that does
// this.
import { countWhile } from './count-while.ts';
import { NeededValues } from './needed-values.ts';
import { alwaysChanges, effectOf, isBlind, type Operation, onlyObserves, type Value } from './operation.ts';
import { type MemoryBudget, SearchMemo } from './search-memo.ts';
import { zonesContradict } from './zones.ts';

export type LinearizabilityResult = 'linearizable' | 'not-linearizable' | 'unknown';

/** The unit that comes next in the order, and the value that the key holds after it. */
interface Move {
  readonly unit: number;
  readonly value: Value;
}

/** One step of the search. */
interface Frame {
  /** The unit that led here; null at the start. */
  readonly unit: number | null;
  readonly value: Value;
  readonly moves: readonly Move[];
  next: number;
}

const WORD_BITS = 16;

/**
 * Whether the operations on a key that held nothing at first are linearizable. `unknown` if the memory budget runs
 * out first. The time grows exponentially with the number of operations that overlap (the problem is NP-complete:
 * Gibbons & Korach 1997), and is otherwise about O(n × overlapping operations).
 */
export function findOrder(operations: readonly Operation[], budget: MemoryBudget): LinearizabilityResult {
  return new Search(operations, budget).run();
}

class Search {
  /**
   * The operations with a known outcome, by invocation. All of them must be in the order. They are the units 0 to
   * `known.length - 1`.
   */
  private readonly known: Operation[];
  /**
   * The operations with an unknown outcome, as classes of equal ones, the earliest first. They are the units from
   * `known.length` on.
   */
  private readonly classes: Operation[][];
  /** How many of each class are in the order. */
  private readonly used: number[];
  /** A doubly linked list of the known operations that are not in the order yet. Its head is at `known.length`. */
  private readonly after: Int32Array;
  private readonly before: Int32Array;
  /** One bit for each known operation: whether it is in the order. */
  private readonly done: Uint16Array;
  private left: number;
  private readonly needed: NeededValues;
  private readonly memo: SearchMemo;
  private readonly numberOfValue = new Map<Value, number>();
  private readonly budget: MemoryBudget;

  constructor(operations: readonly Operation[], budget: MemoryBudget) {
    const byInvocation = [...operations].sort((a, b) => a.invokedAt - b.invokedAt);
    this.known = byInvocation.filter(({ returnedAt }) => returnedAt !== null);
    const open = byInvocation.filter(({ returnedAt }) => returnedAt === null);
    this.classes = groupEqual(open.filter(({ action }) => !onlyObserves(action)));
    this.used = this.classes.map(() => 0);
    const head = this.known.length;
    this.after = Int32Array.from({ length: head + 1 }, (_, i) => (i + 1) % (head + 1));
    this.before = Int32Array.from({ length: head + 1 }, (_, i) => (i + head) % (head + 1));
    this.done = new Uint16Array(Math.ceil(head / WORD_BITS));
    this.left = head;
    this.needed = new NeededValues([...this.known.map((operation) => [operation]), ...this.classes]);
    this.memo = new SearchMemo(budget);
    this.budget = budget;
  }

  run(): LinearizabilityResult {
    if (this.left === 0) return 'linearizable';
    if (!this.needed.isPossible(null)) return 'not-linearizable';
    const changes = this.known.filter(({ action }) => alwaysChanges(action));
    if (zonesContradict(this.needed.writtenOnce(), changes)) return 'not-linearizable';
    const path: Frame[] = [{ unit: null, value: null, moves: this.movesFrom(null, null), next: 0 }];
    for (;;) {
      const frame = path.at(-1);
      if (frame === undefined) return 'not-linearizable';
      const move = frame.moves[frame.next++];
      if (move === undefined) {
        if (frame.unit !== null) this.undo(frame.unit);
        path.pop();
        continue;
      }
      const { unit, value } = move;
      this.take(unit);
      if (this.left === 0) return 'linearizable';
      if (!this.needed.isPossibleAfter(unit, frame.value, value) || !this.isNew(value)) {
        this.undo(unit);
        continue;
      }
      if (this.budget.bytesLeft < 0) return 'unknown';
      path.push({ unit, value, moves: this.movesFrom(value, unit), next: 0 });
    }
  }

  /**
   * The units that may come next, after `unit`, when the key holds `value`: those that fit and were invoked before
   * the first return that is not in the order yet.
   * Three rules skip orders without losing the one with the fewest open operations (those with an unknown outcome).
   * An operation that fits and changes nothing is taken at once. An open operation that changes nothing is left out.
   * An open operation is never followed by one that overwrites its value before it is read.
   */
  private movesFrom(value: Value, unit: number | null): Move[] {
    const head = this.known.length;
    const unseen = unit !== null && unit >= head;
    const moves: Move[] = [];
    let firstReturn = Number.POSITIVE_INFINITY;
    for (let i = this.after[head] as number; i !== head; i = this.after[i] as number) {
      const { action, invokedAt, returnedAt } = this.known[i] as Operation;
      if (invokedAt > firstReturn) break;
      firstReturn = Math.min(firstReturn, returnedAt as number);
      if (unseen && isBlind(action)) continue;
      const next = effectOf(action, value);
      if (next === undefined) continue;
      if (onlyObserves(action)) return [{ unit: i, value: next }];
      moves.push({ unit: i, value: next });
    }
    this.classes.forEach((equals, index) => {
      const operation = equals[this.used[index] as number];
      if (operation === undefined || operation.invokedAt > firstReturn) return;
      if (unseen && isBlind(operation.action)) return;
      const next = effectOf(operation.action, value);
      if (next !== undefined && next !== value) moves.push({ unit: head + index, value: next });
    });
    return moves;
  }

  private take(unit: number): void {
    this.needed.take(unit);
    if (unit >= this.known.length) {
      (this.used[unit - this.known.length] as number)++;
      return;
    }
    const [before, after] = [this.before[unit] as number, this.after[unit] as number];
    this.after[before] = after;
    this.before[after] = before;
    (this.done[Math.floor(unit / WORD_BITS)] as number) |= 1 << (unit % WORD_BITS);
    this.left--;
  }

  /** Must be called for the latest unit first: only then are its neighbours in the linked list still correct. */
  private undo(unit: number): void {
    this.needed.undo(unit);
    if (unit >= this.known.length) {
      (this.used[unit - this.known.length] as number)--;
      return;
    }
    this.after[this.before[unit] as number] = unit;
    this.before[this.after[unit] as number] = unit;
    (this.done[Math.floor(unit / WORD_BITS)] as number) &= ~(1 << (unit % WORD_BITS));
    this.left++;
  }

  private isNew(value: Value): boolean {
    return this.memo.add(this.doneKey(value), this.used);
  }

  /**
   * The value and the operations in the order, as a short text. All operations before the first missing one are in
   * the order, and none that was invoked after its return is. So only the words in between are written.
   */
  private doneKey(value: Value): string {
    const first = this.after[this.known.length] as number;
    const from = Math.floor(first / WORD_BITS);
    let number = this.numberOfValue.get(value);
    if (number === undefined) {
      number = this.numberOfValue.size;
      this.numberOfValue.set(value, number);
      this.budget.bytesLeft -= typeof value === 'string' ? 2 * value.length : 0;
    }
    let key = String.fromCharCode(number & 0xffff, number >>> 16, from & 0xffff, from >>> 16);
    const end = Math.floor(this.lastReachable(first) / WORD_BITS);
    for (let i = from; i <= end; i++) key += String.fromCharCode(this.done[i] as number);
    return key;
  }

  /** The last operation that was invoked before operation `first` returned. O(log n). */
  private lastReachable(first: number): number {
    const limit = this.known[first]?.returnedAt as number;
    return Math.max(first, countWhile(this.known, ({ invokedAt }) => invokedAt < limit) - 1);
  }
}

function groupEqual(operations: readonly Operation[]): Operation[][] {
  const classes = Map.groupBy(operations, ({ action }) => JSON.stringify(Object.entries(action).sort()));
  return [...classes.values()];
}
