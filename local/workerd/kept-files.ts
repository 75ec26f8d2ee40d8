// Keeps the code of the running release. An upgrade replaces its files, and a workerd that starts afterwards must still
// run the same release as the others: after a crash, or if the restart to the new release fails.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';

/** Returns a function that leads to what a file had when it was first asked for. `copyOf` gives a path for a name. */
export function keptFiles(copyOf: (name: string) => string): (path: string) => string {
  const kept = new Map<string, Buffer>();
  return (path) => {
    const first = kept.get(path) ?? readFileSync(path);
    kept.set(path, first);
    if (existsSync(path) && first.equals(readFileSync(path))) return path;
    const copy = copyOf(basename(path));
    if (!existsSync(copy) || !first.equals(readFileSync(copy))) writeFileSync(copy, first);
    return copy;
  };
}
