// The page that a retest requests: never one visitor's, and likely to work.
import { describe, expect, it } from 'vitest';
import { type Page, TestPages } from '../../../../../core/load-balancing/health/test-pages.ts';

const page = (path: string, host = 'a.test', route = 'site'): Page => ({
  route,
  host,
  path,
});

function served(all: readonly Page[], clients = 'xyz', pages = new TestPages(), status = 200): TestPages {
  for (const one of all) for (const client of clients) pages.recordVisit(one, status, () => client, 1);
  return pages;
}

const failed = (path: string, pages = new TestPages()) => served([page(path)], 'xyz', pages, 500);

/** The pages of the tests for a recovery, if they get these statuses. */
const tested = (pages: TestPages, ...statuses: (number | null)[]): string =>
  statuses
    .flatMap((status, index) =>
      pages.choose(page('/thumbs/a'), false).map((chosen) => {
        pages.recordTested(chosen, status, 10 + index);
        return chosen.path;
      }),
    )
    .join(' ');

it.each([
  ['xxxx', '/ / /'],
  ['xyxy', '/ / /'],
  ['xyz', '/ /login/token /'],
])('after a URL has been served to the clients %s, tests %s', (clients, expected) => {
  expect(tested(served([page('/login/token')], clients), 500, null, 500)).toBe(expected);
});

it.each([204, 302, 404, 500])('never tests a URL that has only had the status %i', (status) => {
  expect(tested(served([page('/login/token')], 'xyz', new TestPages(), status), 500, 500)).toBe('/ /');
});

it('keeps no long URL', () => {
  const testedAt = (length: number) =>
    tested(served([page('/'.padEnd(length - 'a.test'.length, 'x'))]), 500, 500);
  expect([256, 257].map((length) => testedAt(length) === '/ /')).toEqual([false, true]);
});

it('stays with a page that works, and avoids files', () => {
  const pages = served(['/a.css', '/news/of/today'].map((path) => page(path)));
  expect(tested(pages, 500, 200, 500, 500)).toBe('/ /news/of/today /news/of/today /');
});

it.each([302, 404])('prefers any real page to a home page with status %i', (status) => {
  expect(tested(served([page('/thumbs/b')]), status, 500, 500)).toBe('/ /thumbs/b /thumbs/b');
});

it('avoids a page that visitors have seen fail, until it is served again', () => {
  const pages = failed('/', served([page('/'), page('/news')]));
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

describe('before an ejection', () => {
  /** "?" marks a page that has never worked. */
  const chosen = (pages: TestPages, prompt = '/thumbs/a') =>
    pages.choose(page(prompt), true).map(({ path, hasWorked }) => (hasWorked ? path : `${path}?`));

  it('takes two pages, and last those that have failed', () => {
    const pages = served(['/', '/a', '/bb', '/ccc'].map((path) => page(path)));
    expect([chosen(pages), chosen(failed('/a', pages))]).toEqual([
      ['/', '/a'],
      ['/', '/bb'],
    ]);
  });

  it("does not take a visitor's 404 for a failure, or a tested page that it has forgotten for a known one", () => {
    const pages = served([page('/')], 'x', served([page('/'), page('/a')]), 404);
    pages.recordTested(page('/b'), 200, 2);
    expect(chosen(pages)).toEqual(['/', '/a']);
  });

  it('takes files only if there is no page', () => {
    const pages = served([page('/a.css')]);
    expect(chosen(pages)).toEqual(['/?']);
    pages.recordTested(page('/'), 300, 1);
    expect(chosen(pages)).toEqual(['/', '/a.css']);
    expect(chosen(served([page('/news')], 'xyz', pages))).toEqual(['/news']);
  });

  it.each([500, null])('takes a home page for unproven that has only had the status %s', (status) => {
    const pages = failed('/');
    pages.recordTested(page('/'), status, 2);
    expect(chosen(pages)).toEqual(['/?']);
  });

  it.each([200, 302, 499])(
    'relies on a home page that one visitor or a test has got with status %i',
    (status) => {
      expect(chosen(failed('/', served([page('/')], 'x', new TestPages(), status)))).toEqual(['/']);
      const pages = failed('/');
      pages.recordTested(page('/'), status, 2);
      expect(chosen(pages)).toEqual(['/']);
    },
  );

  it.each([
    ['/', '/', []],
    ['/feed', '/feed', ['/?']],
    ['/products/7', '/products/8', ['/?']],
    ['/products/7', '/products/all', ['/?', '/products/all']],
  ])('after a failure of %s, and with the known page %s, takes %j', (prompt, known, expected) => {
    const pages = served([page(known)]);
    pages.recordTarget('/?p=1', 399);
    pages.recordTarget('/', 200);
    expect(chosen(pages, prompt)).toEqual(expected);
    expect(pages.choose(page(prompt), false)).toHaveLength(1);
  });

  it('retests a failing home page that has worked, if the site has served nothing else', () => {
    const pages = served([page('/')]);
    pages.recordTarget('/', 200);
    pages.recordTarget('/wp-login.php', 400);
    expect(chosen(pages, '/')).toEqual(['/']);
  });
});
