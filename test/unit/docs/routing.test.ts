// docs/routing.md: its order is the code's.
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { SITE_RULES } from '../../../core/config/routing/rule-order.ts';

const page = readFileSync(new URL('../../../docs/routing.md', import.meta.url), 'utf8');
const tableAfter = (heading: string): string[] =>
  (page.split(`\n${heading}\n`)[1]?.split(/\n##+ /)[0] ?? '')
    .split('\n')
    .filter((line) => /^\| `/.test(line));

it('has the rules in the order in which the edge applies them', () => {
  const rows = SITE_RULES.map(
    ({ rule, fields, refusal }) =>
      `| \`${rule}\` | ${fields.map((field) => `\`${field}\``).join(', ')} | ${refusal ?? ''} |`,
  );
  expect(tableAfter('## Rule order').map((row) => row.replace('| |', '|  |'))).toEqual(rows);
});
