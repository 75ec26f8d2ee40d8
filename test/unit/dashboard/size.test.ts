// The whole page stays small: it is opened when something is wrong, perhaps over a bad line.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { afterAll, expect, it } from 'vitest';

const GZIPPED_MAX = 120_000;

const folder = mkdtempSync(join(tmpdir(), 'roundel-page-'));
afterAll(() => rmSync(folder, { recursive: true }));

it('is at most 120 KB gzipped, all files together', async () => {
  const builder = fileURLToPath(new URL('../../../local/build-page.ts', import.meta.url));
  const built = spawnSync(process.execPath, [builder], { cwd: folder, encoding: 'utf8' });
  expect(built.status, built.stderr).toBe(0);
  const { PAGE_FILES } = (await import(pathToFileURL(join(folder, '.roundel/page/files.js')).href)) as {
    PAGE_FILES: Record<string, { gzipBase64: string }>;
  };
  const sizes = Object.values(PAGE_FILES).map(({ gzipBase64 }) => Buffer.byteLength(gzipBase64, 'base64'));
  expect(sizes).toHaveLength(3);
  expect(sizes.reduce((sum, size) => sum + size, 0)).toBeLessThanOrEqual(GZIPPED_MAX);
});
