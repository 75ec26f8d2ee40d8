// When the purge of a URL is not logged, because an earlier one still stands. The simulator adds failovers and copies.
import { expect, it } from 'vitest';
import type { Command } from '../../../../../core/replication/state/commands.ts';
import { PLANNED_PURGE_PREFIX } from '../../../../../core/replication/state/purge-scope.ts';
import { fill, Solo } from '../../../../support/replication/solo.ts';

const [KEY, OTHER] = ['hhttps://shop.test/graphql', 'hhttps://shop.test/cart'];
const purge = (key = KEY, soft = false): Command => ({ type: 'purge', selector: { type: 'url', key }, soft });

function isLogged(solo: Solo, command = purge(), reqId?: string): boolean {
  const before = solo.state.log.last.op;
  expect(solo.command(command, reqId)).toEqual({ type: 'purged' });
  return solo.state.log.last.op > before;
}

it.each([
  [true, ['touch']],
  [false, []],
])(
  'a repeated purge has the position of the first; if the instance may be replaced (%s), it writes %j',
  (mayBeReplaced, writes) => {
    const solo = new Solo({ limits: { mayBeReplaced } });
    const send = (reqId: string) => solo.request({ type: 'command', reqId, command: purge() });
    const first = send('a');
    expect(isLogged(solo, purge(OTHER))).toBe(true);
    expect(send('b')).toMatchObject({
      result: { type: 'purged' },
      bookmark: first?.type === 'result' && first.bookmark,
    });
    expect(solo.written()).toEqual(writes);
  },
);

it.each<[string, (solo: Solo) => unknown]>([
  ['a lease', (solo) => solo.takeLease(KEY)],
  ['a token', (solo) => solo.takeToken(KEY)],
  ['a restart', (solo) => solo.boot()],
  ['too many other URLs', (solo) => Array.from({ length: 512 }, (_, i) => solo.command(purge(OTHER + i)))],
])('after %s, the next purge is logged, and then stands', (_, change) => {
  const solo = new Solo();
  solo.takeLease(OTHER);
  expect([isLogged(solo), isLogged(solo)]).toEqual([true, false]);
  change(solo);
  expect([isLogged(solo), isLogged(solo)]).toEqual([true, false]);
});

it('refuses the fetch that began between two purges, and the one that began before both', () => {
  const solo = new Solo();
  const tokens = [0, 1].map(() => [solo.takeToken(KEY), isLogged(solo), isLogged(solo)] as const);
  for (const [token] of tokens) expect(solo.command(fill(KEY, 'old', token)).type).toBe('fill-refused');
  expect(solo.command(fill(KEY, 'new', solo.takeToken(KEY))).type).toBe('filled');
});

it("always logs soft purges and the operator's, and neither stands for another", () => {
  const solo = new Solo();
  const others = (n: number) => [
    isLogged(solo, purge(KEY, true)),
    isLogged(solo, purge(), `${PLANNED_PURGE_PREFIX}${n}`),
  ];
  expect([...others(1), isLogged(solo), ...others(2)]).toEqual([true, true, true, true, true]);
});
