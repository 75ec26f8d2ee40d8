// The transactions lab: the latency of an atomic batch over two shards beside one with as many keys in one shard, on plain
// workerd. Both kinds take turns in the same deployment, each on the same keys again and again.

import { kvEntryKey } from '../../../core/sharding/entry-key.ts';
import { slotOfKey, targetSlotMap } from '../../../core/sharding/slot-map.ts';
import type { EdgeProcess } from '../harness/edge-process.ts';
import { timeOf } from '../harness/kv-load.ts';
import type { LabOptions, LabReport } from '../harness/lab.ts';
import { onTestbed } from '../harness/testbed.ts';
import { row } from '../report/number-row.ts';
import { figuresText } from '../report/numbers-table.ts';
import { quantile } from '../support/statistics.ts';
import { pause } from '../support/until.ts';

export interface TransactionsReport extends LabReport<'transactions'> {
  readonly batches: number;
}

const NAMESPACE = 'lab';
const SHARDS = 2;
const TURN_BATCHES = 25;
/** All objects share a thread here. In this time they finish the last transaction, as they would meanwhile elsewhere. */
const PAUSE_MS = 20;
const GOAL = 2.5;

export function runTransactions(options: LabOptions): Promise<TransactionsReport> {
  const turns = options.quick ? 4 : 20;
  return onTestbed('transactions', options, async (bed) => {
    const edge = await bed.edge({ config: { shards: { count: SHARDS } } });
    const [[a = '', b = '', c = ''], [d = '']] = [keysIn(0), keysIn(1)];
    const numbers = [];
    for (const pauseMs of [PAUSE_MS, 0]) {
      const how = pauseMs > 0 ? 'with pauses' : 'back to back';
      bed.progress(`${turns * TURN_BATCHES} batches of each kind, ${how}`);
      const [one, two]: [number[], number[]] = [[], []];
      for (let turn = -1; turn < turns; turn++) {
        const times = [await timesOf(edge, [a, b], pauseMs), await timesOf(edge, [c, d], pauseMs)] as const;
        if (turn < 0) continue;
        one.push(...times[0]);
        two.push(...times[1]);
      }
      const figure = `two shards against one, ${how}, p50`;
      const ratio = quantile(two, 0.5) / quantile(one, 0.5);
      numbers.push(
        row(`one shard, ${how}, p50`, quantile(one, 0.5), 'ms'),
        row(`two shards, ${how}, p50`, quantile(two, 0.5), 'ms'),
        row(`two shards, ${how}, p99`, quantile(two, 0.99), 'ms'),
        pauseMs > 0 ? row(figure, ratio, '×', '≤', GOAL) : row(figure, ratio, '×'),
      );
    }
    return { batches: turns * TURN_BATCHES, numbers };
  });
}

function keysIn(shard: number): string[] {
  const slots = targetSlotMap(SHARDS);
  const keys = Array.from({ length: 100 }, (_, i) => `account-${i}`);
  return keys.filter((key) => slots[slotOfKey(kvEntryKey(NAMESPACE, key))] === shard);
}

async function timesOf({ api }: EdgeProcess, keys: readonly string[], pauseMs: number): Promise<number[]> {
  const json = { atomic: true, ops: keys.map((key) => ({ op: 'increment', key })) };
  const times: number[] = [];
  for (let i = 0; i < TURN_BATCHES; i++) {
    times.push(await timeOf(() => api.text(`/v1/kv/${NAMESPACE}`, { method: 'POST', json })));
    if (pauseMs > 0) await pause(pauseMs);
  }
  return times;
}

export const transactionsTable = (report: TransactionsReport): string =>
  figuresText(
    `Transactions: ${report.batches} atomic batches of two increments for each figure, one after another; two shards of three replicas.`,
    report,
  );
