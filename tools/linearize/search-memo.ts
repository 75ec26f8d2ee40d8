// Remembers the configurations that a search has tried, so that it tries none twice: Lowe's memo ("Testing for
// linearizability", 2017), extended by a comparison. Take two configurations with the same value and the same known
// operations in the order. The one that has used fewer operations with unknown outcomes can still do everything that
// the other can.

/** The approximate size in bytes of a Map entry and its string in V8, without the characters. */
const ENTRY_BYTES = 100;

/** How many more bytes a search may use for its memo. */
export interface MemoryBudget {
  bytesLeft: number;
}

export class SearchMemo {
  private readonly usedByConfiguration = new Map<string, number[][]>();
  private readonly budget: MemoryBudget;

  constructor(budget: MemoryBudget) {
    this.budget = budget;
  }

  /**
   * Whether the configuration is new and not worse than a remembered one; if so, it is remembered. `done` stands for
   * the value and the known operations in the order. `used` says how many operations of each class with unknown
   * outcomes are in the order. O(|done| + remembered configurations with the same `done` × classes).
   */
  add(done: string, used: readonly number[]): boolean {
    const known = this.usedByConfiguration.get(done);
    if (known === undefined) {
      this.usedByConfiguration.set(done, [used.slice()]);
      this.budget.bytesLeft -= 2 * ENTRY_BYTES + 2 * done.length + 4 * used.length;
      return true;
    }
    if (known.some((other) => isWithin(other, used))) return false;
    const kept = known.filter((other) => !isWithin(used, other));
    kept.push(used.slice());
    this.usedByConfiguration.set(done, kept);
    this.budget.bytesLeft -= (kept.length - known.length) * (ENTRY_BYTES + 4 * used.length);
    return true;
  }
}

function isWithin(fewer: readonly number[], more: readonly number[]): boolean {
  return fewer.every((count, index) => count <= (more[index] as number));
}
