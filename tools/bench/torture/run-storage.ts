// The torture lab's scenario `storage`: clients write, read, watch and take locks, by HTTP and by Redis, while the
// whole workerd process is killed (SIGKILL) at random times and restarted on the same disk. Sometimes they go idle
// until the objects hibernate. At the end, every acknowledged write must exist, the clients' history must be
// linearizable, the fencing tokens must have grown in the order of the grants, a watch that ran throughout must know
// every entry, and a fresh deployment restored from an export must have the same entries.

import { join } from 'node:path';
import { seededRandom } from '../../../core/random.ts';
import type { ApiClient } from '../../../worker/api/client.ts';
import { type EdgeProcess, startEdgeProcess } from '../harness/edge-process.ts';
import type { LabOptions } from '../harness/lab.ts';
import { NamespaceMirror } from '../harness/namespace-mirror.ts';
import { removeFolder, temporaryFolder } from '../harness/temporary-folder.ts';
import { type NumberRow, row } from '../report/number-row.ts';
import { pause } from '../support/until.ts';
import { checkLinearizability, missing, wronglyMirrored } from './final-checks.ts';
import { untilHibernated } from './hibernation.ts';
import { kill, workerdOf } from './kill.ts';
import { NAMESPACE, runClient } from './kv-client.ts';
import { LOCK_TTL_MS, runLockClient } from './lock-client.ts';
import { LockRecord } from './lock-record.ts';
import { RecordedHistory } from './recorded-history.ts';
import { type KindName, RedisClients } from './redis-client.ts';
import { copyByExport, differing, entriesOf } from './round-trip.ts';

/** Several shards, so that some go on while others are killed in the middle of a write. */
const config = { shards: { count: 4 } };
/** A restore does not depend on the number of shards. */
const restoredConfig = { shards: { count: 3 } };

export interface StorageFigures {
  readonly numbers: readonly NumberRow[];
  /** How many invocations and ends the history has. */
  readonly events: number;
  readonly verdict: string;
  /** Acknowledged writes to keys that were written once. */
  readonly acknowledged: number;
  readonly lostCount: number;
  /** Acknowledged keys that were missing at the end, ten at most. */
  readonly lost: readonly string[];
  /** How often a lock was taken. */
  readonly locksTaken: number;
  /** Redis keys with a wrong value, and entries that the restore changed, ten at most. */
  readonly wrong: readonly string[];
}

const CLIENTS = 6;
const LOCK_CLIENTS = 4;
const SMALL_KINDS: KindName[] = ['list', 'hash', 'set', 'zset', 'counter'];
const KILLS_PER_HIBERNATION = 10;
/** The minimum time in milliseconds between the start of the product and its kill. */
const UPTIME_MS_MIN = 200;
const UPTIME_MS_MAX = 3_000;

