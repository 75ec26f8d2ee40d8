// When the purge after a write is not logged, and when no copy of its URL can exist. The simulator adds failovers and edges.
import { expect, it } from 'vitest';
import type { Command } from '../../../../../core/replication/state/commands.ts';
import { BOUND_MS, TOMBSTONE_TTL_MS } from '../../../../../core/replication/state/limits.ts';
import { PLANNED_PURGE_PREFIX } from '../../../../../core/replication/state/purge-scope.ts';
import { strictAfterMs } from '../../../../../core/replication/state/strict-purge.ts';
import { fill, Solo } from '../../../../support/replication/solo.ts';

const [KEY, OTHER] = ['hhttps://shop.test/graphql', 'hhttps://shop.test/cart'];
const purge = (key = KEY, soft = false): Command => ({ type: 'purge', selector: { type: 'url', key }, soft });
const store = (solo: Solo, key = KEY) => solo.command(fill(key, 'page', solo.takeToken(key)));

function isLogged(solo: Solo, command = purge(), reqId?: string): boolean {
  const before = solo.state.log.last.op;
  expect(solo.command(command, reqId)).toEqual({ type: 'purged' });
  return solo.state.log.last.op > before;
}

/** Logs something until the log refuses every token that has been issued so far. */
function outliveTokens(solo: Solo): void {
  for (let i = 0; i < 3; i++) {
    store(solo, OTHER);
    solo.now += TOMBSTONE_TTL_MS + 1;
  }
  store(solo, OTHER);
}

it.each([
  [true, ['touch']],
  [false, []],
])('if the instance may be replaced (%s), a repeated purge writes %j', (mayBeReplaced, writes) => {
  const solo = new Solo({ limits: { mayBeReplaced } });
  expect([isLogged(solo), isLogged(solo)]).toEqual([true, false]);
  expect(solo.written()).toEqual(writes);
});

it.each<[string, (solo: Solo) => unknown]>([
  ['a lease', (solo) => solo.takeLease(KEY)],
  ['a token', (solo) => solo.takeToken(KEY)],
  ['a restart', (solo) => solo.boot()],
  ['a fill whose token has expired since', (solo) => [store(solo), outliveTokens(solo)]],
])('after %s, only the next purge is logged', (_, change) => {
  const solo = new Solo();
  outliveTokens(solo);
  expect(isLogged(solo)).toBe(false);
  change(solo);
  expect([isLogged(solo), isLogged(solo)]).toEqual([true, false]);
});

it("logs the first purge of each URL only until an earlier instance's tokens are refused", () => {
  const solo = new Solo();
  const early = solo.takeToken(`${KEY}/2`);
  solo.boot();
  expect(isLogged(solo, purge(`${KEY}/1`))).toBe(true);
  outliveTokens(solo);
  expect(isLogged(solo, purge(`${KEY}/2`))).toBe(false);
  expect(solo.command(fill(`${KEY}/2`, 'old', early)).type).toBe('fill-refused');
});

it('refuses the fetch that began between two purges, and the one that began before both', () => {
  const solo = new Solo();
  const tokens = [0, 1].map(() => [solo.takeToken(KEY), isLogged(solo), isLogged(solo)] as const);
  for (const [token] of tokens) expect(solo.command(fill(KEY, 'old', token)).type).toBe('fill-refused');
  expect(store(solo).type).toBe('filled');
});

it('remembers a running fetch when an older response of its URL is evicted', () => {
  const solo = new Solo();
  store(solo);
  outliveTokens(solo);
  const [row] = solo.read(KEY).rows;
  const token = solo.takeToken(KEY);
  if (row) solo.command({ type: 'evict', address: row, viewstamp: row.viewstamp });
  expect([solo.metas(KEY), isLogged(solo)]).toEqual([[], true]);
  expect(solo.command(fill(KEY, 'old', token)).type).toBe('fill-refused');
});

it("always logs soft purges and the operator's", () => {
  const solo = new Solo();
  outliveTokens(solo);
  const planned = `${PLANNED_PURGE_PREFIX}1`;
  const logged = [isLogged(solo), isLogged(solo, purge(KEY, true)), isLogged(solo, purge(), planned)];
  expect(logged).toEqual([false, true, true]);
});

it.each<[string, (solo: Solo) => unknown]>([
  ['a restart', (solo) => solo.boot()],
  ['a token', (solo) => solo.takeToken(KEY)],
  ['the removal of a response', (solo) => [store(solo), outliveTokens(solo)]],
])('reports that no copy exists once the staleness bound has passed since %s', (_, use) => {
  const solo = new Solo();
  const isCopylessAfter = (ms: number) => {
    solo.now += ms;
    const reply = solo.request({ type: 'command', reqId: `at ${solo.now}`, command: purge() });
    return reply?.type === 'result' && reply.use?.isCopyless;
  };
  expect(isCopylessAfter(2 * BOUND_MS)).toBe(true);
  solo.now += 1;
  use(solo);
  expect([0, strictAfterMs(BOUND_MS), 1].map(isCopylessAfter)).toEqual([false, false, true]);
});

it.each<[string, (solo: Solo) => unknown]>([
  ['a restart', (solo) => solo.boot()],
  ['a token', (solo) => solo.takeToken(KEY)],
  ['a stored response', store],
])('names the same last use in each reply, until %s', (_, use) => {
  const solo = new Solo();
  const lastUse = (reqId: string) => {
    const reply = solo.request({ type: 'command', reqId, command: purge() });
    return reply?.type === 'result' && reply.use?.lastUse;
  };
  const before = ['a', 'b'].map(lastUse);
  use(solo);
  const after = ['c', 'd'].map(lastUse);
  expect([before, after, [...before, ...after]].map((uses) => new Set(uses).size)).toEqual([1, 1, 2]);
});
