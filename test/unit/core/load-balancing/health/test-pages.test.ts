// The page that a retest requests: never one visitor's, and as unlike a failed request as possible.
import { describe, expect, it } from 'vitest';
import { nestedSectionsOf, sectionOf } from '../../../../../core/http/url/endpoint.ts';
import { partsOf, placeOf } from '../../../../../core/load-balancing/health/site-parts.ts';
import { type Page, TestPages } from '../../../../../core/load-balancing/health/test-pages.ts';

const page = (path: string, host = 'a.test', route = 'site'): Page => ({
  route,
  host,
  path,
  clientPath: path,
});

function served(all: readonly Page[], clients = 'xyz', pages = new TestPages()): TestPages {
  for (const one of all) for (const client of clients) pages.recordServed(one, () => client);
  return pages;
}

/** The paths of the tests that follow a failure of /thumbs/a, if they get these statuses. */
const tested = (pages: TestPages, ...statuses: (number | null)[]): string =>
  statuses
    .map((status, index) => {
      const chosen = pages.choose(page('/thumbs/a'), true);
      pages.recordTested(chosen, status, 10 + index);
      return chosen.path;
    })
    .join(' ');

it.each([
  ['xxxx', '/ / /'],
  ['xyxy', '/ / /'],
  ['xyz', '/ /login/token /'],
])('after a URL has been served to the clients %s, tests %s', (clients, expected) => {
  expect(tested(served([page('/login/token')], clients), 500, null, 500)).toBe(expected);
});

it('never tests a URL only because it has failed', () => {
  const pages = new TestPages();
  for (const at of [1, 2, 3]) pages.recordFailed(page('/login/token'), at);
  expect(tested(pages, 500, 500)).toBe('/ /');
});

it('stays with a page that works, and avoids files and the section that has failed', () => {
  const pages = served(['/a.css', '/thumbs/b', '/news/of/today'].map((path) => page(path)));
  expect(tested(pages, 500, 200, 500, 500)).toBe('/ /news/of/today /news/of/today /');
});

it('avoids the folder that has failed, also if all pages have one prefix', () => {
  const pages = served([page('/api/promo/b'), page('/api/news/of/today')]);
  const failed = page('/api/promo/a');
  pages.recordTested(pages.choose(failed, true), 404, 1);
  expect(pages.choose(failed, true).path).toBe('/api/news/of/today');
});

it.each([302, 404])('prefers any real page to a home page with status %i', (status) => {
  expect(tested(served([page('/thumbs/b')]), status, 500, 500)).toBe('/ /thumbs/b /thumbs/b');
});

it('avoids a page that visitors have seen fail, until it is served again', () => {
  const pages = served([page('/'), page('/news')]);
  pages.recordFailed(page('/'), 1);
  expect([tested(pages, 200), tested(served([page('/')], 'x', pages), 200)]).toEqual(['/news', '/']);
});

it.each([
  ['site', '/news'],
  ['other', '/'],
])('prefers another host, but only one of its own route: %s', (route, expected) => {
  expect(tested(served([page('/news', 'b.test', route)]), 200)).toBe(expected);
});

it('keeps its pages through a flood of unique URLs', () => {
  const flood = Array.from({ length: 1_000 }, (_, n) => page(`/${n}`));
  expect(tested(served(flood, 'x', served([page('/news')])), 500, 500)).toBe('/ /news');
});

describe('around the subfolders that fail', () => {
  const around = (depth: number, ...failed: string[]) => {
    const partsAt = (level: number) => new Set(failed.map((path) => partsOf(placeOf(path))[level]));
    return { depth, folders: partsAt(depth), failing: partsAt(depth + 1) };
  };
  const IN_API = around(0, '/api/promo/a', '/api/thumbs/a');
  const chosen = (pages: TestPages) => pages.chooseWithin(IN_API, page('/api/promo/a')).path;
  const UNFIT = [
    ...['/', '/about', '/api/promo/b', '/api/thumbs/b', '/api/app.css'].map((path) => page(path)),
    page('/api/news', 'b.test', 'other'),
  ];

  it('tests a page of the same folder, or else that folder', () => {
    expect(chosen(served([...UNFIT, page('/api/cart')]))).toBe('/api/cart');
    expect(chosen(served(UNFIT))).toBe('/api/');
  });

  it('takes a page of another route on the same host', () => {
    expect(chosen(served([page('/api/cart', 'a.test', 'other')]))).toBe('/api/cart');
  });

  it('lets the pages take turns once they have failed', () => {
    const pages = served([page('/api/cart'), page('/api/news')]);
    pages.recordFailed(page('/api/cart'), 1);
    expect(chosen(pages)).toBe('/api/news');
    pages.recordFailed(page('/api/news'), 2);
    expect(chosen(pages)).toBe('/api/cart');
  });

  it('knows a page by the path that its clients request', () => {
    const stripped = (path: string) => ({ ...page(path), clientPath: `/api${path}` });
    expect(chosen(served([stripped('/promo/b'), stripped('/cart')]))).toBe('/cart');
  });

  it.each([
    ['/en/api/promo/a', '', 1, '/en/api/'],
    ['/api/promo/a', '/en', 1, '/api/'],
    ['/promo/a', '/en/api', 0, '/'],
    ['/users/123/orders/a', '', 2, '/users/'],
    ['/login', '', 0, '/'],
    ['/login/token/', '', 1, '/login/'],
  ])('the folder of %s, after "%s" was stripped, is at depth %i %s', (path, prefix, depth, folder) => {
    const failed = { ...page(path), clientPath: prefix + path };
    expect(new TestPages().chooseWithin(around(depth), failed).path).toBe(folder);
  });
});

it('divides a site into sections by folder, page or type of file', () => {
  const paths = ['/', '/news', '/news/a.b/c', '/a.b.jpg', '/v1.2/x'];
  expect(paths.map(sectionOf)).toEqual(['/', '/news', '/news', '.jpg', '/v1.2']);
});

it.each([
  ['/', '/'],
  ['/news/', '/news'],
  ['/api/promo/tea.jpg', '/api /api/promo /api/promo.jpg'],
  ['/a/b/c/d/e/f/g', '/a /a/b /a/b/c /a/b/c/d /a/b/c/d/e'],
])('divides the section of %s further', (path, sections) => {
  expect(nestedSectionsOf(path).join(' ')).toBe(sections);
});
