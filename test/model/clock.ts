// Moves the clock of a product that runs test/support/stepped-worker.ts.
import type { Product } from '../support/product.ts';
import { waitUntil } from '../support/wait-until.ts';

export class Clock {
  #aheadMs = 0;

  /** The time of the product, for the origins' `Date`. */
  now(): Date {
    return new Date(Date.now() + this.#aheadMs);
  }

  async advance(product: Product, seconds: number): Promise<void> {
    this.#aheadMs += seconds * 1_000;
    const step = { aheadMs: this.#aheadMs };
    const init = { method: 'POST', body: JSON.stringify(step) };
    // The objects may run in a process of their own.
    await waitUntil(async () => (await product.faults('POST', step)) === 200);
    for (const url of product.urls) await waitUntil(() => control(url, init));
  }
}

async function control(url: string, init?: RequestInit): Promise<string[]> {
  return (await (await fetch(`${url}/__test/faults`, init)).json()) as string[];
}

/** The ids of the requests that an edge has received and not finished with. */
export const unfinishedAt = (product: Product, edge: number): Promise<string[]> =>
  control(product.urls[edge] ?? '');

/** Waits for background refreshes, mirrors and writes to shards. */
export async function settle(product: Product): Promise<void> {
  for (const edge of product.urls.keys()) {
    await waitUntil(async () => (await unfinishedAt(product, edge)).length === 0, {
      what: `the background work of edge ${edge}`,
    });
  }
}
