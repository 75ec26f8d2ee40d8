// The page that a retest requests: never one visitor's, and likely to work.
import { expect, it } from 'vitest';
import { type Page, TestPages } from '../../../../../core/load-balancing/health/test-pages.ts';

const page = (path: string, host = 'a.test', route = 'site'): Page => ({
  route,
  host,
  path,
});

function served(all: readonly Page[], clients = 'xyz', pages = new TestPages()): TestPages {
  for (const one of all) for (const client of clients) pages.recordServed(one, () => client);
  return pages;
}

/** The paths of the tests that follow a failure of /thumbs/a, if they get these statuses. */
const tested = (pages: TestPages, ...statuses: (number | null)[]): string =>
  statuses
    .map((status, index) => {
      const chosen = pages.choose(page('/thumbs/a'));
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

it('stays with a page that works, and avoids files', () => {
  const pages = served(['/a.css', '/news/of/today'].map((path) => page(path)));
  expect(tested(pages, 500, 200, 500, 500)).toBe('/ /news/of/today /news/of/today /');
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
  ['site', '/ /news'],
  ['other', '/ /'],
])('takes a page of another host only from its own route: %s', (route, expected) => {
  expect(tested(served([page('/news', 'b.test', route)]), 500, 500)).toBe(expected);
});

it('keeps its pages through a flood of unique URLs', () => {
  const flood = Array.from({ length: 1_000 }, (_, n) => page(`/${n}`));
  expect(tested(served(flood, 'x', served([page('/news')])), 500, 500)).toBe('/ /news');
});
