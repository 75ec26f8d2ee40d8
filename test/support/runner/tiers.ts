// Which command runs a test: by its tags, and for an end-to-end test by its file. The scripts in package.json select by both.
import type { TestTagDefinition } from 'vitest/config';

/** The files of test/e2e that `npm test` runs. `npm run test:integration` runs all others. */
export const SMOKE_FILES = [
  // Load balancing, failover, caching and site rules.
  'load-balancing/layers',
  'load-balancing/kill-backend',
  'cache/basics',
  'site-rules/basics',
];

/**
 * The files of test/e2e that CI runs as on Cloudflare's network, instead of on plain workerd. None of their tests is
 * skipped there, and they have found the most there for their time.
 */
export const ON_CLOUDFLARE_IN_CI = [
  'cache/attacks',
  'cache/cookies',
  'cache/crawls',
  'cache/moves',
  'cache/outage',
  'cache/purges',
  'cache/ranges',
  'cache/sharing',
  'cache/sliced-streams',
  'cache/transparency',
  'cache/waits',
  'load-balancing/attempts',
  'site-rules/access-isolation',
];

export const TIERS = [
  { name: 'slow', description: 'left out of `npm test` and `npm run test:integration`' },
  { name: 'release', description: 'a slow test that CI leaves to `npm run check` and the release gate' },
  { name: 'registry', description: 'needs the npm registry, left to the release gate' },
] satisfies TestTagDefinition[];

/** Options for a test or suite that repeats what another one shows in CI, or that tests a tool. */
export const FOR_RELEASE = { tags: ['slow', 'release'] };

/** Options for a row of a slow table, of which CI runs a fixed part. */
export const forReleaseUnless = (isInCi: boolean) => (isInCi ? { tags: ['slow'] } : FOR_RELEASE);
