// What the bundle contains, and what it runs before its first request. test/e2e/package.test.ts checks its size as deployed.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { VERSION } from '../../../core/version.ts';
import { buildBundle } from '../../../local/bundle/build-bundle.ts';
import { versionOfPackage } from '../../../local/support/version-of-package.ts';
import { sourcesIn, startWork } from '../../../tools/bench/harness/start/start-work.ts';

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
    // Where this fails after an update of zod: wrangler.toml names the module that collects them.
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
});

describe('its start', () => {
  it('makes no schema and nothing of the control plane', () => {
    const { callsBySource } = startWork(file);
    const early =
      /^(node_modules\/(zod|hono|@hono|@asteasolutions|jsonc-parser)|worker\/(control-plane|api|kv\/(http|redis))\/|core\/api\/|core\/config\/.*schema\.ts)/;
    expect([...callsBySource.keys()].filter((path) => early.test(path))).toEqual([]);
    // So that nothing passes because nothing was counted.
    expect(callsBySource.has('runtime/two-generation-lru.ts')).toBe(true);
  });
});
