// The streams lab: sends one body of 1 GiB through the product in each direction, and measures how much memory
// workerd needs meanwhile. It should be a few chunks; more means that data piles up. The bare pass-through Worker is
// measured too.
// Then it does the same on a route with a cache: bodies that are too large to store, with and without a
// Content-Length; many bodies that are stored, fetched one after the other; and the same bodies from the cache.

import type { LabOptions, LabReport } from '../harness/lab.ts';
import { startPlainWorkers } from '../harness/plain-workers.ts';
import { watchMemory } from '../harness/process-usage.ts';
import { onTestbed } from '../harness/testbed.ts';
import { row } from '../report/number-row.ts';
import { type Direction, download, transfer } from './transfer.ts';

export interface StreamRun {
  readonly contender: string;
  readonly direction: Direction;
  /** The size of all bodies together. */
  readonly bytes: number;
  readonly bytesPerSecond: number;
  /** The memory that its workerd used beyond that before the transfer; null if the system does not report it. */
  readonly memoryBytes: number | null;
}

export interface StreamsReport extends LabReport<'streams'> {
  readonly runs: readonly StreamRun[];
}

const MiB = 2 ** 20;
const PRODUCT = 'roundel';
/** More than the garbage collector may leave for a while, and far less than the body. */
const MEMORY_MAX = 64 * MiB;
const WARM_UP_BYTES = 256 * MiB;
/** The largest body that the configuration allows to be stored. */
const STORED_BYTES_MAX = 25 * MiB;
/**
 * The limit while bodies of that size are stored. It covers the received copy and its chunks on their way to three
 * replicas, which share the process here, but mostly memory that the garbage collector has not freed yet.
 */
const FILL_MEMORY_MAX = 12 * STORED_BYTES_MAX;

const TOO_LARGE = `${PRODUCT}, caching, too large by its head`;
const GROWS_TOO_LARGE = `${PRODUCT}, caching, grows too large`;
const STORED = `${PRODUCT}, caching, stored (25 MiB each)`;
const HITS = `${PRODUCT}, caching, hits (25 MiB each)`;
const MEMORY_GOALS: Readonly<Record<string, number>> = {
  [PRODUCT]: MEMORY_MAX,
  [TOO_LARGE]: MEMORY_MAX,
  [GROWS_TOO_LARGE]: MEMORY_MAX + STORED_BYTES_MAX,
  [STORED]: FILL_MEMORY_MAX,
  [HITS]: MEMORY_MAX,
};

export function runStreams(options: LabOptions): Promise<StreamsReport> {
  const bytes = options.quick ? 256 * MiB : 1_024 * MiB;
  return onTestbed('streams', options, async (bed) => {
    const { url: originUrl } = await bed.origin('tools/bench/streams/flood-origin.ts');
    const bare = bed.keep(await startPlainWorkers(originUrl));
    const edge = await bed.edge({ config: { shards: { count: 4 } } });
    await edge.configure({
      pools: { flood: { backends: [{ id: 'flood', url: originUrl }] } },
      routes: [
        {
          id: 'cached',
          match: { paths: ['/cached/*'] },
          pool: 'flood',
          cache: { enabled: true, maxObjectBytes: STORED_BYTES_MAX },
        },
        { id: 'all', pool: 'flood' },
      ],
    });
    const pid = edge.workerdPid;
    const runs: StreamRun[] = [];
    const measure = async (
      contender: string,
      direction: Direction,
      expected: number,
      run: () => Promise<number>,
      watched: number | null,
    ): Promise<void> => {
      bed.progress(`${contender}, ${direction}`);
      const memory = watchMemory(watched);
      const startedAt = performance.now();
      const arrived = await run();
      const bytesPerSecond = expected / ((performance.now() - startedAt) / 1_000);
      const memoryBytes = memory.stop();
      if (arrived !== expected)
        throw new Error(`Cannot measure a ${direction} (${contender}): ${arrived} of ${expected} bytes came`);
      runs.push({ contender, direction, bytes: expected, bytesPerSecond, memoryBytes });
    };
    const plain = [
      { contender: 'bare pass-through Worker', url: bare.urlOf('pass-through'), watched: bare.pid },
      { contender: PRODUCT, url: edge.url, watched: pid },
    ];
    for (const { contender, url, watched } of plain) {
      for (const direction of ['download', 'upload'] as const) {
        await transfer(direction, url, WARM_UP_BYTES);
        await measure(contender, direction, bytes, () => transfer(direction, url, bytes), watched);
      }
    }
    const cached = `${edge.url}/cached`;
    const large = `${cached}/large/${bytes}`;
    await measure(TOO_LARGE, 'download', bytes, () => download(large), pid);
    await measure(GROWS_TOO_LARGE, 'download', bytes, () => download(`${large}/chunked`), pid);
    const count = Math.ceil(bytes / STORED_BYTES_MAX);
    const each = (urlOf: (i: number) => string) => async () => {
      let arrived = 0;
      for (let i = 0; i < count; i++) arrived += await download(urlOf(i));
      return arrived;
    };
    const storable = (i: number) => `${cached}/stored/${i}/${STORED_BYTES_MAX}`;
    await download(storable(count));
    await measure(STORED, 'download', count * STORED_BYTES_MAX, each(storable), pid);
    await measure(
      HITS,
      'download',
      count * STORED_BYTES_MAX,
      each(() => storable(0)),
      pid,
    );
    return {
      runs,
      numbers: runs.flatMap(({ contender, direction, memoryBytes }) => {
        const most = MEMORY_GOALS[contender];
        if (most === undefined || memoryBytes === null) return [];
        return [row(`memory, ${contender}, ${direction}`, memoryBytes, 'bytes', '≤', most)];
      }),
    };
  });
}
