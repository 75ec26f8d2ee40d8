// The last release, with which the gate compares this checkout, and from which it upgrades.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, renameSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { repository } from '../../local/support/repository.ts';

/** The commit of 0.9.0. */
export const LAST_RELEASE = '2226b086';

/** Returns its folder. The first call installs its dependencies from the npm registry. */
export function installLastRelease(): string {
  const folder = join(repository, '.roundel/releases', LAST_RELEASE);
  if (existsSync(folder)) return folder;
  mkdirSync(dirname(folder), { recursive: true });
  const partial = mkdtempSync(`${folder}-`);
  const input = execFileSync('git', ['archive', LAST_RELEASE, ':!test'], {
    cwd: repository,
    maxBuffer: Infinity,
  });
  execFileSync('tar', ['-xf', '-'], { cwd: partial, input });
  execFileSync('npm', ['ci', '--no-audit', '--no-fund'], { cwd: partial });
  renameSync(partial, folder);
  return folder;
}
