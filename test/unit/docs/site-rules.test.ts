// docs/site-rules.md: its order is the code's, and every row for users of other products is a configuration that works.
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { SITE_RULES } from '../../../core/config/routing/rule-order.ts';
import { parseConfig } from '../../../core/config/validate/parse-config.ts';
import { type ForeignRow, foreignRows } from '../../support/rows-of-other-products.ts';

const page = readFileSync(new URL('../../../docs/site-rules.md', import.meta.url), 'utf8');
const tableAfter = (heading: string): string[] =>
  (page.split(`\n${heading}\n`)[1]?.split(/\n##+ /)[0] ?? '')
    .split('\n')
    .filter((line) => /^\| `/.test(line));

it('has the rules in the order in which the edge applies them', () => {
  const rows = SITE_RULES.map(
    ({ rule, fields, refusal }) =>
      `| \`${rule}\` | ${fields.map((field) => `\`${field}\``).join(', ')} | ${refusal ?? ''} |`,
  );
  expect(tableAfter('## Order').map((row) => row.replace('| |', '|  |'))).toEqual(rows);
});

describe('coming from another product', () => {
  /** With the parts of a row in their places. */
  function configWith({ route, pool, backend }: NonNullable<ForeignRow['parts']>) {
    const [a, b] = ['a', 'b'].map((id) => ({ id, url: `http://${id}.example` }));
    const place = 'respond' in route ? {} : { pool: 'web' };
    return {
      pools: { web: { backends: [a, { ...b, ...backend }], ...pool }, other: { backends: [a] } },
      routes: [{ id: 'site', ...place, ...route }],
    };
  }
  const plain = parseConfig(configWith({ route: {}, pool: {}, backend: {} }));

  it.each(foreignRows.map((row) => [row.product, row.there, row] as const))('%s: %s', (_, __, row) => {
    if (row.parts === null) {
      expect(row.here).toMatch(/^no equivalent|\]\(/);
      return;
    }
    const parsed = parseConfig(configWith(row.parts));
    expect(parsed).toMatchObject({ ok: true });
    expect(parsed).not.toEqual(plain);
  });
});
