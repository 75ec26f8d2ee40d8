// The warning about timeouts that a background refresh cannot reach on Cloudflare.
import { expect, it } from 'vitest';
import { parseConfig } from '../../../../core/config/validate/parse-config.ts';
import { warningsAbout } from '../../../../core/config/warnings/warnings.ts';

const backends = [{ id: 'a', url: 'http://a.example' }];
const REFRESHING = { enabled: true, staleWhileRevalidateSeconds: 60 };
const SLOW = { attemptMs: 60_001 };

function warned(timeouts: object, route: object, env: object = {}): string[] {
  const pools = { web: { backends, timeouts }, fast: { backends }, front: { backends, fallbackPool: 'web' } };
  const parsed = parseConfig({ pools, routes: [{ id: 'all', pool: 'web', cache: REFRESHING, ...route }] });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
  return warningsAbout(parsed, env)
    .map(({ path }) => path)
    .filter((path) => path.endsWith('.timeouts'));
}

it.each([
  [SLOW, {}],
  [{ firstByteMs: 90_000 }, {}],
  [{ totalMs: 600_000 }, {}],
  [SLOW, { pool: 'front' }],
  [SLOW, { pool: 'fast', split: [{ pool: 'web', weight: 10 }] }],
])('warns of %j on a route with %j', (timeouts, route) => {
  expect(warned(timeouts, route)).toEqual(['pools.web.timeouts']);
});

it.each([
  [{}, {}],
  [{ attemptMs: 30_000, idleMs: 600_000 }, {}],
  [SLOW, { pool: 'fast' }],
  [SLOW, { cache: { enabled: true } }],
  [SLOW, { cache: { ...REFRESHING, enabled: false } }],
])('does not warn of %j on a route with %j', (timeouts, route) => {
  expect(warned(timeouts, route)).toEqual([]);
});

it('does not warn on a self-hosted edge', () => {
  expect(warned(SLOW, {}, { ROUNDEL_ONE_MACHINE: 'yes' })).toEqual([]);
});
