// What is deployed: how large the bundle is, what is in it, and what it does before its first request. Counted, not
// timed; `npm run bench -- startup` tells the time.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { VERSION } from '../../../core/version.ts';
import { buildBundle } from '../../../local/bundle/build-bundle.ts';
import { versionOfPackage } from '../../../local/support/version-of-package.ts';
import { sourcesIn, startWork } from '../../../tools/bench/harness/start/start-work.ts';

/** Some more than there are, for what is to come; the dashboard's page may take 400 kB of it. */
const BYTES_MAX = 3_200_000;
/** Four in five are the bundler's own, one for each module and import. */
const CALLS_AT_START_MAX = 3_300;
const BUILD_TIMEOUT_MS = 120_000;

let file = '';
let sources: readonly string[] = [];
beforeAll(async () => {
  const { folder, modules } = await buildBundle();
  file = join(folder, modules[0] ?? '');
  sources = sourcesIn(readFileSync(file, 'utf8')).map(({ path }) => path);
}, BUILD_TIMEOUT_MS);

describe('the bundle', () => {
  it('has no messages of zod in other languages than English', () => {
    // Where this fails after an update of zod: wrangler.toml names the module that gathers them.
    expect(sources.filter((path) => path.includes('/locales/'))).toEqual([
      'node_modules/zod/v4/locales/en.js',
    ]);
  });

  it('has only the parts of zod that it uses', () => {
    // `import { z } from 'zod'` anywhere keeps all of it: write `import * as z`.
    expect(sources).toContain('node_modules/zod/v4/core/to-json-schema.js');
    expect(sources).not.toContain('node_modules/zod/v4/classic/from-json-schema.js');
  });

  it('knows the version of the package', () => {
    expect(VERSION).toBe(versionOfPackage());
  });

  it('has not grown', () => {
    expect(readFileSync(file).byteLength).toBeLessThan(BYTES_MAX);
  });
});

describe('its start', () => {
  it('makes no schema and nothing of the control plane', () => {
    const { calls, callsBySource } = startWork(file);
    const early =
      /^(node_modules\/(zod|hono|@hono|@asteasolutions|jsonc-parser)|worker\/(control-plane|api|kv\/(http|redis))\/|core\/api\/|core\/config\/.*schema\.ts)/;
    expect([...callsBySource.keys()].filter((path) => early.test(path))).toEqual([]);
    // So that nothing passes because nothing was counted.
    expect(callsBySource.has('worker/runtime/recent-texts.ts')).toBe(true);
    expect(calls).toBeLessThan(CALLS_AT_START_MAX);
  });
});
