// Which keys and prefixes a purge of URLs or prefixes selects.
import { expect, it } from 'vitest';
import { parseConfig } from '../../../core/config/validate/parse-config.ts';
import { countPages } from '../../../core/control-plane/purging/purge-selection.ts';
import { httpEntryKey } from '../../../core/sharding/entry-key.ts';
import { purgeSchema, selectionOf } from '../../../worker/purge/purge-options.ts';

function select(body: object, routes: object[] = []) {
  const parsed = parseConfig({
    pools: { web: { backends: [{ id: 'a', url: 'http://origin.test' }] } },
    routeDefaults: { pool: 'web', cache: { enabled: true } },
    routes: [...routes, { id: 'rest' }],
  });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed));
  return selectionOf(purgeSchema.parse(body), parsed.config, 'admin');
}

it.each([
  ['https://a.test/x/', ['http://a.test/x/', 'https://a.test/x/']],
  ['HTTP://A.test:80/x/', ['http://a.test/x/', 'https://a.test/x/']],
  ['https://a.test:443/x/', ['http://a.test/x/', 'https://a.test/x/']],
  ['https://a.test:8443/x/', ['http://a.test:8443/x/', 'https://a.test:8443/x/']],
  ['http://a.test:443/x/', ['http://a.test:443/x/', 'https://a.test/x/']],
])('%s selects both schemes, and no other port', (url, expected) => {
  expect(select({ urls: [url] }).keys).toEqual(expected.map(httpEntryKey));
  expect(select({ prefixes: [url] }).prefixes).toEqual(expected);
});

it('follows a rewrite that only the other scheme has', () => {
  const match = { schemes: ['http'], paths: ['/docs/*'] };
  const routes = [{ id: 'docs', match, rewrite: { paths: ['/v2{path}'] } }];
  expect(select({ urls: ['https://a.test/docs/a'] }, routes).keys).toContain(
    httpEntryKey('http://a.test/v2/docs/a'),
  );
  expect(select({ prefixes: ['https://a.test/docs/'] }, routes).prefixes).toContain('http://a.test/v2/docs/');
});

it('counts a URL once against the limit', () => {
  const urls = Array.from({ length: 1_000 }, (_, i) => `https://a.test/${i}`);
  expect(select({ urls }).keys).toHaveLength(2_000);
});

it('counts a URL once for both of its schemes', () => {
  expect(countPages(['http://a.test/', 'https://a.test/', 'https://a.test/?to=http://a.test/'])).toBe(2);
});
