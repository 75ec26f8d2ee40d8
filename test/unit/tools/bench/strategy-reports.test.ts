// The reports that users get from `roundel bench`: their intervals against queueing theory, the programs that they
// measure, and what their tables and plots show.
// @module-tag slow
// @module-tag release

import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it, onTestFinished } from 'vitest';
import { distributionAnswer } from '../../../../tools/bench/distribution/distribution-answer.ts';
import { distributionPlots } from '../../../../tools/bench/distribution/distribution-plots.ts';
import { distributionTable } from '../../../../tools/bench/distribution/distribution-table.ts';
import { PROGRAM_RECIPES } from '../../../../tools/bench/distribution/program-recipes.ts';
import { measurePrograms } from '../../../../tools/bench/distribution/real-programs.ts';
import {
  type DistributionReport,
  measureRows,
  trafficFor,
} from '../../../../tools/bench/distribution/run-distribution.ts';
import { CONTENDERS } from '../../../../tools/bench/queues/contenders.ts';
import { runLength } from '../../../../tools/bench/queues/run-length.ts';
import { type QueuesReport, REQUESTS_QUICK } from '../../../../tools/bench/queues/run-queues.ts';
import { simulateQueues } from '../../../../tools/bench/queues/simulate-queues.ts';
import { WORKLOADS } from '../../../../tools/bench/queues/workloads.ts';
import { describeEnvironment } from '../../../../tools/bench/report/environment.ts';
import type { DotPlot } from '../../../../tools/bench/report/plot.ts';
import { needs, programPath, wants } from '../../../support/programs/program-path.ts';

const OPTIONS = { quick: true, seed: 1, progress: () => {} };
const tooWide = (text: string) => text.split('\n').filter((line) => line.length > 100);

function named<T extends { readonly name: string }>(all: readonly T[], name: string): T {
  const found = all.find((one) => one.name === name);
  if (!found) throw new Error(`there is no ${name}`);
  return found;
}

describe('the confidence of the queues lab', () => {
  const run = (strategy: string, load: number, seed: number, backends = 100, workload = 'homogeneous') =>
    simulateQueues({
      workload: named(WORKLOADS, workload),
      contender: named(CONTENDERS, strategy),
      ...{ backends, dispatchers: 1, load, seed, refuseFrom: null },
      length: runLength(load, backends, REQUESTS_QUICK),
    });

  it.each([
    [0.3, 100, false],
    [0.6, 100, false],
    [0.7, 100, true],
    [0.9, 100, true],
    [0.99, 100, true],
    [0.5, 4, false],
    [0.85, 4, true],
    [0.5, 1000, true],
  ])('agrees with M/M/1 in quick runs at load %f with %i backends', (load, backends, isTooShort) => {
    const exact = Math.log(100) / (1 - load);
    const runs = Array.from({ length: 20 }, (_, seed) => run('random', load, seed + 1, backends));
    const right = runs.filter(({ p99, p99Within, lowerBounds }) =>
      lowerBounds ? lowerBounds.p99 <= exact : Math.abs(exact / p99 - 1) <= (p99Within ?? 0),
    );
    // With 95 % confidence, more than two of twenty are rarely wrong.
    expect(right.length).toBeGreaterThanOrEqual(18);
    expect(runs.filter(({ lowerBounds }) => (lowerBounds !== null) !== isTooShort).length).toBeLessThan(2);
  });

  it('depends on the queues that a strategy causes, not on the average load alone', () => {
    expect(run('join-shortest', 0.8, 1).lowerBounds).toBeNull();
    expect(run('join-shortest', 0.99, 1).lowerBounds).not.toBeNull();
    // The slow backends are at 95 %.
    expect(run('random', 0.34, 1, 100, 'slow-tenth').lowerBounds).not.toBeNull();
  });
});

