// Fills the key-value store of a product, counts its entries, and times single writes beside other work.
import { type ApiClient, kvPath } from '../../../worker/api/client.ts';
import { pause } from '../support/until.ts';

/** The most that one call may have. */
const BATCH = 100;
export const FILLERS = 16;
/** The pause between writes, so that they measure the effect of the other work and do not slow each other down. */
const PAUSE_MS = 2;

/** Calls `work` with the numbers below `count` in batches, `atOnce` calls at a time. */
export async function inBatches(
  count: number,
  atOnce: number,
  work: (numbers: number[]) => Promise<void>,
  size = BATCH,
): Promise<void> {
  let next = 0;
  const caller = async () => {
    while (next < count) await work(Array.from({ length: Math.min(size, count - next) }, () => next++));
  };
  await Promise.all(Array.from({ length: atOnce }, caller));
}

/** Writes the keys `key-N` in the namespace "lab". */
export function fillEntries(api: ApiClient, count: number, valueFor: (n: number) => string): Promise<void> {
  return inBatches(count, FILLERS, async (numbers) => {
    const ops = numbers.map((n) => ({ op: 'put', key: `key-${n}`, value: valueFor(n) }));
    const refused = (await api.batch('lab', ops)).find(({ status }) => status >= 300);
    if (refused) throw new Error(`Cannot fill the store: a put returned ${refused.status}`);
  });
}

/** The first group of an aggregate over the namespace "lab". */
export async function totalsOf(api: ApiClient, json: object) {
  type Totals = { groups: { count: number; bytes: number }[] };
  return (await api.json<Totals>(kvPath('lab', 'aggregate'), { method: 'POST', json })).groups[0];
}

/** Returns the time of each write. Rejects if `end` does. */
export async function writeUntil(
  api: ApiClient,
  namespace: string,
  body: string,
  end: Promise<unknown>,
): Promise<number[]> {
  const times: number[] = [];
  let isOver = false;
  const stop = () => {
    isOver = true;
  };
  end.then(stop, stop);
  for (let n = 0; !isOver; n++) {
    times.push(await timeOf(() => api.text(kvPath(namespace, `key-${n % 100}`), { method: 'PUT', body })));
    await pause(PAUSE_MS);
  }
  await end;
  return times;
}

export async function timeOf(work: () => Promise<unknown>): Promise<number> {
  const startedAt = performance.now();
  await work();
  return performance.now() - startedAt;
}
