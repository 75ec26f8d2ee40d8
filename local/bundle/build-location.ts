// Where bundles are built and how long they are kept; several processes may use the folder at once. If the repository is
// read-only, wrangler gets a project of links elsewhere, since it writes beside the project.
import {
  accessSync,
  constants,
  copyFileSync,
  mkdirSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
} from 'node:fs';
import { join } from 'node:path';

export interface BuildLocation {
  /** Holds the finished builds. */
  readonly builds: string;
  readonly isOwnProject: boolean;
}

/** What wrangler and we ourselves write, and what no build needs. */
const NOT_LINKED = new Set(['.wrangler', '.roundel', '.git']);

/** @param spare a folder that can be written */
export function buildLocation(repository: string, spare: string | undefined): BuildLocation {
  const builds = join(repository, '.roundel/build');
  const isOwnProject = canWrite(builds) && canWrite(join(repository, '.wrangler/tmp'));
  return isOwnProject || spare === undefined
    ? { builds, isOwnProject: true }
    : { builds: join(spare, 'build'), isOwnProject: false };
}

function canWrite(folder: string): boolean {
  try {
    mkdirSync(folder, { recursive: true });
    accessSync(folder, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

/** Makes `folder` a project with all that `repository` has. */
export function linkProject(repository: string, folder: string): void {
  mkdirSync(folder, { recursive: true });
  for (const name of readdirSync(repository)) {
    if (NOT_LINKED.has(name)) continue;
    // wrangler's project is where its configuration really lies.
    if (name.endsWith('.toml')) copyFileSync(join(repository, name), join(folder, name));
    else symlinkSync(join(repository, name), join(folder, name));
  }
}

/** This many stay, however old they are. */
export const KEPT_MIN = 8;
/** Another process may still be writing what is newer, or start workerd from it. */
export const IN_USE_MS = 86_400_000;

export function markUsed(build: string, nowMs: number): void {
  try {
    utimesSync(build, new Date(nowMs), new Date(nowMs));
  } catch {
    // A build in a folder that this user cannot write to is good all the same.
  }
}

export function pruneBuilds(builds: string, nowMs: number): void {
  const byUse = readdirSync(builds)
    .map((name) => join(builds, name))
    // Another process may have renamed or removed it since.
    .map((path) => ({ path, usedAt: statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? nowMs }))
    .sort((a, b) => b.usedAt - a.usedAt);
  for (const { path, usedAt } of byUse.slice(KEPT_MIN)) {
    if (nowMs - usedAt > IN_USE_MS) rmSync(path, { recursive: true, force: true });
  }
}
