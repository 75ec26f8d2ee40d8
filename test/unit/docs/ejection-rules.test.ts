// The reference's table of ejection rules is that of the code.
import { expect, it } from 'vitest';
import { outlierSchema } from '../../../core/config/schema/outlier-schema.ts';
import { CAUSE_OF_RULE } from '../../../core/load-balancing/backend/ejection-rules.ts';
import { guideTo } from '../../clients/applications/manual.ts';

const [table = ''] = guideTo('Ejection', 'reference/load-balancing.md').split('\n### ');
const rows = table
  .split('\n')
  .filter((line) => line.startsWith('| `'))
  .map((line) => {
    const [, rule = '', condition = '', setting = '', cause = ''] = line
      .split('|')
      .map((cell) => cell.trim());
    return { rule: rule.replaceAll('`', ''), condition, setting, cause: cause.replaceAll('`', '') };
  });
const defaults = outlierSchema.parse({});

it('has a row for each rule, with its cause', () => {
  expect(rows.map(({ rule, cause }) => [rule, cause])).toEqual(Object.entries(CAUSE_OF_RULE));
});

it.each(rows)('gives $rule a setting that exists', ({ setting }) => {
  const fields = [...setting.matchAll(/`(\w+)[`:]/g)].map(([, field]) => field);
  expect(fields).not.toEqual([]);
  expect(Object.keys(outlierSchema.shape)).toEqual(expect.arrayContaining(fields));
});

it.each([
  ['consecutive-local-errors', [defaults.consecutiveLocalErrors]],
  ['consecutive-gateway-errors', [defaults.consecutiveGatewayErrors]],
  ['failure-ratio', [100 * defaults.failureRatio, defaults.minRequests, defaults.intervalMs / 1_000]],
])('states the default thresholds of %s', (name, numbers) => {
  const stated = rows.find(({ rule }) => rule === name)?.condition.match(/\d+(\.\d+)?/g);
  expect(stated?.map(Number)).toEqual(expect.arrayContaining(numbers));
});
