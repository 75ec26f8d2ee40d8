// Configures the tests that run inside workerd, beside the product's Durable Objects, which they inspect and inject
// faults into.
import { cloudflareTest } from '@cloudflare/vitest-plugin';
import { defineConfig } from 'vitest/config';
import { hideExpectedReports } from '../support/expected-reports.ts';
import { testWorkers } from '../support/test-workers.ts';
import { TIERS } from '../support/tiers.ts';

for (const output of [process.stdout, process.stderr]) hideExpectedReports(output);

export default defineConfig({
  plugins: [
    cloudflareTest({
      main: './objects.ts',
      wrangler: { configPath: '../../wrangler.toml' },
    }),
  ],
  test: {
    name: 'workerd',
    include: ['*.test.ts'],
    tags: TIERS,
    setupFiles: ['./no-network.ts', '../support/seed-properties.ts'],
    maxWorkers: testWorkers,
    // A busy machine is no failure: these limits only end what hangs.
    testTimeout: 600_000,
    hookTimeout: 600_000,
  },
});
