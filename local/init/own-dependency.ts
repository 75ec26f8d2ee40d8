// Decides what `roundel init` writes as the new project's dependency on Roundel: the same source from which this copy
// was installed, or else a tarball of it. It never guesses the bare name, because a registry may have another package
// of that name.
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdtempSync, readdirSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { dirname, isAbsolute, join, relative, resolve, sep } from 'node:path';
import { manifestIn, specIn } from './manifest.ts';

/** Only the package manager that wrote these understands them. */
const NOT_PORTABLE = /^(workspace|link|portal|catalog|patch):/;
const LOCAL = /^(?:file:(?:\/\/(?=\/))?|(?=\.\.?\/|~\/|\/))(.*)/;

/**
 * The value for `dependencies.roundel`. Null if no portable source of the package is recorded, or that file is gone;
 * the caller then uses `repack`.
 */
export function ownDependency(packageFolder: string, project: string): string | null {
  const own = realpathSync(packageFolder);
  // A clone, which npm links and builds.
  if (existsSync(join(own, 'tools/package/prepare.mjs'))) return fileSpec(own, project);
  // npx also installs into a folder with a package.json.
  for (let folder = dirname(own); folder !== dirname(folder); folder = dirname(folder)) {
    const installed = join(folder, 'node_modules/roundel');
    if (!existsSync(installed) || realpathSync(installed) !== own) continue;
    const spec = specIn(manifestIn(folder), 'roundel');
    if (spec === undefined || NOT_PORTABLE.test(spec)) continue;
    const path = LOCAL.exec(spec)?.[1];
    if (path === undefined) return spec;
    const source = resolve(folder, path.replace(/^~(?=\/)/, homedir()));
    return existsSync(source) ? fileSpec(realpathSync(source), project) : null;
  }
  return null;
}

function fileSpec(path: string, project: string): string {
  const relativePath = relative(realpathSync(project), path);
  return `file:${isAbsolute(relativePath) ? relativePath : relativePath.replaceAll(sep, '/')}`;
}

/** Packs the installed package again, into the project. Returns the name of the tarball. */
export function repack(packageFolder: string, project: string): string {
  const scratch = mkdtempSync(join(tmpdir(), 'roundel-init-'));
  try {
    const copy = join(scratch, 'package');
    const dependencies = join(packageFolder, 'node_modules');
    cpSync(packageFolder, copy, { recursive: true, filter: (path) => path !== dependencies });
    // npm would run `prepare`, which needs the sources.
    writeFileSync(join(copy, 'package.json'), JSON.stringify({ ...manifestIn(copy), scripts: undefined }));
    const { status, stderr, error } = spawnSync('npm', ['pack', './package'], {
      cwd: scratch,
      encoding: 'utf8',
      shell: process.platform === 'win32',
    });
    const name = readdirSync(scratch).find((entry) => entry.endsWith('.tgz'));
    if (status !== 0 || !name) throw new Error(`Cannot pack ${packageFolder}: ${error?.message ?? stderr}`);
    cpSync(join(scratch, name), join(project, name), { force: false });
    return name;
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}
