// The harm test imitates workerd in Node. A gap in that imitation could switch off a part of the product, and its harm too.
// @module-tag slow
// @module-tag release
import { expect, it } from 'vitest';
import { generateSite } from './generate/generate-site.ts';
import { openNodePlayer, openWorkerdPlayer, type Player } from './run.ts';

/** It has probes and a cache, and is so calm that the order of simultaneous events hardly matters. */
const SITE = generateSite(110);

async function outlineIn(player: Player) {
  const { answers, events } = await player.play(SITE).finally(player.close);
  return {
    statuses: answers.map((answer) => answer?.status),
    hits: answers.filter((answer) => answer?.cacheStatus?.includes('; hit')).length,
    events: events.map(({ type }) => type).sort(),
  };
}

it('shows the same in Node as in workerd', async () => {
  const real = await outlineIn(await openWorkerdPlayer());
  expect(real.events).toContain('backend-healthy');
  expect(real.hits).toBeGreaterThan(10);
  expect(await outlineIn(await openNodePlayer())).toEqual({ ...real, hits: expect.closeTo(real.hits, -1) });
});

it('repeats a run exactly, whatever was played before', async ({ onTestFinished }) => {
  const player = await openNodePlayer();
  onTestFinished(player.close);
  const first = await player.play(SITE);
  await player.play(generateSite(2));
  expect(await player.play(SITE)).toEqual(first);
});
