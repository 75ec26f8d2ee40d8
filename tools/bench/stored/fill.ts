// Fills a product with pairs and cached responses before it is measured.
import type { EdgeProcess } from '../harness/edge-process.ts';

/** The most that one call may write. */
const BATCH = 100;
const CALLERS = 16;

/** Key N of the namespace "lab" is "key-N", and its value a small whole number. */
export async function fillPairs({ admin }: Pick<EdgeProcess, 'admin'>, count: number): Promise<void> {
  await together(Math.ceil(count / BATCH), async (batch) => {
    const from = batch * BATCH;
    const ops = Array.from({ length: Math.min(BATCH, count - from) }, (_, i) => ({
      op: 'put',
      key: `key-${from + i}`,
      value: String((from + i) % 1_000),
    }));
    const { results } = await admin<{ results: { status: number }[] }>('POST', 'kv/lab', { ops });
    const refused = results.find(({ status }) => status >= 300);
    if (refused !== undefined) throw new Error(`Cannot fill the store: a put was answered ${refused.status}`);
  });
}

/** Asks for each of `url`0, `url`1, … once, so that their responses are stored. */
export async function fillCache(url: string, count: number): Promise<void> {
  await together(count, async (n) => {
    const response = await fetch(`${url}${n}`);
    await response.arrayBuffer();
    if (!response.ok) throw new Error(`Cannot fill the cache: ${url}${n} was answered ${response.status}`);
  });
}

async function together(count: number, work: (n: number) => Promise<void>): Promise<void> {
  let next = 0;
  const caller = async () => {
    while (next < count) await work(next++);
  };
  await Promise.all(Array.from({ length: CALLERS }, caller));
}
