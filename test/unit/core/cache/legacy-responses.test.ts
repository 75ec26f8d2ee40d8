// Which responses of releases up to 0.2.0 a route may use.
import { describe, expect, it } from 'vitest';
import { upgradeLegacy } from '../../../../core/cache/legacy-responses.ts';
import type { LegacyRules } from '../../../../core/cache/policy.ts';
import type { StoredResponse } from '../../../../core/cache/stored-response.ts';
import { routedSince } from '../../../../core/config/routing/routing-history.ts';
import type { ConfigDocument } from '../../../../core/config/schema/schema.ts';
import type { Fields } from '../../../../core/http/fields.ts';

const SCOPE: Fields = [
  ['route:', 'all'],
  ['split:', 'blue'],
];
const RULES: LegacyRules = {
  routedSince: 1_000,
  omittedParts: ['route:', 'split:'],
  targetedFields: ['CDN-Cache-Control'],
  shareWithCredentials: false,
};
const LEGACY: StoredResponse = {
  status: 200,
  fields: [['cache-control', 'max-age=60']],
  vary: [],
  keyParts: [],
  requestedAt: 1_000,
  receivedAt: 1_000,
  dateAt: 1_000,
  bornAt: 1_000,
  freshUntilAt: 61_000,
  neverStale: false,
  servesAuthorized: false,
  staleWhileRevalidateSeconds: null,
  staleIfErrorSeconds: null,
};

const upgraded = (stored: Partial<StoredResponse>, rules: Partial<LegacyRules> = {}) =>
  upgradeLegacy({ ...LEGACY, ...stored }, SCOPE, { ...RULES, ...rules });

describe('upgradeLegacy', () => {
  it('gives the response to the route and pool of the request, but never for stale use', () => {
    expect(upgraded({})).toEqual({ ...LEGACY, keyParts: SCOPE, neverStale: true });
  });

  it('takes back a TTL that the route has raised', () => {
    expect(upgraded({ freshUntilAt: 600_000 })?.freshUntilAt).toBe(61_000);
  });

  it("keeps a fallback pool's response apart", () => {
    expect(upgraded({ keyParts: [['fallback:', 'spare']] })?.keyParts).toEqual([
      ...SCOPE,
      ['fallback:', 'spare'],
    ]);
  });

  it('refuses a response from before the routing changed', () => {
    expect(upgraded({ requestedAt: 999 })).toBeNull();
  });

  it('requires the key parts that the release had on this route', () => {
    const underSplit = { omittedParts: ['route:'] };
    expect(upgraded({ keyParts: [['split:', 'blue']] }, underSplit)?.keyParts).toEqual(SCOPE);
    expect(upgraded({ keyParts: [['split:', 'green']] }, underSplit)).toBeNull();
    expect(upgraded({}, { omittedParts: ['split:'] })).toBeNull();
  });

  it('takes back what minTtlSeconds has added', () => {
    expect(upgraded({ fields: [['cache-control', 'public, max-age=0']] })?.freshUntilAt).toBe(LEGACY.bornAt);
  });

  it('requires a TTL from the origin, unless the route shares with credentials', () => {
    const isUsed = (fields: Fields, rules = {}) => upgraded({ fields }, rules) !== null;
    expect(isUsed([])).toBe(false);
    expect(isUsed([], { shareWithCredentials: true })).toBe(true);
    expect(isUsed([['cache-control', 'public']])).toBe(false);
    expect(isUsed([['cdn-cache-control', 'max-age=5']])).toBe(true);
  });
});

describe('routedSince', () => {
  type Route = NonNullable<ConfigDocument['routes']>[number];
  const site: Route = { id: 'site' };
  const blog: Route = { id: 'blog', match: { paths: ['/blog/*'] } };
  const LAG_MS = 5;

  /** The versions are created at 100, 200 and so on. */
  function since(...versions: (Route[] | ConfigDocument)[]): number[] {
    const history = versions.map((given, index) => ({
      createdAt: 100 * (index + 1),
      config: {
        routeDefaults: { pool: 'blue', cache: { enabled: true } },
        ...(Array.isArray(given) ? { routes: given } : given),
      },
    }));
    return routedSince(history.toReversed(), LAG_MS);
  }

  it('goes back to the creation of each route, past changes that move no URL', () => {
    expect(since([], [site], [{ ...site, cache: { defaultTtlSeconds: 5 } }], [blog, site])).toEqual([
      400, 200,
    ]);
  });

  it('begins after the last change of its pool has reached all isolates', () => {
    expect(since([blog, site], [blog, { ...site, pool: 'green' }], [blog, site])).toEqual([100, 305]);
    expect(since({ routeDefaults: { pool: 'green' }, routes: [site] }, [site])).toEqual([205]);
    expect(since([{ ...site, split: [{ pool: 'green', weight: 5 }] }], [site])).toEqual([205]);
  });

  it('begins anew when it may have taken over URLs from a route that cached', () => {
    expect(since([blog, site], [site])).toEqual([205]);
    expect(since([blog, site], [site, blog])).toEqual([205, 100]);
    expect(since([{ ...blog, cache: { enabled: false } }, site], [site])).toEqual([100]);
    expect(since([site, blog], [site])).toEqual([100]);
  });
});
