// The arithmetic and the table of the startup lab; bundle.test.ts checks what it counts, and a whole run takes a
// minute.
import { describe, expect, it } from 'vitest';
import type { MeasuredStart } from '../../../../tools/bench/harness/start/measure-start.ts';
import { describeEnvironment } from '../../../../tools/bench/report/environment.ts';
import { figuresOf, numbersOf, type Round } from '../../../../tools/bench/startup/run-startup.ts';
import { startupTable } from '../../../../tools/bench/startup/startup-report.ts';

const start = (startMs: number, requestMs: readonly number[] = []): MeasuredStart => ({
  startMs,
  memoryBytes: startMs * 1_000_000,
  requestMs,
});

/** The second round fell on a slow moment of the machine. */
const ROUNDS: readonly Round[] = [
  { empty: start(100), fixedWork: start(300), product: start(350, [10, 20, 30]) },
  { empty: start(900), fixedWork: start(1_300), product: start(1_160, [11, 21, 31]) },
  { empty: start(110), fixedWork: start(320), product: start(350, [12, 22, 32]) },
];

describe('the figures of several starts', () => {
  it('exclude the time that workerd itself needed in the same round', () => {
    const [product, ...others] = figuresOf(ROUNDS);
    expect(product).toEqual({ name: 'start of the product', ms: { least: 240, median: 250, most: 260 } });
    expect(others.map(({ ms }) => ms.median)).toEqual([11, 21, 31, 210, 110]);
  });

  it('miss the goal if the start takes more than 200 ms', () => {
    const [time] = numbersOf(ROUNDS);
    expect(time).toMatchObject({ measured: 250, goal: { relation: '≤', value: 200 }, met: false });
  });
});

describe('startupTable', () => {
  const report = {
    lab: 'startup',
    environment: describeEnvironment({ seed: 1, quick: true }, []),
    callsBySource: [
      ['', 7],
      ['core/a.ts', 3],
    ],
  } as const;

  it('shows the median and the range of each figure, and marks missed goals', () => {
    const text = startupTable({
      ...report,
      rounds: 3,
      figures: figuresOf(ROUNDS),
      numbers: numbersOf(ROUNDS),
    });
    expect(text).toMatch(/start of the product +│ +250 ms │ +240 ms │ +260 ms/);
    expect(text).toMatch(/core\/a\.ts +│ +3 /);
    expect(text).toMatch(/250 ms +│ ≤ 200 ms │ MISSED/);
  });

  it('reports that nothing was timed if the system reports no CPU time', () => {
    const text = startupTable({ ...report, rounds: 0, figures: figuresOf([]), numbers: numbersOf([]) });
    expect(text).toContain('nothing is timed');
  });
});
