// A replica's list of changes, which is stored in two parts so that an op does not rewrite all of it.
import { expect, it } from 'vitest';
import type { Change, ChangeList } from '../../core/replication/state/store.ts';
import { ChangeStore } from '../../durable-objects/storage/change-store.ts';
import { readFact } from '../../durable-objects/storage/fact-table.ts';
import { inFreshStorage } from './sqlite-stores.ts';

/** Each op has changed two marks. */
const listOf = (afterT: number, untilT: number): ChangeList => ({
  afterT,
  list: Array.from({ length: 2 * (untilT - afterT) }, (_, i): Change => [afterT + 1 + (i >> 1), i & 1]),
});

it('returns the whole list after every write, but rarely rewrites its earlier part', async () => {
  await inFreshStorage((sql) => {
    let store = new ChangeStore(sql);
    const facts = new Set<string | null>();
    for (let t = 1; t <= 600; t++) {
      const column = store.write(listOf(0, t));
      expect(JSON.parse(column).list.length).toBeLessThanOrEqual(256);
      facts.add(readFact(sql, 'earlier-changes'));
      if (t % 7 === 0) store = new ChangeStore(sql);
      if (t % 7 <= 1) expect(store.read(column)).toEqual(listOf(0, t));
    }
    expect(facts.size).toBe(5);
  });
});

it('joins no earlier part across a gap, as after a snapshot', async () => {
  await inFreshStorage((sql) => {
    const store = new ChangeStore(sql);
    const first = store.write(listOf(0, 200));
    expect(store.read(store.write(listOf(300, 310)))).toEqual(listOf(300, 310));
    expect(store.read(store.write(listOf(300, 500)))).toEqual(listOf(300, 500));
    expect(store.read(first)).toEqual(listOf(200, 200));
  });
});

it('leaves release 0.6.0 a valid list, and reads what that has stored', async () => {
  await inFreshStorage((sql) => {
    const store = new ChangeStore(sql);
    store.write(listOf(0, 200));
    expect(JSON.parse(store.write(listOf(0, 210)))).toMatchObject(listOf(200, 210));
    expect(new ChangeStore(sql).read(JSON.stringify(listOf(200, 220)))).toEqual(listOf(200, 220));
  });
});
