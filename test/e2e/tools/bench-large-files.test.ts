// The seeded reads of the large-files lab: the product passes them, and their client notices what it must.
// @module-tag slow
import { expect, it, type TestContext } from 'vitest';
import { startRoundel } from '../../../tools/bench/large-files/contenders.ts';
import { FileOrigin, MIB } from '../../../tools/bench/large-files/file-origin.ts';
import { readFile } from '../../../tools/bench/large-files/read-file.ts';
import { seededReads } from '../../../tools/bench/large-files/seeded-reads.ts';
import { FOR_RELEASE } from '../../support/runner/tiers.ts';

async function started({ onTestFinished }: TestContext) {
  const origin = new FileOrigin(1);
  onTestFinished(() => origin.stop());
  return { origin, url: await origin.start() };
}

it('gets no wrong or purged bytes across changes, purges and a kill -9', async (context) => {
  const { origin, url } = await started(context);
  const cache = await startRoundel(url);
  context.onTestFinished(cache.stop);
  const counts = await seededReads(cache, origin, 100, 1);
  expect(counts).toMatchObject({ wrong: 0, purged: 0, changes: 4, purges: 5, kills: 1 });
  expect(counts.complete).toBeGreaterThan(50);
});

it('notices a cache whose purges do nothing', FOR_RELEASE, async (context) => {
  const { origin, url } = await started(context);
  const cache = await startRoundel(url);
  context.onTestFinished(cache.stop);
  const { wrong, purged } = await seededReads(
    { ...cache, purge: async () => {}, crash: async () => {} },
    origin,
    100,
    1,
  );
  expect(wrong + purged).toBeGreaterThan(0);
});

it('tells the bytes of one version from those of another, and of another slice', {
  ...FOR_RELEASE,
}, async (context) => {
  const { origin, url } = await started(context);
  const [old, current] = [origin.publish('/f', 9 * MIB), origin.publish('/f', 9 * MIB)];
  const readAs = async (version: typeof old) =>
    (await readFile(url, origin, { path: '/f', versionOf: () => version })).outcome;
  expect([await readAs(current), await readAs(old)]).toEqual(['complete', 'wrong']);
  const bytes = Buffer.from(await (await fetch(`${url}/f`)).arrayBuffer()).subarray(0, 100);
  expect([0, 4 * MIB].map((offset) => origin.matches(current, offset, bytes))).toEqual([true, false]);
});
