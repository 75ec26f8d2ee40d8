// The comparison with an earlier checkout finds planted regressions on the generated sites.
// @module-tag slow
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { repository } from '../../../local/support/repository.ts';
import type { Edit } from '../../../tools/simulate/mutants/mutant.ts';
import { mutate } from '../../../tools/simulate/mutants/plant.ts';
import { generateBrokenSite } from '../harm/generate/generate-broken-site.ts';
import { Build, fromCheckout } from './build.ts';
import { regressionsOf } from './regressions.ts';

const FAULTS: readonly Edit[] = [
  {
    file: 'core/load-balancing/health/judge-backend.ts',
    find: 'retest === null',
    replace: 'evidence.trigger.isDown',
  },
  { file: 'core/load-balancing/selection/skip-reasons.ts', find: 'peers.some(isTooLight)', replace: 'false' },
  {
    file: 'worker/data-plane/origin/own-request.ts',
    find: 'like.fields, configured',
    replace: 'like.fields, {}',
  },
];

const sound = new Build();
let faulty: Build;
beforeAll(() => {
  const folder = mkdtempSync(join(tmpdir(), 'roundel-checkout-'));
  for (const part of ['core', 'dashboard', 'durable-objects', 'runtime', 'worker'])
    cpSync(join(repository, part), join(folder, part), { recursive: true });
  symlinkSync(join(repository, 'node_modules'), join(folder, 'node_modules'));
  for (const edit of FAULTS)
    writeFileSync(join(folder, edit.file), mutate(readFileSync(join(folder, edit.file), 'utf8'), edit));
  faulty = new Build(fromCheckout(folder));
  return () => rmSync(folder, { recursive: true });
});
afterAll(() => {
  sound.close();
  faulty.close();
});

it.each([
  ['a broken primary keeps its traffic', 203, 'failed'],
  ['slow pages defeat weights', 137, 'share'],
  ['a guarded origin has no failover', 175, 'failed'],
])('finds that %s, on site %i', async (_, seed, kind) => {
  const site = generateBrokenSite(seed);
  const [good, bad] = [await sound.play(site), await faulty.play(site)];
  expect(regressionsOf(site, good, bad)).toEqual([expect.stringContaining(kind)]);
  expect(regressionsOf(site, bad, good)).toEqual([]);
});
