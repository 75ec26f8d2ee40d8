// An error in a field that has several forms names its cause, as in any other field.
import { expect, it } from 'vitest';
import { parseConfig } from '../../../../core/config/validate/parse-config.ts';

const names = (length: number) => Array.from({ length }, (_, i) => `crawler${i}`);

function errorsOf(route: object, rest = {}): string[] {
  const pools = { web: { backends: [{ id: 'a', url: 'http://a.test' }] } };
  const parsed = parseConfig({ pools, routes: [{ id: 'r', pool: 'web', ...route }], ...rest });
  return parsed.ok
    ? []
    : parsed.errors.map(({ path, message }) => `${path.replace('routes[0].', '')}: ${message}`);
}

it.each(['headers', 'cookies', 'query'])('match.%s takes 1,000 values, and names that limit', (field) => {
  expect(errorsOf({ match: { [field]: { a: names(1_000) } } })).toEqual([]);
  expect(errorsOf({ match: { [field]: { a: names(1_001) } } })).toEqual([
    expect.stringMatching(/\.a: .*at most 1000/),
  ]);
});

it.each<[object, RegExp]>([
  [{ match: { headers: { a: [] } } }, /headers.a: .*at least 1 /],
  [{ match: { headers: { a: ['x', 7] } } }, /headers.a\[1\]: .*string/],
  [{ match: { headers: { a: { secret: 7 } } } }, /^(?!.*basicAuth).*a.secret: .*string, not 7/],
  [{ match: { headers: { a: true } } }, /a: .*string.*object.*list.*null/],
  [{ cache: { key: { query: 'some' } } }, /query: .*"all".*"none"/],
  [{ cache: { key: { query: { exclude: names(101) } } } }, /query.exclude: .*at most 100 /],
  [{ cache: { key: { query: { include: 'a' } } } }, /query.include: .*list/],
  [{ cache: { key: { query: { only: ['a'] } } } }, /query: .*"include".*"exclude"/],
  [
    { cache: { key: { query: { include: ['a'], exclude: ['b'] } } } },
    /query: .*combine.*"include".*"exclude"[^b]*$/,
  ],
  [{ request: { setHeaders: { a: { secrt: 'X' } } } }, /a: .*"secrt".*"secret"/],
  [{ request: { setHeaders: { a: { secret: 'X', template: 'x' } } } }, /a: .*combine.*}$/],
  [{ errorPages: { 503: 'x' } }, /503: .*object.*`origin`/],
  [{ pool: { secret: 'X' } }, /pool: .*basicAuth/],
  [{ request: { setHeaders: { a: { template: 7 } } } }, /a.template: .*string/],
  [{ request: { setHeaders: { a: { template: 'x', extra: 1 } } } }, /a.extra: unknown/],
  [{ response: { setHeaders: { a: 7 } } }, /a: .*string.*not 7/],
  [{ forwardAuth: { pool: 'web', path: '/', setHeaders: { a: { copy: 7 } } } }, /a.copy: .*string/],
  [{ errorPages: { 502: { body: 7 } } }, /body: .*string/],
])('explains mistake %#', (route, expected) => {
  expect(errorsOf(route)).toEqual([expect.stringMatching(expected)]);
});

it.each([
  [1, /at least \d/],
  [1e12, /at most \d/],
  ['9', /number|integer/],
])('names the range of crawlThreshold for %j', (crawlThreshold, expected) => {
  expect(errorsOf({}, { cache: { crawlThreshold } })).toEqual([expect.stringMatching(expected)]);
});
