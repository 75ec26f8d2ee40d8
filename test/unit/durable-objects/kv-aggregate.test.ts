// An aggregate inside a replica whose thread has other work between the turns.
import { expect, it, vi } from 'vitest';
import { kvEntryKey } from '../../../core/sharding/entry-key.ts';
import type { KvFoldRequest } from '../../../durable-objects/interfaces/shard-replica.ts';
import { foldKv } from '../../../durable-objects/shard-replica/kv/kv-aggregate.ts';
import { RunningReplica } from '../../../durable-objects/shard-replica/replication/run-effects.ts';
import { put, Solo } from '../../support/replication/solo.ts';

const KEYS = 1_000;
/** With `integers`, every row is read. */
const fold = { groupBy: null, after: null, limit: 1, integers: true, reducers: [] };

it.for([
  { turnMs: 0, live: KEYS, calls: 1 },
  { turnMs: 300, live: KEYS, calls: 4 },
  { turnMs: 300, live: 10, calls: 1 },
])(
  'counts $live live keys in $calls calls if a turn takes $turnMs ms',
  async ({ turnMs, live, calls }, test) => {
    const solo = new Solo();
    for (let i = 0; i < KEYS; i++)
      solo.command(put(kvEntryKey('app', `${i}`), '', { ttlMs: i < live ? null : 60_000 }));
    vi.useFakeTimers({ toFake: ['Date'], now: solo.state.log.lastT + 120_000 });
    test.onTestFinished(() => void vi.useRealTimers());
    const { store } = solo;
    const entriesByKey = store.entriesByKey.bind(store);
    store.entriesByKey = (query) => {
      vi.setSystemTime(Date.now() + turnMs);
      return entriesByKey(query);
    };
    const replica = new RunningReplica(store, {
      now: () => Date.now(),
      nonce: 'n',
      storage: { transactionSync: (body) => body(), async setAlarm() {}, async deleteAlarm() {} },
      deliver: async () => null,
      report() {},
      onStorageLost() {},
      fail() {},
    });
    const counts: number[] = [];
    let after: string | null = null;
    do {
      const request = { need: { level: 'any' }, namespace: 'app', prefix: '', after, fold };
      const reply = await foldKv(replica, () => undefined, request as unknown as KvFoldRequest);
      if (reply.type !== 'folded') throw new Error(JSON.stringify(reply));
      counts.push(reply.folded.groups[0]?.count ?? 0);
      after = reply.upTo;
    } while (after !== null);
    expect([counts.length, counts.reduce((sum, count) => sum + count)]).toEqual([calls, live]);
  },
);
