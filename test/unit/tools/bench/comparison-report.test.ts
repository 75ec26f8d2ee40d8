// The report of a comparison with several workloads; a whole run needs the whole product.

import { expect, it } from 'vitest';
import { comparisonPlots, comparisonTable } from '../../../../tools/bench/comparison/comparison-report.ts';
import type { ComparisonReport } from '../../../../tools/bench/comparison/run-preset.ts';
import type { Summary } from '../../../../tools/bench/harness/summarize.ts';

const summary = (name: string, perSecondRatio: number, cpuRatio: number | null): Summary => ({
  name,
  perSecond: 1_000 * perSecondRatio,
  perSecondRatio,
  cpuMicros: cpuRatio === null ? null : 500 * cpuRatio,
  cpuRatio,
  loadCpuMicros: 50,
});

const report: ComparisonReport = {
  base: 'one process',
  lab: 'checkouts',
  environment: {
    commit: 'abc',
    versions: {},
    cores: 2,
    cpu: 'any',
    loadBefore: 0,
    at: '2026-01-01T00:00:00Z',
    seed: 1,
    quick: false,
    command: 'bench checkouts',
  },
  load: { connections: 32, rounds: 16, roundMs: 1_000 },
  workloads: [
    { name: 'proxied', summaries: [summary('one process', 1, 1), summary('2 processes', 1.7, 0.9)] },
    { name: 'key-value read', summaries: [summary('one process', 1, 1), summary('2 processes', 0.8, null)] },
  ],
  numbers: [],
};

it('shows each workload beside one process, in the table and in the plot', () => {
  const lines = comparisonTable(report).split('\n');
  const cellsOf = (line = '') => line.split('│').flatMap((cell) => cell.trim() || []);
  const several = lines.filter((line) => line.includes('2 processes')).map(cellsOf);
  expect(several).toEqual([
    ['2 processes', '1700', '1.70', '450 µs', '0.90', '50 µs'],
    ['2 processes', '800', '0.80', '–', '–', '50 µs'],
  ]);
  expect(comparisonPlots(report).filter(Boolean)).toMatchObject([
    { title: 'proxied', rows: [{ label: '2 processes', values: [1.7, 0.9] }] },
    { title: 'key-value read', rows: [{ label: '2 processes', values: [0.8, null] }] },
  ]);
});
