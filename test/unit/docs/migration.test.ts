// The rows of docs/migration.md are copies from docs/reference/migration.md, whose rows are tested with requests.
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

/** Each table line with its product. Link targets differ by folder, so they are left out. */
function rowsOf(page: string): string[] {
  return readFileSync(new URL(`../../../docs/${page}`, import.meta.url), 'utf8')
    .replace(/\]\([^)]*\)/g, ']')
    .split('\n## ')
    .filter((section) => !section.startsWith('Complete examples'))
    .flatMap((section) => {
      const [product, ...lines] = section.split('\n');
      return lines.filter((line) => line.startsWith('|')).map((line) => `${product} ${line}`);
    });
}

it('has only rows that the full tables have', () => {
  const common = rowsOf('migration.md');
  const all = rowsOf('reference/migration.md');
  expect(common.length).toBeGreaterThan(20);
  expect(common.filter((row) => !all.includes(row))).toEqual([]);
});
