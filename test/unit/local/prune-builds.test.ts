// Which bundles stay when a new one is built.
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { IN_USE_MS, KEPT_MIN, markUsed, pruneBuilds } from '../../../local/bundle/build-location.ts';

const NOW = Date.UTC(2026, 0, 1);
const NAMES = Array.from({ length: 2 * KEPT_MIN }, (_, i) => `build-${10 + i}`);

/** The first build was used `ageMs` ago, and each further one a minute earlier. */
function buildsOfAge(ageMs: number): string {
  const builds = mkdtempSync(join(tmpdir(), 'roundel-builds-'));
  onTestFinished(() => rmSync(builds, { recursive: true }));
  for (const [i, name] of NAMES.entries()) {
    mkdirSync(join(builds, name));
    markUsed(join(builds, name), NOW - ageMs - i * 60_000);
  }
  return builds;
}

it('builds that another process may be using stay, however many there are', () => {
  const builds = buildsOfAge(0);
  pruneBuilds(builds, NOW);
  expect(readdirSync(builds).sort()).toEqual(NAMES);
});

it('of old builds, only those that were used last stay', () => {
  const builds = buildsOfAge(2 * IN_USE_MS);
  const oldest = NAMES.at(-1) ?? '';
  markUsed(join(builds, oldest), NOW);
  pruneBuilds(builds, NOW);
  expect(readdirSync(builds).sort()).toEqual([...NAMES.slice(0, KEPT_MIN - 1), oldest]);
});
