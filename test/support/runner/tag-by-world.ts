// A setup file for the end-to-end tests. CI runs a file in one world, so its tests in the other are left to the release gate.
import { TestRunner } from 'vitest';
import { FOR_RELEASE, ON_CLOUDFLARE_IN_CI } from './tiers.ts';

const { file } = TestRunner.getCurrentSuite();
const world = process.env.ROUNDEL_TEST_WORLD;
const isListed = ON_CLOUDFLARE_IN_CI.some((name) => file.name === `test/e2e/${name}.test.ts`);
const worldInCi = isListed ? 'cloudflare' : 'plain';

// The emulation computes, so its tests run among the slow ones, of which fewer run at once.
if (world === 'cloudflare') file.tags = [...(file.tags ?? []), 'slow'];
if (world !== worldInCi) file.tags = [...(file.tags ?? []), ...FOR_RELEASE.tags];