describe('the report of the queues lab', () => {
  const root = fileURLToPath(new URL('../../../..', import.meta.url));
  function bench(program: string, args: string) {
    const folder = mkdtempSync(join(tmpdir(), 'roundel-report-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const all = [
      `tools/bench/${program}.ts`,
      'queues',
      ...args.split(' '),
      '--html',
      join(folder, 'out.html'),
    ];
    const { stdout, stderr, status } = spawnSync(process.execPath, all, { cwd: root, encoding: 'utf8' });
    expect(stdout, stderr).toContain('│');
    const report: QueuesReport = JSON.parse(readFileSync(join(folder, 'out.json'), 'utf8'));
    return { status, stderr, text: stdout, html: readFileSync(join(folder, 'out.html'), 'utf8'), report };
  }

  it('marks lower bounds in its cells and plots, and gives the other cells an interval', () => {
    const { text, html, report } = bench(
      'roundel-bench',
      '--quick --workload homogeneous --strategy random --load 0.5,0.9 --dispatchers 1',
    );
    const [calm, busy] = report.rows;
    const ms = (services = 0) => services * report.serviceMs;
    expect(text).toContain(` ${ms(calm?.p99).toFixed(0)} ± `);
    expect(text).toContain(` ≥ ${Math.floor(ms(busy?.lowerBounds?.p99))} │`);
    // One in the plot by isolates, which is for the higher load, and one in the plot by load, at both widths.
    expect(html.match(/class="s0 hollow"/g)).toHaveLength(4);
  });

  it('leads with the best strategy, which is neither an overloaded one nor the reference', () => {
    const { html } = bench(
      'roundel-bench',
      '--quick --workload homogeneous,slow-tenth --strategy random,least-requests,join-shortest --load 0.8 --dispatchers 1',
    );
    expect(html).toMatch(/<h1>[^<]*least-requests/);
    expect(html).toMatch(/<th scope="row">random .*? ms<\/td><td>overloaded<\/td><\/tr><\/tbody>/);
  });

  it('fits a terminal with all its columns, and shows goals only with --goals', () => {
    const args =
      '--requests 2000 --backends 10 --workload fails-fast,dies --dispatchers 1,2,3,4,5 --refuse-from 9';
    const plain = bench('roundel-bench', args);
    const withGoals = bench('main', `${args} --goals`);
    expect(tooWide(plain.text)).toEqual([]);
    const figure = plain.report.numbers[0]?.figure ?? '';
    const has = ({ text, html }: typeof plain) => [text.includes(figure), html.includes(figure)];
    expect([has(plain), has(withGoals)]).toEqual([
      [false, false],
      [true, true],
    ]);
  });

  it('exits with 1 for a missed goal, and only with --goals', () => {
    // Backends that refuse so late do not keep the p99 low.
    const late =
      '--workload homogeneous --strategy round-robin --load 0.8 --dispatchers 100 --refuse-from 50 --requests 5000';
    const [plain, missed] = [bench('main', late), bench('main', `${late} --goals`)];
    const met = bench('main', '--workload fails-fast --backends 10 --dispatchers 1 --requests 2000 --goals');
    expect([plain.status, missed.status, met.status]).toEqual([0, 1, 0]);
    expect(missed.stderr).toContain(missed.report.numbers.find((one) => one.met === false)?.figure);
    expect(met.report.numbers.map((one) => one.met)).toContain(true);
  });
});

describe('the installed load balancers', () => {
  const traffic = trafficFor(OPTIONS);

  for (const [name, program, options, points] of [
    ['nginx', 'nginx', needs('nginx'), 160],
    ['HAProxy', 'haproxy', needs('haproxy'), 16],
    ['Varnish', 'varnishd', wants('varnishd'), 67],
  ] as const) {
    it(`include ${name}, which hashes the keys and follows the weights`, options, async () => {
      const recipe = { ...named(PROGRAM_RECIPES, name), command: programPath(program) };
      const { rows, skipped } = await measurePrograms([6], traffic, () => {}, [recipe]);
      expect(skipped).toEqual([]);
      expect(rows.map(({ weights }) => weights)).toEqual(['equal', '1:2:4']);
      for (const { uniform, version } of rows) {
        expect(version).toMatch(/^\d+\.\d+/);
        // Round robin would be exact. The shares of a ring vary by the inverse square root of its points.
        expect(uniform.deviation).toBeGreaterThan(0.01);
        expect(uniform.deviation).toBeLessThan(2 / Math.sqrt(points));
      }
    });
  }

  it('are left out with a reason if they are missing', async () => {
    const missing = { ...named(PROGRAM_RECIPES, 'nginx'), command: 'no-such-program' };
    expect(await measurePrograms([3], traffic, () => {}, [missing])).toEqual({
      rows: [],
      skipped: [{ name: 'nginx', reason: expect.stringContaining('no-such-program') }],
    });
  });
});

describe('the report of the distribution lab', () => {
  const spread = { max: 1.234, min: 0.9, deviation: 0.1 };
  let measured: DistributionReport | undefined;
  const report = (): DistributionReport => {
    measured ??= {
      lab: 'distribution',
      environment: describeEnvironment(OPTIONS, ['hashring']),
      keys: { count: 1, length: 57, zipfExponent: 1.1 },
      rows: measureRows(OPTIONS, [3]),
      programs: {
        rows: [
          {
            program: 'nginx',
            version: '1.2.3',
            backends: 3,
            weights: 'equal',
            uniform: spread,
            zipf: spread,
          },
        ],
        skipped: [{ name: 'Varnish', reason: 'a planted reason' }],
      },
      numbers: [
        {
          figure: 'a goal',
          kind: 'speed',
          measured: 2,
          unit: '×',
          goal: { relation: '≥', value: 3 },
          met: false,
        },
      ],
    };
    return measured;
  };

  it('tells programs from models, gives models no timings, and fits a terminal', () => {
    const text = distributionTable(report());
    expect(text).toMatch(/nginx 1\.2\.3 +│ +1\.234 /);
    for (const name of ['nginx', 'HAProxy', 'Varnish', 'Envoy']) expect(text).toContain(`${name} (model)`);
    expect(text).toMatch(/maglev .* ns /);
    expect(text).not.toMatch(/model\) .* ns /);
    expect(text).toContain('a planted reason');
    expect(tooWide(text)).toEqual([]);
  });

  it('ranks only what hashes, with the installed programs', () => {
    const values = new Map(distributionAnswer(report()).rows.map(({ name, value }) => [name, value]));
    expect([values.get('nginx 1.2.3'), values.has('maglev'), values.has('random')]).toEqual([
      spread.max,
      true,
      false,
    ]);
  });

  it('has sampled shares in one plot, and exact ones in another', () => {
    const [sampled, exact] = distributionPlots(report()) as DotPlot[];
    const drawn = (plot: DotPlot | undefined, name: string) =>
      plot?.rows.find(({ label }) => label === name)?.values;
    for (const name of ['consistent-hash', 'rendezvous']) {
      const row = report().rows.find(({ contender }) => contender === name);
      expect(drawn(sampled, name)).toEqual([row?.uniform.max]);
      expect(drawn(exact, name)).toEqual(row?.arcs ? [row.arcs.max] : undefined);
    }
    expect(drawn(exact, 'consistent-hash')).toBeDefined();
    expect(drawn(sampled, 'nginx 1.2.3')).toEqual([spread.max]);
  });
});