export async function runStorage({ seed, progress }: LabOptions, kills: number): Promise<StorageFigures> {
  const random = seededRandom(seed);
  const stateDir = temporaryFolder('torture');
  const history = new RecordedHistory();
  const acknowledged = new Map<string, string>();
  const locks = new LockRecord();
  const redis = new RedisClients();
  const start = () => startEdgeProcess({ stateDir, config, redis: true });
  let edge: EdgeProcess | null = null;
  let restored: EdgeProcess | null = null;
  let isQuiet = false;
  let evicted = 0;
  let isOver = false;
  try {
    edge = await start();
    let serving: EdgeProcess | null = edge;
    const parts = { random: () => random.next(), isOver: () => isOver };
    const target = () => (isQuiet ? null : serving);
    const api = () => target()?.api ?? null;
    const clients = Array.from({ length: CLIENTS }, (_, i) =>
      runClient(`c${i}`, { ...parts, history, target: api, pause: () => pause(20), acknowledged }),
    );
    const holders = Array.from({ length: LOCK_CLIENTS }, (_, i) =>
      runLockClient(`l${i}`, { ...parts, record: locks, target: api, pause }),
    );
    const redisClients = [
      redis.run('r0', SMALL_KINDS, 5, { ...parts, target }),
      redis.run('r1', SMALL_KINDS, 5, { ...parts, target }),
      redis.run('r2', ['large'], 200, { ...parts, target }),
    ];
    const mirror = new NamespaceMirror({ namespace: NAMESPACE, target: () => serving?.api ?? null });
    const watching = mirror.follow();
    for (let n = 1; n <= kills; n++) {
      if (n % KILLS_PER_HIBERNATION === KILLS_PER_HIBERNATION / 2) {
        await pause(UPTIME_MS_MAX);
        isQuiet = true;
        evicted += await untilHibernated(workerdOf(edge));
        isQuiet = false;
      }
      await pause(UPTIME_MS_MIN + random.next() * (UPTIME_MS_MAX - UPTIME_MS_MIN));
      serving = null;
      await kill(edge);
      edge = await start();
      serving = edge;
      if (n % 10 === 0)
        progress(`torture: killed ${n} of ${kills} times, ${acknowledged.size} keys kept so far`);
    }
    await pause(UPTIME_MS_MAX);
    isOver = true;
    await Promise.all([...clients, ...holders, ...redisClients]);
    const wrong = await wronglyMirrored(mirror, NAMESPACE, edge.api);
    mirror.stop();
    await watching;
    const lost = await missing(edge.api, acknowledged);
    const verdict = await checkLinearizability(history, stateDir);
    await redis.check(edge);

    progress('torture: exporting, restoring and comparing');
    // Locks that were not released must not expire during the comparison.
    await pause(LOCK_TTL_MS);
    restored = await startEdgeProcess({ config: restoredConfig, redis: true });
    await copyByExport(edge, restored, join(stateDir, 'export.jsonl'));
    const original = await entriesOf(edge.api);
    const different = differing(original, await entriesOf(restored.api));
    await redis.check(restored);
    const locksAfter = await takeLocks(restored.api, locks, parts.random);
    return {
      events: history.events,
      verdict,
      acknowledged: acknowledged.size,
      lostCount: lost.length,
      lost: lost.slice(0, 10),
      locksTaken: locks.grants.length,
      wrong: [...redis.wrong, ...different].slice(0, 10),
      numbers: [
        row('times that workerd was killed', kills, 'count'),
        row('replicas that hibernated', evicted, 'count', '≥', 1),
        row('acknowledged writes to keys of their own', acknowledged.size, 'count'),
        row('of them lost', lost.length, 'count', '≤', 0),
        row('events in the history of shared keys', history.events, 'count'),
        row('histories that are not linearizable', verdict === 'linearizable' ? 0 : 1, 'count', '≤', 0),
        row('locks taken', locks.grants.length, 'count'),
        row('of them after the restore', locksAfter, 'count', '≥', 1),
        row('of them without a higher fence than before', locks.outOfOrderFences(), 'count', '≤', 0),
        row('of them while another client held it', locks.overlaps(), 'count', '≤', 0),
        row('uses refused, since the client had lost its lock', locks.refused, 'count'),
        row('times that a watch of all entries continued', mirror.connects - 1, 'count'),
        row('entries that the watch had wrong in the end', wrong, 'count', '≤', 0),
        row(
          'acknowledged Redis writes to collections and counters',
          redis.acknowledged(...SMALL_KINDS),
          'count',
          '≥',
          1,
        ),
        row('acknowledged Redis writes of values up to 3 MB', redis.acknowledged('large'), 'count', '≥', 1),
        row('Redis keys with a wrong value, also after the restore', redis.wrong.size, 'count', '≤', 0),
        row('entries exported and restored', original.size, 'count', '≥', acknowledged.size),
        row('of them missing, added or different', different.length, 'count', '≤', 0),
      ],
    };
  } finally {
    isOver = true;
    await edge?.stop();
    await restored?.stop();
    removeFolder(stateDir);
  }
}

/**
 * Takes locks briefly at the restored deployment, whose fencing tokens must continue from the recorded ones. Returns
 * how many.
 */
async function takeLocks(api: ApiClient, record: LockRecord, random: () => number): Promise<number> {
  const before = record.grants.length;
  const endsAt = performance.now() + UPTIME_MS_MAX;
  await runLockClient('after', {
    record,
    random,
    target: () => api,
    isOver: () => performance.now() > endsAt,
    pause,
  });
  return record.grants.length - before;
}
