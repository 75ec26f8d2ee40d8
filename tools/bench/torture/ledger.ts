// Records the transfers between accounts, and checks reads of all accounts against them. Each client makes one transfer
// at a time and counts it in the same transaction, so the counts in a read determine exactly which balances it must
// have.

export interface Transfer {
  readonly from: number;
  readonly to: number;
  readonly amount: number;
}

/** One read of everything. */
export interface Audit {
  readonly balances: readonly number[];
  /** Transfers of each client. */
  readonly counts: readonly number[];
}

export const OPENING_BALANCE = 1_000;

export class Ledger {
  readonly accounts: number;
  /** The transfers of each client, including the one in progress. */
  readonly #transfers: Transfer[][];
  /** How many of each client's transfers are known to be done, from its own response or from a read. */
  readonly #done: number[];

  constructor(accounts: number, clients: number) {
    this.accounts = accounts;
    this.#transfers = Array.from({ length: clients }, () => []);
    this.#done = this.#transfers.map(() => 0);
  }

  /** Returns the client's count after the transfer. */
  begin(client: number, transfer: Transfer): number {
    return this.#transfers[client]?.push(transfer) ?? Number.NaN;
  }

  acknowledge(client: number): void {
    this.#done[client] = this.#transfers[client]?.length ?? 0;
  }

  /** Returns the minimum counts that a read which begins at this moment may show. */
  done(): number[] {
    return [...this.#done];
  }

  /**
   * Returns what is wrong with a read that has just ended, or null. `atLeast` is `done()` at its start. O(transfers).
   */
  check({ balances, counts }: Audit, atLeast: readonly number[]): string | null {
    const sum = balances.reduce((total, balance) => total + balance, 0);
    const opening = this.accounts * OPENING_BALANCE;
    if (sum !== opening) return `the accounts add up to ${sum} instead of ${opening}`;
    const expected = Array.from({ length: this.accounts }, () => OPENING_BALANCE);
    for (const [client, transfers] of this.#transfers.entries()) {
      const [count = Number.NaN, least = 0] = [counts[client], atLeast[client]];
      if (!(count >= least)) return `client ${client} has ${count} transfers, but ${least} were done before`;
      if (count > transfers.length)
        return `client ${client} has ${count} transfers, but made ${transfers.length}`;
      for (const { from, to, amount } of transfers.slice(0, count)) {
        expected[from] = (expected[from] ?? 0) - amount;
        expected[to] = (expected[to] ?? 0) + amount;
      }
    }
    const wrong = expected.findIndex((balance, account) => balance !== balances[account]);
    if (wrong >= 0) return `account ${wrong} has ${balances[wrong]} instead of ${expected[wrong]}`;
    for (const [client, done] of this.#done.entries())
      this.#done[client] = Math.max(done, counts[client] ?? 0);
    return null;
  }
}

/**
 * Whether each increment by 1 took effect exactly once. `returned` has their results, and `stored` is the final
 * counter.
 */
export function isEachCountedOnce(returned: readonly number[], stored: number): boolean {
  return (
    stored === returned.length && [...returned].sort((a, b) => a - b).every((value, i) => value === i + 1)
  );
}
