// The tables of the command line, also those that are printed while their rows arrive.
import { expect, it } from 'vitest';
import { listKeys } from '../../../local/admin/key-value/key-value.ts';
import { table } from '../../../local/admin/support/tables.ts';
import type { ApiClient } from '../../../worker/api/client.ts';

it('aligns columns by their width on a terminal, and shows what is unknown as a dash', () => {
  const rows = [
    ['日本語', 1],
    ['e\u0301', null],
    ['', ''],
  ];
  expect(table(['key', 'bytes'], rows)).toBe('key     bytes\n日本語  1\ne\u0301       –\n\n');
});

it('formats more rows than a call can have arguments', () => {
  const rows = Array.from({ length: 200_000 }, (_, n) => [n]);
  expect(table(['n'], rows).split('\n')).toHaveLength(200_002);
});

it('prints each page of keys before it asks for the next, and widens a column when it must', async () => {
  const steps: string[] = [];
  const pages = [
    { keys: [{ key: 'a', bytes: 1 }], cursor: 'a' },
    { keys: [{ key: 'longer', bytes: 2 }], cursor: 'longer' },
    { keys: [{ key: 'z', bytes: 3 }], cursor: null },
  ];
  const keys = async (_: string, { cursor }: { cursor: string | null }) => {
    steps.push(`after ${cursor}`);
    return pages.shift();
  };
  const output = { json: false, write: (text: string) => void steps.push(text) };
  await listKeys({ api: { keys } as unknown as ApiClient, output: output as never }, 'shop', '');
  expect(steps).toEqual([
    'after null',
    'key  bytes\na    1\n',
    'after a',
    'longer  2\n',
    'after longer',
    'z       3\n',
  ]);
});
