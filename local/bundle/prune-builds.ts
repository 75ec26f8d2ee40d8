// Removes bundles that have not been used for a while. Several processes may build and start from the same folder at once.
import { readdirSync, rmSync, statSync, utimesSync } from 'node:fs';
import { join } from 'node:path';

/** This many stay, however old they are. */
export const KEPT_MIN = 8;
/** Another process may still be writing what is newer, or start workerd from it. */
export const IN_USE_MS = 86_400_000;

export function noteUse(build: string, nowMs: number): void {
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
