// `npm run release -- BRANCH`: packs the product and commits its content to that branch, "release" by default.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { repository } from '../../local/support/repository.ts';
import { commitRelease } from './commit-release.ts';

const [branch = 'release'] = process.argv.slice(2);
// A commit needs an author. Git says how to set one, before the build has taken its time.
if (spawnSync('git', ['var', 'GIT_AUTHOR_IDENT'], { cwd: repository, stdio: ['ignore', 'ignore', 2] }).status)
  process.exit(1);
const folder = mkdtempSync(join(tmpdir(), 'roundel-pack-'));
try {
  const { status } = spawnSync('npm', ['pack', '--silent', '--pack-destination', folder], {
    cwd: repository,
    stdio: ['ignore', 'ignore', 'inherit'],
    shell: process.platform === 'win32',
  });
  const [tarball] = readdirSync(folder);
  if (status !== 0 || !tarball) throw new Error('Cannot pack the product');
  const commit = commitRelease(join(folder, tarball), repository, branch);
  console.log(`${branch} is ${commit.slice(0, 12)}: git push origin ${branch}`);
} finally {
  rmSync(folder, { recursive: true, force: true });
}
