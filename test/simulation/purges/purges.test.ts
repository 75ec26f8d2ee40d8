// Purge safety on the real edge: the world lab runs `serve()` in many isolates while pages change and the network
// fails. Its time is virtual, so a seed decides the whole run.
// @module-tag slow

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Bundle } from '../../../local/bundle/build-bundle.ts';
import { editsOf } from '../../../tools/simulate/mutants/mutant.ts';
import { startMeter } from '../../../tools/world/node/testbed.ts';
import type { WorldResult } from '../../../tools/world/world-protocol.ts';
import { FOR_RELEASE, forReleaseUnless } from '../../support/runner/tiers.ts';
import { bundleWorld, EDGE_MUTANTS, GRACE_MUTANTS, OUTAGE_MUTANTS } from './edge-mutants.ts';
import { checkGrace, GRACE_CONFIG, graceRunOf } from './grace-run.ts';
import { checkOutage, OUTAGE_CONFIG, outageRunOf } from './outage-run.ts';
import { configOf, purgeRunOf, violationsOf } from './purge-run.ts';

const { ROUNDEL_TEST_SEED, ROUNDEL_TEST_PURGE_SEEDS = 4 } = process.env;
const SEEDS = ROUNDEL_TEST_SEED
  ? [Number(ROUNDEL_TEST_SEED)]
  : Array.from({ length: Number(ROUNDEL_TEST_PURGE_SEEDS) }, (_, i) => i + 1);
/** Any change of the product changes the runs, so a mutant that survives one seed gets more. */
const SEEDS_OF_MUTANT = 5;

let scratch: string;
beforeAll(() => {
  scratch = mkdtempSync(join(tmpdir(), 'roundel-purges-'));
});
afterAll(() => rmSync(scratch, { recursive: true, force: true }));

async function play(bundle: Bundle, seed: number) {
  const planned = purgeRunOf(seed);
  const meter = await startMeter(bundle, configOf(seed));
  const result = await meter.post<WorldResult>('world', planned.run).finally(meter.stop);
  return { result, violations: violationsOf(planned, result) };
}

async function playGrace(bundle: Bundle, seed: number) {
  const run = graceRunOf(seed);
  const meter = await startMeter(bundle, GRACE_CONFIG);
  return checkGrace(run, await meter.post<WorldResult>('world', run).finally(meter.stop));
}

async function playOutage(bundle: Bundle, seed: number) {
  const run = outageRunOf(seed);
  const meter = await startMeter(bundle, OUTAGE_CONFIG);
  return checkOutage(run, await meter.post<WorldResult>('world', run).finally(meter.stop));
}

describe('after a confirmed purge and the staleness bound', () => {
  let bundle: Bundle;
  beforeAll(async () => {
    bundle = await bundleWorld(join(scratch, 'product'), []);
  });

  it("an isolate that returns after a pause does not go by its neighbor's old renewal", async () => {
    const { result, violations } = await play(bundle, 0);
    expect([violations, result.contents.at(-1)?.versions]).toEqual([[], [1]]);
  });

  for (const seed of SEEDS) {
    const options = forReleaseUnless(seed === SEEDS[0]);

    it(`an isolate with grace is late for one second at most, with seed ${seed}`, options, async () => {
      const { late, violations } = await playGrace(bundle, seed);
      expect(violations).toEqual([]);
      expect(late).toBeGreaterThan(10);
    });

    it(`an outage fails no page, and is late within the grace only, with seed ${seed}`, options, async () => {
      const { late, purgeStatuses, violations } = await playOutage(bundle, seed);
      expect(violations).toEqual([]);
      expect(late).toBeGreaterThan(10);
      expect(purgeStatuses).toEqual([200, 503, 503, 504]);
    });
  }

  it.each(SEEDS)('no request gets an older version, with seed %i', async (seed) => {
    const { result, violations } = await play(bundle, seed);
    expect(violations).toEqual([]);
    const kinds = result.contents.map((content, i) =>
      content?.versions.length === 0
        ? `no page ${content.status}`
        : `${result.answers[i]?.[0]} ${content?.status}`,
    );
    // The check means little unless purges are confirmed, and pages and ranges are served from the cache.
    for (const kind of ['no page 200', 'hit 200', 'hit 206'])
      expect(kinds.filter((one) => one === kind).length, kind).toBeGreaterThan(10);
    if (seed === SEEDS[0]) expect((await play(bundle, seed)).result, 'the same seed again').toEqual(result);
  });
});

describe('the check catches the mutant', FOR_RELEASE, () => {
  it.for(GRACE_MUTANTS.map((mutant, i) => ({ ...mutant, i })))('$name', async ({ shows, i, ...mutant }) => {
    const { violations } = await playGrace(
      await bundleWorld(join(scratch, `grace-${i}`), editsOf(mutant)),
      1,
    );
    expect(violations).toContainEqual(expect.stringMatching(shows));
  });

  it.for(OUTAGE_MUTANTS.map((mutant, i) => ({ ...mutant, i })))('$name', async ({ shows, i, ...mutant }) => {
    const { violations } = await playOutage(
      await bundleWorld(join(scratch, `outage-${i}`), editsOf(mutant)),
      1,
    );
    expect(violations).toContainEqual(expect.stringMatching(shows));
  });

  it.for(EDGE_MUTANTS.map((mutant, i) => ({ ...mutant, i })))(
    '$name',
    async ({ firstSeed, shows, i, ...mutant }) => {
      const bundle = await bundleWorld(join(scratch, `mutant-${i}`), editsOf(mutant));
      const violations: string[] = [];
      for (let n = 0; n < SEEDS_OF_MUTANT && !violations.some((one) => shows.test(one)); n++)
        violations.push(...(await play(bundle, firstSeed + 4 * n)).violations);
      expect(violations).toContainEqual(expect.stringMatching(shows));
    },
  );
});
