// Where the Worker is bundled: in the repository, or, where its user may not write there, in a folder of his own. wrangler
// writes beside the project, so that one gets a project of links.
import { accessSync, constants, copyFileSync, mkdirSync, readdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';

export interface BuildPlace {
  /** Holds the finished builds. */
  readonly builds: string;
  readonly isOwnProject: boolean;
}

/** What wrangler and we ourselves write, and what no build needs. */
const NOT_LINKED = new Set(['.wrangler', '.roundel', '.git']);

/** @param spare a folder that can be written */
export function buildPlace(repository: string, spare: string | undefined): BuildPlace {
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
