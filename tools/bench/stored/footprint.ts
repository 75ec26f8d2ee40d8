// What stored data costs the disk: the bytes that a hit reads, and the space that a replica takes for values. Both are
// counts, so they are the same on a busy machine.

import { globSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { fillEntries } from '../harness/kv-load.ts';
import { bytesRead } from '../harness/process-usage.ts';
import { NO_MEMORY_TIER, sampleSite } from '../harness/sample-site.ts';
import { removeFolder, temporaryFolder } from '../harness/temporary-folder.ts';
import type { Testbed } from '../harness/testbed.ts';
import { type NumberRow, row } from '../report/number-row.ts';
import { fillCache } from './fill.ts';

const PAGE_BYTES = 50_000;
/** Several times what SQLite and the shard keep in memory. */
const PAGES = 1_000;
const READ_RATIO_MAX = 2.5;
const VALUE_BYTES = 1_200;
const SPACE_RATIO_MAX = 1.5;

/** Returns no rows if the system does not report the bytes that a process reads. */
export async function readPerHit(bed: Testbed): Promise<NumberRow[]> {
  const origin = await bed.plainOrigin('cacheable', PAGE_BYTES);
  const edge = await bed.edge({ config: { ...sampleSite(origin.url), ...NO_MEMORY_TIER } });
  await fillCache(edge, PAGES);
  // Responses are stored after they have been sent, so the last ones need a second pass.
  await fillCache(edge, PAGES);
  const fetched = await origin.requests();
  const before = bytesRead(edge.workerdPid);
  await fillCache(edge, PAGES);
  const after = bytesRead(edge.workerdPid);
  const misses = (await origin.requests()) - fetched;
  await edge.stop();
  if (misses > PAGES / 100)
    throw new Error(`Cannot measure hits: ${misses} of ${PAGES} requests were misses`);
  if (before === null || after === null) return [];
  const ratio = (after - before) / (PAGES * PAGE_BYTES);
  return [row('bytes read for a hit of 50 KB, against its body', ratio, '×', '≤', READ_RATIO_MAX)];
}

export async function spacePerValue(bed: Testbed, count: number): Promise<NumberRow[]> {
  const stateDir = temporaryFolder('bench');
  try {
    const edge = await bed.edge({ stateDir });
    await fillEntries(edge.api, count, (n) => String(n).padEnd(VALUE_BYTES, 'x'));
    await edge.stop();
    const [largest] = globSync(join(stateDir, '**/*ShardReplica/*.sqlite')).sort(
      (a, b) => statSync(b).size - statSync(a).size,
    );
    const db = new DatabaseSync(largest ?? '');
    const numberOf = (query: string) => Number(Object.values(db.prepare(query).get() ?? {})[0]);
    const values = numberOf('SELECT sum(bodyBytes) FROM rows');
    const rows = numberOf("SELECT sum(pgsize) FROM dbstat WHERE name GLOB '*Rows*'");
    const file = numberOf('SELECT page_count * page_size FROM pragma_page_count, pragma_page_size');
    db.close();
    return [
      row(
        'space of 1.2 KB values and their index in a replica, against their size',
        rows / values,
        '×',
        '≤',
        SPACE_RATIO_MAX,
      ),
      row(`the rest of its file with ${count} values: log, request ids, free pages`, file - rows, 'bytes'),
    ];
  } finally {
    removeFolder(stateDir);
  }
}
