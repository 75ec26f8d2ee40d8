// Commits the content of the package's tarball to a release branch, with nothing left to build. npm installs such a
// branch in seconds, but needs a minute or more for the repository itself.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** npm would install tools and build if it found these in package.json. */
const NOT_RELEASED = ['scripts', 'devDependencies', 'allowScripts'];

/** Makes the tarball's content the next commit of `branch`, without a checkout. Returns the commit. */
export function commitRelease(tarball: string, repository: string, branch: string): string {
  const scratch = mkdtempSync(join(tmpdir(), 'roundel-release-'));
  try {
    run('tar', ['-xzf', tarball, '-C', scratch], scratch);
    const content = join(scratch, 'package');
    const manifest = JSON.parse(readFileSync(join(content, 'package.json'), 'utf8')) as { version: string };
    const released = Object.entries(manifest).filter(([name]) => !NOT_RELEASED.includes(name));
    writeFileSync(
      join(content, 'package.json'),
      `${JSON.stringify(Object.fromEntries(released), null, 2)}\n`,
    );

    const folder = run('git', ['rev-parse', '--absolute-git-dir'], repository);
    const index = { GIT_DIR: folder, GIT_WORK_TREE: content, GIT_INDEX_FILE: join(scratch, 'index') };
    const git = (...args: string[]) => run('git', args, content, index);
    git('add', '--all', '--force', '.');
    const ref = `refs/heads/${branch}`;
    const before = git('for-each-ref', '--format=%(objectname)', ref);
    const parents = before === '' ? [] : ['-p', before];
    const commit = git('commit-tree', git('write-tree'), ...parents, '-m', `Release ${manifest.version}`);
    git('update-ref', ref, commit);
    return commit;
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

function run(
  program: string,
  args: readonly string[],
  cwd: string,
  env: Record<string, string> = {},
): string {
  const { status, stdout, stderr, error } = spawnSync(program, args, {
    cwd,
    encoding: 'utf8',
    env: { ...process.env, ...env },
  });
  if (status !== 0) throw new Error(`Cannot run ${program} ${args[0]}: ${error?.message ?? stderr.trim()}`);
  return stdout.trim();
}
