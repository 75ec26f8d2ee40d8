// What a replica does near the size that its disk allows.

import { expect, it } from 'vitest';
import { diskSpaceOf, replicaBytesMax, spareBytes } from '../../../../core/disk/reserve.ts';
import type { Command } from '../../../../core/replication/state/commands.ts';
import { kvEntryKey } from '../../../../core/sharding/entry-key.ts';
import { fill, put, Solo, text } from '../../../support/solo.ts';
import { add } from '../../../support/solo-shards.ts';

const LIMITS = { diskBytesMax: 1_000_000, isDiskShort: true };
const REFUSED = { type: 'not-ready', reason: 'disk-full' };
const key = (i: number) => kvEntryKey('app', `${i}`);
const set = (i: number, bytes = 10_000) => put(key(i), '', { value: text('', bytes) });
const send = (solo: Solo, command: Command, reqId = `sent-${solo.lastId}`) =>
  solo.request({ type: 'command', reqId, command });

function storePage(solo: Solo, url: string, more = {}) {
  const result = solo.command(
    fill(url, 'page', solo.takeLease(url), { value: text('page', 10_000), ...more }),
  );
  solo.run({ type: 'timer', name: 'batch' });
  return result.type;
}

it('refuses only what adds data, and still knows what it has executed', () => {
  const solo = new Solo();
  for (const i of [0, 1]) solo.command(set(i), `first-${i}`);
  storePage(solo, 'h/page');
  solo.state.limits = { ...solo.state.limits, ...LIMITS, diskBytesMax: 1 };
  for (const command of [
    set(2),
    set(0),
    add('counter'),
    { type: 'atomic', writes: [set(0, 1), set(2, 1)] } as Command,
  ])
    expect(send(solo, command)).toEqual(REFUSED);
  expect(solo.request({ type: 'stage', hash: 'a', bytes: new Uint8Array(9) })).toEqual(REFUSED);
  expect(send(solo, set(0), 'first-0')).toMatchObject({ isRepeat: true, result: { type: 'stored' } });
  solo.run({ type: 'timer', name: 'batch' });
  expect(solo.metas('h/page')).toEqual([]);
  expect(solo.command(set(0, 9_000)).type).toBe('stored');
  expect(solo.command({ type: 'delete', key: key(1), condition: null }).type).toBe('deleted');
  // A refused fill ends its lease, or the second could not take one.
  expect([storePage(solo, 'h/new'), storePage(solo, 'h/new')]).toEqual(['fill-refused', 'fill-refused']);
});

it('keeps storing new pages within its share, and gives their space to keys in the same shard', () => {
  const solo = new Solo({ limits: LIMITS });
  for (let i = 0; i < 300; i++) expect(storePage(solo, `h/${i}`)).toBe('filled');
  expect(solo.store.usedBytes()).toBeLessThan(760_000);
  expect(solo.state.head.httpBytes).toBeGreaterThan(550_000);
  for (let i = 0; i < 80; i++) {
    solo.command(set(i));
    solo.run({ type: 'timer', name: 'batch' });
  }
  expect(solo.state.head.httpBytes).toBe(0);
});

it('limits no default cache on a large disk, and keeps a small one out of the reserve', () => {
  const replica = { isCache: true, fileBytes: 0, walBytes: 0, sharers: 3 };
  const limitOn = (free: number, total: number, more = {}) =>
    replicaBytesMax(spareBytes(diskSpaceOf(free, total)), { ...replica, ...more });
  expect(limitOn(20e9, 1e12)).toBeGreaterThan(6e9);
  expect([
    limitOn(55e6, 120e6),
    limitOn(55e6, 120e6, { isCache: false }),
    limitOn(0, 120e6, { fileBytes: 7 }),
  ]).toEqual([0, 5e6, 7]);
});
