// Which upgrade steps `roundel config check` lists for a configuration of the last release.
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { upgradeSteps } from '../../../../core/config/upgrade-steps.ts';
import { parseConfig } from '../../../../core/config/validate/parse-config.ts';

const [A, B] = ['a', 'b'].map((id) => ({ id, url: `https://${id}.example.com` }));
const HEADINGS = readFileSync('docs/reference/upgrading.md', 'utf8')
  .matchAll(/^### (.+)/gm)
  .map(([, title = '']) => title.toLowerCase().replaceAll(' ', '-'))
  .toArray();

/** Each step as its section and subjects. The pool `other` needs no step. */
function stepsOf(pools: Record<string, object>, routeDefaults = {}): string[] {
  const parsed = parseConfig({
    pools: { ...pools, other: { backends: [A, B] } },
    routeDefaults,
    routes: [{ id: 'site', pool: 'web' }],
  });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
  const steps = upgradeSteps(parsed);
  for (const { section } of steps) expect(HEADINGS).toContain(section);
  return steps.map(({ section, subjects }) => `${section}: ${subjects.join(', ')}`);
}

const STANDBY = { backends: [A, { ...B, priority: 1 }] };
const FIRST_AVAILABLE = { type: 'first-available' };

it.each([
  ['several priorities', STANDBY],
  ['first-available and two backends', { backends: [A, B], strategy: FIRST_AVAILABLE }],
  ['a fallback pool', { backends: [A], fallbackPool: 'other' }],
])('lists the step on ejection for a pool with %s', (_, web) => {
  expect(stepsOf({ web })).toEqual(['ejection: pool web']);
});

it.each([
  ['the default priority, once written out', { backends: [A, { ...B, priority: 0 }] }],
  ['one priority above 0', { backends: [A, B].map((backend) => ({ ...backend, priority: 1 })) }],
  ['first-available and one backend', { backends: [A], strategy: FIRST_AVAILABLE }],
])('lists no step for a pool with %s', (_, web) => {
  expect(stepsOf({ web })).toEqual([]);
});

it('names every pool that a step concerns in that one step', () => {
  expect(stepsOf({ web: STANDBY, api: STANDBY })).toEqual(['ejection: pool web, pool api']);
});

it.each([
  [0, ['ejection: pool web']],
  [1, []],
])('with a deviation of %i, lists %j', (deviation, steps) => {
  expect(stepsOf({ web: { backends: [A, B], outlier: { deviation } } })).toEqual(steps);
});

it.each([
  [{ enabled: true }, 2],
  [{ enabled: true, heuristics: false }, 1],
  [{ enabled: true, defaultTtlSeconds: 60 }, 1],
  [{ enabled: true, requestDirectives: false }, 1],
  [{ enabled: true, heuristics: true, requestDirectives: true }, 0],
  [{ enabled: false }, 0],
])('for a route with the cache %j, lists %i steps', (cache, count) => {
  expect(stepsOf({ web: { backends: [A] } }, { cache })).toEqual(Array(count).fill('caching: route site'));
});
