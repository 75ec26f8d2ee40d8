// The tags that keep a test out of `npm test`. The scripts in package.json select by them.
import type { TestTagDefinition } from 'vitest/config';

export const TIERS = [
  { name: 'registry', description: 'needs the npm registry, left to `npm run test:release`' },
  { name: 'slow', description: 'slow, left to `npm run test:whole`' },
] satisfies TestTagDefinition[];
