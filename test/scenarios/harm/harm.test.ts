// Roundel serves no healthy site worse than a plain proxy would.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { forReleaseUnless } from '../../support/runner/tiers.ts';
import { generateSite, generateSiteWithCrowd } from './generate/generate-site.ts';
import { judge } from './judge/assessment.ts';
import { openNodePlayer, type Player } from './run.ts';

/** Small sites with a page that is published, relayed statuses, long polls and one-time links, and a pause despite `fall`. */
const QUICK_SEEDS = [37, 38, 49, 52];
/**
 * These have a slow search, busy servers with one worker, a broken folder behind a single endpoint beside a standby, and
 * a sticky backend whose last place is held by a POST.
 */
const RARE_SEEDS = [75, 105, 260, 967];
/** These have a standby, sticky sessions in one and in two processes, and a fallback pool. */
const CROWD_SEEDS = [13, 182, 294, 358];
const LAST_SEED_OF_CI = 8;
const SEEDS = Array.from({ length: Number(process.env.ROUNDEL_TEST_HARM_SEEDS ?? 40) }, (_, i) => i + 1);

let player: Player;
beforeAll(async () => {
  player = await openNodePlayer();
});
afterAll(() => player.close());

for (const seed of new Set([...QUICK_SEEDS, ...RARE_SEEDS, ...SEEDS])) {
  const isInCi = seed <= LAST_SEED_OF_CI || RARE_SEEDS.includes(seed);
  it(`does no harm to site ${seed}`, QUICK_SEEDS.includes(seed) ? {} : forReleaseUnless(isInCi), async () => {
    const site = generateSite(seed);
    const { violations } = judge(site, await player.play(site));
    expect(violations, `${site.summary}\nnode test/scenarios/harm/print.ts ${seed} --trace\n`).toEqual([]);
  });
}

for (const seed of CROWD_SEEDS) {
  it(`does no harm to site ${seed} when a crowd meets its broken subfolder`, { tags: ['slow'] }, async () => {
    const site = generateSiteWithCrowd(seed);
    expect(site.summary).toContain('subfolder');
    const { violations } = judge(site, await player.play(site));
    expect(violations, `node test/scenarios/harm/print.ts ${seed} --crowd --trace\n`).toEqual([]);
  });
}
