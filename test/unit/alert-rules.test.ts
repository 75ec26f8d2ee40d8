// The example rules for the edge's own faults, evaluated by Prometheus.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { repository } from '../../local/support/repository.ts';
import { needs, programPath } from '../support/program-path.ts';

/** One sample a minute. The counter is missing during the fault. */
const ONE_MORE = '0 0 0 stale 1x10';
const RULES = [
  ['CacheBypassed', 'cache_bypassed_total', ONE_MORE],
  ['LoadShed', 'load_shed_total', ONE_MORE],
  ['ProcessCrashed', 'process_crashes_total', ONE_MORE],
  ['ProcessHung', 'process_hangs_total', ONE_MORE],
  ['ReloadFailed', 'reload_failures_total', ONE_MORE],
  ['DiskFull', 'disk_full', '0 0 0 1 1 0x10'],
  ['BackupFailing', 'backup_failing', '0 0 0 1 1 0x10'],
  ['BackupOverdue', 'backup_overdue', '0 0 0 1 1 0x10'],
  ['CountersMissing', 'telemetry_up', '1 1 1 0 0 1x10'],
];

it('each rule fires and clears', needs('promtool'), () => {
  const tests = RULES.map(([alert, metric, values]) => ({
    interval: '1m',
    input_series: [{ series: `roundel_${metric}`, values }],
    promql_expr_test: Object.entries({ '2m': 0, '4m': 1, '10m': 0 }).map(([time, value]) => ({
      expr: `count(ALERTS{alertname="Roundel${alert}",alertstate="firing"}) or vector(0)`,
      eval_time: time,
      exp_samples: [{ labels: '{}', value }],
    })),
  }));
  const folder = mkdtempSync(join(tmpdir(), 'roundel-rules-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'test.json');
  writeFileSync(
    file,
    JSON.stringify({ rule_files: [join(repository, 'docs/examples/monitoring/alerts.yml')], tests }),
  );
  const { status, stdout, stderr } = spawnSync(programPath('promtool'), ['test', 'rules', file], {
    encoding: 'utf8',
  });
  expect(status, stdout + stderr).toBe(0);
});
