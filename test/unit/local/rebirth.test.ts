// `roundel shards rebirth --keep` warns of what it could not keep.
import { expect, it } from 'vitest';
import { resetShard } from '../../../local/admin/rebirth.ts';
import type { Cli } from '../../../local/admin/support/output.ts';

it.each([
  [{ keptUntil: 1, unreached: [] }, /^$/],
  [{ keptUntil: 1, unreached: ['replica-2'] }, /not kept: replica-2/],
  [{ unreached: [] }, /kept nothing/],
])('after the response %j', async (reset, expected) => {
  const warnings: string[] = [];
  const output = { write() {}, warn: (_: string, text: string) => warnings.push(text) };
  await resetShard({ api: { resetShard: async () => reset }, output } as unknown as Cli, '0', { keep: true });
  expect(warnings.join()).toMatch(expected);
});
