// Kinds of test: pure ones in plain Node, thousands of simulated runs, a few large files inside workerd, and whole-product
// ones over HTTP. `--mode smoke` and `--mode integration` divide the end-to-end files between them.
import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import type { World } from './test/support/product/product.ts';
import { ByRecordedTime } from './test/support/runner/by-recorded-time.ts';
import { ShortReporter } from './test/support/runner/short-reporter.ts';
import { testWorkers as maxWorkers } from './test/support/runner/test-workers.ts';
import { ON_CLOUDFLARE_IN_CI, SMOKE_FILES, TIERS } from './test/support/runner/tiers.ts';

// A busy machine is no failure: these limits only end what hangs.
const timeouts = { testTimeout: 600_000, hookTimeout: 600_000, expect: { poll: { timeout: 120_000 } } };

/** Commands that tests start many times need half the processor time if Node keeps what it has compiled. */
const env = { NODE_COMPILE_CACHE: fileURLToPath(new URL('node_modules/.cache/node', import.meta.url)) };

/** Node runs the sources itself. Vite's module runner turns each use of an import into a call, which slows hot loops. */
const experimental = { viteModuleRunner: false, nodeLoader: false };

/**
 * End-to-end files that also run as on Cloudflare's network: those that found the most there for their time, and with
 * `--mode whole` all whose product is started by `startProduct` in the world of the project. CI runs each in one world.
 * Not `kill-backend`: the network emulation would take the processor that its load needs.
 */
const ON_CLOUDFLARE = [
  ...ON_CLOUDFLARE_IN_CI,
  'cache/{basics,coalescing,memory,outage-grace,variants,withdrawn}',
  'http/forwarding',
  'load-balancing/failover',
  'site-rules/{access-rules,basics}',
];
const ALL_ON_CLOUDFLARE = [
  ...ON_CLOUDFLARE,
  'cache/{browser-ttl,fallback-cache,purge-*,shard-overload,sliced-responses,ttl-bounds}',
  'control-plane/{bad-input,basics,cache-purge-token,clients,faults,page,secrets,wait}',
  'docs/migration-tables',
  'http/{connections,lingering,*-bodies,streams,uploads,websockets}',
  'key-value/{aggregate,basics,entry,locks,names,redis-clients,redis-rest,watch}',
  'load-balancing/{*affinity*,*faults,departed-clients,enable,health,layers,pools,refusals,shared-ejection}',
  'monitoring/{explain,incidents,telemetry}',
  'site-rules/{access-*,cors,forward-auth*,headers,rate-limits,request-rules,rewrite}',
];

const endToEndPath = (file: string): string => `test/e2e/${file}.test.ts`;

const endToEnd = (
  name: string,
  files: readonly string[],
  world: World,
  mode: string,
): TestProjectInlineConfiguration => ({
  test: {
    name,
    include: files.map(endToEndPath),
    exclude: mode === 'integration' && world === 'plain' ? SMOKE_FILES.map(endToEndPath) : [],
    environment: 'node',
    env: { ...env, ROUNDEL_TEST_WORLD: world },
    experimental,
    globalSetup: 'test/support/runner/warm-up.ts',
    setupFiles: ['test/support/runner/short-keep-alive.ts', 'test/support/runner/tag-by-world.ts'],
    // The fast ones mostly wait. The slow ones compute, and too many at once run into the product's own deadlines.
    maxWorkers: ['test', 'smoke', 'integration'].includes(mode) ? Math.max(6, maxWorkers) : maxWorkers,
    // Behind all others, so that nothing that computes disturbs their clocks.
    sequence: { groupOrder: 1 },
    // Each file starts a product of its own, and shares nothing else.
    isolate: false,
    ...timeouts,
  },
});

export default defineConfig(({ mode }) => ({
  test: {
    reporters: [new ShortReporter()],
    tags: TIERS,
    // The projects in this file add their own setup files to this one.
    setupFiles: ['test/support/runner/seed-properties.ts'],
    sequence: { sequencer: ByRecordedTime },
    // Tests that plant faults have the product warn of them: that is of interest where they fail.
    silent: 'passed-only',
    projects: [
      {
        test: {
          name: 'node',
          include: [
            'test/{unit,contract,conformance,scenarios,simulation}/**/*.test.ts',
            'test/tidy.test.ts',
          ],
          exclude: ['test/simulation/profiles.test.ts'],
          environment: 'node',
          env,
          experimental,
          // The untagged ones hardly wait, and each further worker loads and compiles the sources again.
          maxWorkers: mode === 'smoke' ? availableParallelism() : maxWorkers,
          ...timeouts,
          // What is pure needs no process of its own for each file.
          isolate: false,
        },
      },
      {
        test: {
          name: 'simulation',
          include: ['test/simulation/profiles.test.ts'],
          environment: 'node',
          env: { ...env, ROUNDEL_TEST_CAMPAIGN: mode },
          maxWorkers,
          ...timeouts,
        },
      },
      // Clients of other products, some of them large: `npm run test:clients` installs them first.
      ...(mode === 'clients'
        ? [
            {
              test: {
                name: 'clients',
                include: ['test/clients/*.test.ts'],
                environment: 'node',
                env,
                maxWorkers,
                ...timeouts,
              },
            },
          ]
        : []),
      // These need MinIO, and each file runs several servers.
      ...(mode === 'cluster'
        ? [
            {
              test: {
                name: 'cluster',
                include: ['test/cluster/*.test.ts'],
                environment: 'node',
                env,
                experimental,
                maxWorkers: 1,
                ...timeouts,
              },
            },
          ]
        : []),
      './test/workerd/vitest.config.ts',
      endToEnd('e2e', mode === 'smoke' ? SMOKE_FILES : ['**/*'], 'plain', mode),
      endToEnd('e2e-cloudflare', mode === 'whole' ? ALL_ON_CLOUDFLARE : ON_CLOUDFLARE, 'cloudflare', mode),
    ],
  },
}));
