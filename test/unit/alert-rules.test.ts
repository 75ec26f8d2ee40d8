// The example rules, evaluated by Prometheus.
import { expect, it } from 'vitest';
import { needs } from '../support/programs/program-path.ts';
import { ruleTestErrors } from '../support/programs/promtool.ts';

/** One sample a minute. The counter is missing during the fault. */
const ONE_MORE = '0 0 0 stale 1x10';
const RULES = [
  ['Problem', 'problem{type="pool-down",subject="web",severity="error"}', '_ _ _ 1 1 stale'],
  ['AlertsDropped', 'alerts_dropped_total', ONE_MORE],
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
  expect(ruleTestErrors(tests)).toBe('');
});

it.each([
  ['ShardJobBlocked', 'shard_job_blocked', 1],
  ['ShardWithoutPrimary', 'shard_primary', 0],
])('%s fires after 20 minutes of %s at %i', needs('promtool'), (alert, metric, sample) => {
  const test = {
    interval: '1m',
    input_series: [{ series: `roundel_${metric}`, values: `${sample}x20` }],
    promql_expr_test: [
      {
        expr: `count(ALERTS{alertname="Roundel${alert}",alertstate="firing"})`,
        eval_time: '20m',
        exp_samples: [{ labels: '{}', value: 1 }],
      },
    ],
  };
  expect(ruleTestErrors([test])).toBe('');
});
