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
import type { Site } from '../harm/model/site.ts';
import { Build, fromCheckout } from './build.ts';
import { FAILING_PRIMARIES } from './partial-outages.ts';
import { regressionsOf } from './regressions.ts';

const FAULTS: readonly Edit[] = [
  { file: 'core/load-balancing/health/judge-backend.ts', find: 'isLong && isOfMany', replace: 'false' },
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
  ['a broken primary keeps its traffic', FAILING_PRIMARIES[1] as Site, 'failed'],
  ['slow pages defeat weights', generateBrokenSite(137), 'share'],
  ['a guarded origin has no failover', generateBrokenSite(175), 'failed'],
])('finds that %s', async (_, site, kind) => {
  const [good, bad] = [await sound.play(site), await faulty.play(site)];
  expect(regressionsOf(site, good, bad)).toEqual([expect.stringContaining(kind)]);
  expect(regressionsOf(site, bad, good)).toEqual([]);
});
