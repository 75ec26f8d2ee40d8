// Fills a product's key-value store and its cache.
import type { EdgeProcess } from '../harness/edge-process.ts';
import { hits } from '../harness/sample-site.ts';

/** The most that one call may write. */
const BATCH = 100;
const FILLERS = 16;

export async function fillEntries(
  edge: EdgeProcess,
  count: number,
  valueFor: (n: number) => string,
): Promise<void> {
  await runConcurrently(Math.ceil(count / BATCH), async (batch) => {
    const from = batch * BATCH;
    const ops = Array.from({ length: Math.min(BATCH, count - from) }, (_, i) => ({
      op: 'put',
      key: `key-${from + i}`,
      value: valueFor(from + i),
    }));
    const refused = (await edge.api.batch('lab', ops)).find(({ status }) => status >= 300);
    if (refused !== undefined) throw new Error(`Cannot fill the store: a put returned ${refused.status}`);
  });
}

/** Requests `count` URLs as a cache warmer, so that they are not taken for a crawl. */
export async function fillCache(edge: EdgeProcess, count: number): Promise<void> {
  await runConcurrently(count, async (n) => {
    const response = await fetch(`${hits(edge, count).url}${n}`, { headers: { 'roundel-warm': '1' } });
    await response.arrayBuffer();
    if (!response.ok) throw new Error(`Cannot fill the cache: ${response.url} returned ${response.status}`);
  });
}

async function runConcurrently(count: number, work: (n: number) => Promise<void>): Promise<void> {
  let next = 0;
  const filler = async () => {
    while (next < count) await work(next++);
  };
  await Promise.all(Array.from({ length: FILLERS }, filler));
}
