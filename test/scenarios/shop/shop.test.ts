// Behind every configuration that we publish, the cache shares only what the origin or the operator has allowed.
// @module-tag slow
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { forReleaseUnless } from '../../support/runner/tiers.ts';
import { openNodePlayer, type Player } from '../harm/run.ts';
import { type Case, casesOf } from './cases.ts';
import { hasCache, merged } from './model/config.ts';
import type { History, Shop } from './model/shop.ts';
import { judge } from './oracle.ts';
import { PUBLISHED } from './published.ts';
import { traceOf } from './trace.ts';

const SEEDS = Array.from({ length: Number(process.env.ROUNDEL_TEST_SHOP_SEEDS ?? 1) }, (_, i) => i + 1);

let player: Player<Shop, History>;
beforeAll(async () => {
  player = await openNodePlayer({ entry: join(import.meta.dirname, 'worker/main.ts') });
});
afterAll(() => player.close());

it('finds the configurations in the README, the guides and the examples', () => {
  expect(PUBLISHED.map(({ name }) => name)).toEqual(
    expect.arrayContaining([
      'README.md #1',
      'caching.md #1',
      'applications.md #1',
      'examples/wordpress.json',
    ]),
  );
});

const cache = (settings: object) => ({ cache: settings });

it.each([
  [
    cache({ defaultTtlSeconds: 60, shareWithCookies: true }),
    ['shared-without-ttl', 'shared-despite-cookies', 'not-forwarded-once'],
  ],
  [cache({ defaultTtlSeconds: 60, setCookie: 'strip' }), ['shared-without-its-cookie']],
  [cache({ defaultTtlSeconds: 60, ignoreVary: ['Accept-Language'] }), ['wrong-language']],
  [{ request: { setHeaders: { Cookie: 'member=ann' } } }, ['cookie-replayed']],
])('reports a cache that works as with %j, against its configuration', async (routeDefaults, rules) => {
  const broken: string[] = [];
  for (const seed of [1, 2, 3]) {
    const shop = (casesOf(seed)[0] as Case).draw();
    const history = await player.play(merged(shop, { config: { routeDefaults } }));
    broken.push(...judge(shop, history).map(({ rule }) => rule));
  }
  expect(broken).toEqual(expect.arrayContaining(rules));
});

describe.each(SEEDS)('shop %i', (seed) => {
  for (const { name, draw } of casesOf(seed)) {
    // CI plays each published configuration by itself, and the release gate also their combinations.
    it(`works behind ${name}`, forReleaseUnless(!name.includes(' + ')), async () => {
      const shop = draw();
      const history = await player.play(shop);
      const violations = judge(shop, history);
      expect(violations, violations[0] && traceOf(shop, history, violations[0])).toEqual([]);
      // The rules would also hold for a configuration that keeps everybody out, or a cache that is never reached.
      expect(history.fetches.length).toBeGreaterThan(0);
      expect(history.answers.some(({ cacheStatus }) => cacheStatus !== null)).toBe(hasCache(shop.config));
    });
  }
});
