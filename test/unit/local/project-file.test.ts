// Which puts the CLI declares as the project's own file, which a deployment may then undo.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { isProjectContent } from '../../../local/admin/config/project-file.ts';

it("goes by the content of a project's file, not by a name", ({ onTestFinished }) => {
  const folder = mkdtempSync(join(tmpdir(), 'roundel-project-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const isOwn = (name: string, text: string) => isProjectContent(join(folder, name), Buffer.from(text));
  writeFileSync(join(folder, 'roundel.json'), '{}');
  expect(isOwn('roundel.json', '{}')).toBe(false);
  writeFileSync(join(folder, 'wrangler.toml'), '');
  expect([isOwn('roundel.json', '{}'), isOwn('copy.json', '{}'), isOwn('copy.json', '[]')]).toEqual([
    true,
    true,
    false,
  ]);
});
