// When a process refuses connections for its backlog: in a surge, and neither before nor after it.
import { expect, it } from 'vitest';
import { Backlog } from '../../../../core/support/overload/backlog.ts';

interface Second {
  readonly connections: number;
  readonly delayMs: number;
  readonly refused?: number;
  readonly isPaused?: boolean;
}

/** Returns an "x" for each second at whose end the process refuses connections, and a "." for the others. */
function play(...phases: readonly (readonly Second[])[]): string {
  const backlog = new Backlog();
  let [refused, descriptors] = [0, 0];
  return phases
    .flat()
    .map(({ connections, delayMs, isPaused, ...second }, i) => {
      const nowMs = 1_000 * (i + 1);
      if (backlog.beginPing(nowMs - delayMs, connections)) backlog.endPing(nowMs);
      refused += second.refused ?? 0;
      if (!isPaused) descriptors++;
      backlog.record({ nowMs, connections, descriptors, refused });
      // While a process is full, censuses come far more often.
      backlog.record({ nowMs: nowMs + 50, connections, descriptors, refused });
      return backlog.isTooLong(nowMs, connections) ? 'x' : '.';
    })
    .join('');
}

const steady = (seconds: number, connections: number, more: Partial<Second> = {}): Second[] =>
  Array.from({ length: seconds }, () => ({ connections, delayMs: 800, ...more }));
const growing = (seconds: number, from: number, by: number, more: Partial<Second> = {}): Second[] =>
  steady(seconds, from, more).map((one, i) => ({ ...one, connections: from + by * (i + 1) }));
const CALM = steady(1, 300, { delayMs: 400 });
const SURGE = [...CALM, ...growing(5, 300, 1_000)];

it.each<[string, Second[][], string]>([
  ['a surge', [SURGE], '.....x'],
  ['a surge that fills the process', [CALM, steady(5, 3_000, { refused: 2_000 })], '.....x'],
  [
    'a surge whose delay varies',
    [CALM, growing(1, 300, 500), growing(4, 800, 500, { delayMs: 100 })],
    '.....x',
  ],
  ['a steady crowd', [CALM, steady(7, 5_000)], '........'],
  [
    'a burst of four seconds, twice',
    [CALM, growing(4, 300, 500), steady(1, 2_300), growing(4, 2_300, 500)],
    '..........',
  ],
  ['a pause', [CALM, growing(7, 300, 1_000, { isPaused: true })], '........'],
  ['a crowd that grows, and is served in time', [CALM, growing(7, 300, 1_000, { delayMs: 499 })], '........'],
  ['a crowd that grows by few', [CALM, growing(7, 300, 63)], '........'],
  ['a large crowd that grows by a small share', [growing(7, 10_000, 400)], '.......'],
  [
    'a brief shortage beside a steady crowd',
    [steady(2, 1_000), steady(2, 4_000, { refused: 500 }), steady(4, 1_000, { refused: 6 })],
    '........',
  ],
])('%s', (_, phases, expected) => {
  expect(play(...phases)).toBe(expected);
});

it('goes on while connections are refused in numbers, unless the process has caught up', () => {
  const refusing = (delayMs: number) => steady(4, 1_000, { refused: 1_000, delayMs });
  expect(play(SURGE, refusing(99), refusing(100))).toBe('.....x....xxxx');
});

it('ends although the crowd has stayed, and needs as long to begin again', () => {
  expect(play(SURGE, steady(5, 5_300, { refused: 10 }), growing(5, 5_300, 1_000))).toBe('.....xxx.......x');
});

it('ends although many were refused in it', () => {
  expect(play(SURGE, steady(1, 5_300, { refused: 9_000 }), steady(4, 5_300))).toBe('.....xxxx..');
});

it('leaves room for the crowd that was there before, and a few more', () => {
  const after = (connections: number) =>
    play(steady(1, 1_000), growing(5, 1_000, 1_000), steady(2, connections, { refused: 200 }));
  expect([after(1_064), after(1_065)]).toEqual(['.....x..', '.....xxx']);
});

it('forgets a crowd of long ago', () => {
  const backlog = new Backlog();
  backlog.record({ nowMs: 0, connections: 50_000, descriptors: 0, refused: 0 });
  backlog.beginPing(60_000, 1);
  for (let i = 1; i <= 6; i++)
    backlog.record({ nowMs: 60_000 + 1_000 * i, connections: 1_000 * i, descriptors: i, refused: 1_000 * i });
  expect(backlog.isTooLong(66_000, 6_000)).toBe(true);
});

it('has one ping under way at most, pauses between them, and sends none while a calm process stays as it is', () => {
  const backlog = new Backlog();
  expect([backlog.beginPing(0, 1), backlog.beginPing(600, 2)]).toEqual([true, false]);
  backlog.endPing(99);
  expect([backlog.beginPing(499, 2), backlog.beginPing(500, 1), backlog.beginPing(500, 2)]).toEqual([
    false,
    false,
    true,
  ]);
  backlog.endPing(600);
  expect(backlog.beginPing(1_000, 2)).toBe(true);
});
