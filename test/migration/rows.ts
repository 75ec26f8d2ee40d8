// The rows of docs/reference/migration.md, and the configuration that each stands for.
import { readFileSync } from 'node:fs';

export interface Row {
  readonly product: string;
  /** The left column, as written. */
  readonly there: string;
  /** The middle column, as written. */
  readonly here: string;
}

const page = readFileSync(new URL('../../docs/reference/migration.md', import.meta.url), 'utf8');

export const ROWS: readonly Row[] = page.split('\n## ').flatMap((section) => {
  const [product = '', ...lines] = section.split('\n');
  // The first two lines of a table are its head.
  return lines
    .filter((line) => line.startsWith('|'))
    .slice(2)
    .map((line) => {
      const [, there = '', here = ''] = line.split('|').map((cell) => cell.trim());
      return { product, there, here };
    });
});

export interface RowParts {
  readonly defaults: object | undefined;
  /** In order. The last takes every request. */
  readonly routes: readonly object[];
  readonly pool: object;
  /** For the backend "b". */
  readonly backend: object;
}

export function partsOf({ here }: Row): RowParts {
  const spans = [...here.matchAll(/(?:(\w+) )?`(.*?)`/g)];
  const withoutSection = spans.find(([, section = '']) => !/^(defaults|route|pool|backend)$/.test(section));
  if (withoutSection) throw new Error(`Cannot determine where ${withoutSection[0]} belongs`);
  const all = (wanted: string): object[] =>
    spans.flatMap(([, section, json = '']) => (section === wanted ? [JSON.parse(json)] : []));
  const routes = all('route');
  return {
    defaults: all('defaults')[0],
    routes: routes.some((route) => !('match' in route)) ? routes : [...routes, {}],
    pool: all('pool')[0] ?? {},
    backend: all('backend')[0] ?? {},
  };
}
