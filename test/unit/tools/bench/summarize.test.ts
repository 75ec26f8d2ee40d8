// The arithmetic, the table and the CPU measurement of a comparison; a whole run needs the whole product.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { describe, expect, it } from 'vitest';
import { comparisonTable } from '../../../../tools/bench/comparison/comparison-report.ts';
import { childrenRunning, cpuMicros } from '../../../../tools/bench/harness/process-usage.ts';
import { type Round, summarize } from '../../../../tools/bench/harness/summarize.ts';
import { describeEnvironment } from '../../../../tools/bench/report/environment.ts';
import { row } from '../../../../tools/bench/report/number-row.ts';
import { onlyIf } from '../../../support/runner/only-if.ts';

const round = (perSecond: number, cpu: number | null): Round => ({
  perSecond,
  cpuMicros: cpu,
  loadCpuMicros: 50,
});

describe('the summary of a comparison', () => {
  it('computes ratios within each round, so that a slow moment of the machine affects both sides', () => {
    const base = [round(1_000, 100), round(100, 200), round(1_000, 100)];
    const own = [round(500, 200), round(50, 400), round(600, 150)];
    // The ratio of the medians would be 500/1000 too, but not the ratio of the means.
    expect(summarize('x', own, base)).toMatchObject({ perSecondRatio: 0.5, cpuRatio: 2, cpuMicros: 200 });
    expect(summarize('x', [round(50, 1), round(900, 1)], [round(100, 1), round(1_000, 1)])).toMatchObject({
      perSecondRatio: 0.5,
      perSecond: 50,
    });
  });

  it('has no CPU figures if the system does not report CPU time', () => {
    const summary = summarize('x', [round(1, null)], [round(1, null)]);
    expect(summary).toMatchObject({ cpuMicros: null, cpuRatio: null, perSecondRatio: 1 });
  });
});

describe('the CPU time of a process', onlyIf(process.platform === 'linux', 'needs Linux'), () => {
  it('does not include the time that it sleeps', async () => {
    const child = spawn(process.execPath, [
      '-e',
      'const end = Date.now() + 100; while (Date.now() < end); console.log("spun"); setInterval(() => {}, 1e6);',
    ]);
    await once(child.stdout, 'data');
    const pid = child.pid ?? 0;
    const spun = cpuMicros(pid) ?? 0;
    expect(childrenRunning(process.pid, '"spun"')).toEqual([pid]);
    child.kill('SIGKILL');
    await once(child, 'exit');
    // On a busy machine, 100 ms of time may be only 20 ms on the processor.
    expect(spun).toBeGreaterThan(20_000);
    expect(cpuMicros(pid)).toBeNull();
    expect(childrenRunning(process.pid, '"spun"')).toEqual([]);
  });
});

describe('the table of a comparison', () => {
  it('compares every contender with the bare Worker, and marks missed goals', () => {
    const summary = summarize('roundel', [round(600, 250)], [round(1_000, 100)]);
    const text = comparisonTable({
      lab: 'checkouts',
      environment: describeEnvironment({ seed: 1, quick: true }, []),
      load: { connections: 32, rounds: 1, roundMs: 1_000 },
      base: 'bare',
      workloads: [{ name: 'GET', summaries: [summary] }],
      numbers: [row('requests/s against the bare Worker', summary.perSecondRatio, 'ratio', '≥', 0.85)],
    });
    expect(text).toMatch(/roundel +│ +600 │ +0\.60 │ +250 µs │ +2\.50 │ +50 µs/);
    expect(text).toMatch(/requests\/s against the bare Worker │ 0\.6000 +│ ≥ 0\.8500 │ MISSED │/);
  });
});
