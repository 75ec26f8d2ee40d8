// What `roundel cache` prints about responses that are not cached.
import { expect, it } from 'vitest';
import { adviceFor } from '../../../core/cache/not-cached-reasons.ts';
import { notCachedParts } from '../../../local/admin/not-cached-text.ts';

const count = (reason: string, requests: number) => ({
  reason,
  requests,
  lastAt: 0,
  header: null,
  ...adviceFor(reason),
});

it('ranks the reasons by their requests on all routes, each with its setting', () => {
  const routes = [
    { route: 'a', reasons: [count('request-no-cache', 50), count('campaign', 40), count('vary', 7)] },
    { route: 'b', reasons: [count('campaign', 30)] },
  ];
  const urls = [{ route: 'a', url: 'https://example.com/', reasons: [count('vary', 7)] }];
  expect(notCachedParts({ since: 0, routes, urls }, 0).at(-1)).toMatch(
    /\ncampaign: .*\b70 .*\n.*request\.removeQuery.*\nrequest-no-cache: .*\b50 .*\n.*cache\.requestDirectives.*\nvary: .*\b7 .*\n.*cache\.ignoreVary.*\n$/,
  );
});

it('gives one list of the cookies to ignore, from all routes', () => {
  const routes = [['b', 'a'], ['c', 'a'], []].map((cookies, i) => ({
    route: `${i}`,
    reasons: [{ ...count('cookie', 1), cookies }],
  }));
  expect(notCachedParts({ since: 0, routes, urls: [] }, 0).at(-1)).toMatch(
    /\["a", "b", "c"\].*cache\.shareWithCookies/,
  );
});

it('tells apart the rows of a URL that two routes have served', () => {
  const urls = ['a', 'b'].map((route) => ({ route, url: '/page', reasons: [count('vary', 1)] }));
  const routes = urls.map(({ route, reasons }) => ({ route, reasons }));
  expect(notCachedParts({ since: 0, routes, urls }, 0)[1]).toMatch(/\/page \(a\).*\n.*\/page \(b\)/);
});
