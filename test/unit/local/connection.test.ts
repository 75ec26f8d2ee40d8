// Which addresses the CLI gives the token of a project's .dev.vars. With a URL, finding the connection sends nothing.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { findConnection } from '../../../local/admin/support/connection.ts';

const folder = mkdtempSync(join(tmpdir(), 'roundel-connection-'));
beforeAll(() => {
  mkdirSync(join(folder, '.wrangler'));
  writeFileSync(join(folder, 'wrangler.json'), '{}');
  writeFileSync(join(folder, '.dev.vars'), 'ROUNDEL_ADMIN_TOKEN=for-development\n');
  vi.stubEnv('INIT_CWD', folder);
});
afterAll(() => {
  vi.unstubAllEnvs();
  rmSync(folder, { recursive: true });
});

it('uses the development token for this machine, unless another is given', async () => {
  const url = 'http://localhost:9999';
  expect((await findConnection({ url }, {})).token).toBe('for-development');
  expect((await findConnection({ url }, { ROUNDEL_TOKEN: 'mine' })).token).toBe('mine');
});

it.each(['https://edge.example', 'http://localhost.example'])('keeps it from %s', async (url) => {
  await expect(findConnection({ url }, {})).rejects.toThrow('--token');
  await expect(findConnection({}, { ROUNDEL_URL: url })).rejects.toThrow('--token');
});
