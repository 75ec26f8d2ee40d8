// Which upgrade steps `roundel config check` lists for a configuration of the last release.
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { upgradeSteps } from '../../../../core/config/upgrade-steps.ts';
import { parseConfig } from '../../../../core/config/validate/parse-config.ts';

const [A, B] = ['a', 'b'].map((id) => ({ id, url: `https://${id}.example.com` }));
const CACHE = { enabled: true, sessionCookies: ['@common'] };
const PROXY = { trustedProxies: ['127.0.0.1'] };
const LIMIT = { requests: 10, windowSeconds: 1 };
const AUTH = { pool: 'other', path: '/verify' };
const HEADINGS = readFileSync('docs/reference/upgrading.md', 'utf8')
  .matchAll(/^### (.+)/gm)
  .map(([, title = '']) => title.toLowerCase().replaceAll(' ', '-'))
  .toArray();

/** Each step as its section and subjects. The second route and pool need no step. */
function stepsOf({ route = {}, pool = {}, ...more }: Record<string, object>): string[] {
  const sound = { backends: [A, B], health: { path: '/' } };
  const parsed = parseConfig({
    pools: { web: { ...sound, ...pool }, other: sound },
    routes: [
      { id: 'site', match: { paths: ['/site/*'] }, pool: 'web', cache: CACHE, ...route },
      { id: 'rest', pool: 'other' },
    ],
    ...more,
  });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
  const steps = upgradeSteps(parsed);
  for (const { section } of steps) expect(HEADINGS).toContain(section);
  return steps.map(({ section, subjects }) => `${section}: ${subjects.join(', ')}`);
}

it.each<[section: string, before: object, after: object]>([
  ['the-grace-period', { cache: { ...CACHE, graceSeconds: 300 } }, { cache: { ...CACHE, graceSeconds: 10 } }],
  ['caching', { cache: { enabled: true } }, { cache: { enabled: true, sessionCookies: [] } }],
  ['caching', { forwardAuth: AUTH }, { forwardAuth: AUTH, request: { removeCookies: ['session'] } }],
  ['a-local-tunnel', { allow: ['10.0.0.0/8'] }, { allow: ['10.0.0.0/8'], request: PROXY }],
  ['caching', { forwardAuth: AUTH, request: PROXY }, {}],
  ['a-local-tunnel', { allow: ['10.0.0.0/8'], request: { removeCookies: ['session'] } }, {}],
  ['a-local-tunnel', { deny: ['10.0.0.0/8'] }, {}],
  ['a-local-tunnel', { cache: { ...CACHE, purgeAllow: ['127.0.0.1'] } }, {}],
  [
    'requests',
    { rateLimit: LIMIT, request: PROXY },
    { rateLimit: { ...LIMIT, scope: 'edge' }, request: PROXY },
  ],
])('lists %s for a route with %j, until the step is taken', (section, before, after) => {
  expect([before, after].map((route) => stepsOf({ route }))).toEqual([[`${section}: route site`], []]);
});

const STANDBY = { backends: [A, { ...B, priority: 1 }] };

it.each<[section: string, before: object, after: object]>([
  ['requests', { refusals: { statuses: [503] } }, { refusals: {} }],
  ['requests', { backends: [{ ...A, binding: 'VPC' }, B] }, {}],
  ['requests', { backends: [{ ...A, binding: 'VPC' }], passHost: true }, {}],
  ['requests', { passHost: true }, { passHost: true, backends: [{ id: 'a', url: 'http://10.0.0.1' }] }],
  ['requests', { backends: [{ ...A, hostHeader: 'shop.example.com' }, B] }, {}],
  ['ejection', STANDBY, { ...STANDBY, outlier: { deviation: 0 } }],
  ['ejection', { outlier: { failureRatio: 0.2 } }, { outlier: { failureRatio: 0.2, deviation: 0 } }],
  ['ejection', { outlier: { consecutiveGatewayErrors: 1 } }, { outlier: { consecutiveGatewayErrors: 0 } }],
  ['ejection', { outlier: { deviation: 3 } }, {}],
  ['timeouts-and-overload', { health: undefined }, { health: undefined, timeouts: { attemptMs: 30_000 } }],
  ['timeouts-and-overload', { health: undefined }, { health: undefined, backends: [A] }],
])('lists %s for a pool with %j, until the step is taken', (section, before, after) => {
  expect([before, after].map((pool) => stepsOf({ pool }))).toEqual([[`${section}: pool web`], []]);
});

it('names every route that inherits a setting in one step', () => {
  const routeDefaults = { cache: { graceSeconds: 300 } };
  expect(stepsOf({ routeDefaults })).toEqual(['the-grace-period: route site, route rest']);
});
