// What a revalidation does to the stored response: a stale one is removed if the page is withdrawn, and
// one failure serves all waiting requests.
import { describe, expect, it } from 'vitest';
import { BOUND_MS, FRESH, response, STALE, staleSite } from '../../support/cache/stale-site.ts';
import { defaultWorld, fromClient } from '../../support/product/product.ts';
import { onlyIf } from '../../support/runner/only-if.ts';
import { outlast, waitUntil } from '../../support/wait-until.ts';

const site = staleSite([
  { id: 'plain', cache: { requestDirectives: true } },
  { id: 'green', pool: 'green' },
  { id: 'ttl', cache: { defaultTtlSeconds: 600, requestDirectives: true } },
  { id: 'background', cache: { staleWhileRevalidateSeconds: 600 } },
]);

const TAG = 'ETag: "1"';
const DOWN = response(503, 'down');
const LARGE = 'x'.repeat(400_001);

const WITHDRAWALS: readonly [name: string, script: string, status: number][] = [
  ['a 404', response(404, 'gone'), 404],
  ['a 410 with no-store', response(410, 'gone', 'Cache-Control: no-store'), 410],
  ['a 401', response(401, 'sign in'), 401],
  ['a 403', response(403, 'forbidden'), 403],
  ['a redirect to the login', response(302, '', 'Location: /login'), 302],
  ['a private page', response(200, 'members only', 'Cache-Control: private'), 200],
  ['a private 304', response(304, '', TAG, 'Cache-Control: private'), 200],
  ['a version with no-cache', response(200, 'new', 'ETag: "2"', 'Cache-Control: no-cache'), 200],
  ['a version with max-age=0', response(200, 'new', 'ETag: "2"', 'Cache-Control: max-age=0'), 200],
  ['a version without a TTL', response(200, 'new', 'ETag: "2"'), 200],
  ['a 304 with no-cache', response(304, '', TAG, 'Cache-Control: no-cache'), 200],
  ['a body above the limit', response(200, LARGE, FRESH), 200],
  ['a chunked body above the limit', response(200, LARGE, FRESH, 'Transfer-Encoding: chunked'), 200],
];

async function storedPage(route: string, script = response(200, 'the post', STALE, TAG)) {
  const page = site.page(route);
  page.serve(script);
  await page.store();
  return page;
}

type Page = ReturnType<typeof site.page>;

/** The bodies that the two edges serve while the origin is down, once the staleness bound has passed. */
async function duringOutage(page: Page, headers: Record<string, string> = {}): Promise<string[]> {
  page.serve(DOWN);
  await outlast(BOUND_MS);
  return [(await page.get({ headers })).body, (await page.get({ headers, edge: 1 })).body];
}

describe.concurrent('a revalidation', () => {
  it.each(WITHDRAWALS)('removes the stored response after %s', async (_, script, status) => {
    const page = await storedPage('plain');
    expect(await duringOutage(page)).toEqual(['the post', 'the post']);
    page.serve(script);
    expect((await page.get()).status).toBe(status);
    await waitUntil(async () => (await page.decision()) === 'uri-miss' || !(await page.get()));
    expect(await duringOutage(page)).toEqual(['down', 'down']);
  });

  it.each(WITHDRAWALS)('in the background removes it at every edge after %s', async (_, script) => {
    const page = await storedPage('background');
    expect(await duringOutage(page)).toEqual(['the post', 'the post']);
    page.serve(script);
    await waitUntil(async () => (await page.get()) && (await page.decision()) === 'uri-miss');
    expect(await duringOutage(page)).toEqual(['down', 'down']);
  });

  it('in the background removes a response whose body is streamed from the shard', async () => {
    const page = await storedPage('background', response(200, 'y'.repeat(300_000), STALE));
    page.serve(response(404, 'gone'));
    await waitUntil(async () => (await page.get()).status === 404);
    expect(await duringOutage(page)).toEqual(['down', 'down']);
  });

  it.each([
    ['HEAD', { method: 'HEAD' }],
    ['a range request', { headers: { Range: 'bytes=1-2' } }],
    ['a request with cookies', { headers: { Cookie: 'id=1' } }],
  ])('by %s removes it before the client has its response', async (_, request) => {
    const page = await storedPage('plain');
    page.serve(response(404, 'gone'));
    expect((await page.get(request)).status).toBe(404);
    page.serve(DOWN);
    expect((await page.get()).body).toBe('down');
  });

  it.each([
    ['a version', response(200, 'new', 'ETag: "2"', 'Cache-Control: no-cache')],
    ['a 304', response(304, '', TAG, 'Cache-Control: no-cache')],
  ])('with cookies removes it after %s that nobody could store', async (_, script) => {
    const page = await storedPage('plain');
    page.serve(script);
    expect((await page.get({ headers: { Cookie: 'id=1' } })).status).toBe(200);
    expect(await duringOutage(page)).toEqual(['down', 'down']);
  });

  it('removes the other variants too, and stores a cacheable 404', async () => {
    const page = await storedPage('plain', response(200, 'the post', STALE, 'Vary: X-Theme'));
    const dark = { 'X-Theme': 'dark' };
    await page.store(dark);
    expect(await duringOutage(page, dark)).toEqual(['the post', 'the post']);
    page.serve(response(404, 'gone', FRESH, 'Vary: X-Theme'));
    await waitUntil(async () => (await page.get()).cache.includes('; hit'));
    expect(await duringOutage(page, dark)).toEqual(['down', 'down']);
    expect((await page.get()).body).toBe('gone');
  });

  it.each([
    ['a stale variant', STALE, 'down'],
    ['no fresh variant of other content', FRESH, 'the post'],
  ])('of a variant that is not cached removes %s', async (_, control, expected) => {
    const page = await storedPage('plain', response(200, 'the post', control, 'Vary: X-Theme'));
    page.serve(response(404, 'gone'));
    expect((await page.get({ headers: { 'X-Theme': 'dark' } })).cache).toContain(
      'fwd=vary-miss; fwd-status=404',
    );
    expect(await duringOutage(page)).toEqual([expected, expected]);
  });

  it('removes it although the body of a cacheable 404 is truncated', async () => {
    const page = await storedPage('plain');
    page.serve({ answer: response(404, 'g'.repeat(100_000), FRESH), fault: 'short-body' });
    await page.get().catch(() => {});
    await waitUntil(async () => (await page.decision()) === 'uri-miss');
  });

  it('removes only its own variant while another is fresh', async () => {
    const page = await storedPage('plain', response(200, 'the post', STALE, 'Vary: X-Theme'));
    const dark = { 'X-Theme': 'dark' };
    page.serve(response(200, 'dark post', FRESH, 'Vary: X-Theme'));
    await page.store(dark);
    expect(await duringOutage(page)).toEqual(['the post', 'the post']);
    page.serve(response(404, 'gone'));
    await waitUntil(async () => (await page.get()) && (await page.decision()) === 'vary-miss');
    expect(await duringOutage(page)).toEqual(['down', 'down']);
    expect(await duringOutage(page, dark)).toEqual(['dark post', 'dark post']);
  });

  it('keeps a variant that was stored while the origin took its time to refuse', async () => {
    const page = await storedPage('plain', response(200, 'the post', STALE, 'Vary: X-Theme'));
    const dark = { 'X-Theme': 'dark' };
    const darkPost = response(200, 'dark post', FRESH, 'Vary: X-Theme');
    page.serve({ when: ['X-Theme: dark'], answer: darkPost }, 'blue', response(403, 'no'));
    const release = site.origin().hold({ on: page.path, times: 1 });
    const before = page.fetches().length;
    const refused = page.get();
    await waitUntil(() => page.fetches().length > before);
    await waitUntil(async () => (await page.get({ headers: dark })) && (await page.decision(dark)) === 'hit');
    release();
    expect((await refused).status).toBe(403);
    expect(await duringOutage(page, dark)).toEqual(['dark post', 'dark post']);
    expect(await duringOutage(page)).toEqual(['down', 'down']);
  });

  it('keeps the other variants if the page has only changed', async () => {
    const page = await storedPage('plain', response(200, 'the post', STALE, 'Vary: X-Theme'));
    await page.store({ 'X-Theme': 'dark' });
    page.serve(response(200, 'edited', FRESH, 'Vary: X-Theme'));
    await waitUntil(async () => (await page.get()).cache.includes('; hit'));
    expect(await duringOutage(page, { 'X-Theme': 'dark' })).toEqual(['the post', 'the post']);
  });

  it('keeps a fetch that began before the withdrawal from storing the page again', async () => {
    const page = await storedPage('plain');
    page.serve(response(200, 'the post', FRESH));
    const release = site.origin().hold({ on: page.path, times: 1 });
    const before = page.fetches().length;
    const slow = page.get();
    await waitUntil(() => page.fetches().length > before);
    page.serve(response(404, 'gone'));
    expect((await page.get({ edge: 1, headers: { 'Cache-Control': 'no-cache' } })).status).toBe(404);
    page.serve(response(200, 'the post', FRESH));
    release();
    expect((await slow).body).toBe('the post');
    expect(await duringOutage(page)).toEqual(['down', 'down']);
  });

  it.each([
    ['a 507', 507, {}],
    ['a 401 to a wrong API key', 401, { 'X-API-Key': 'wrong' }],
    ['a 400 to oddly large headers', 400, { 'X-Padding': 'p'.repeat(8_000) }],
  ])('keeps the stored response after %s', async (_, status, headers) => {
    const page = await storedPage('plain');
    page.serve(response(status, 'refused'));
    expect((await page.get({ headers })).status).toBe(status);
    expect(await duringOutage(page)).toEqual(['the post', 'the post']);
  });

  it("in the background does not send a client's credentials for an anonymous response", async () => {
    const page = await storedPage('background');
    page.serve(response(401, 'sign in'));
    const headers = { 'X-API-Key': 'wrong', Cookie: 'session=1' };
    await waitUntil(async () => (await page.get({ headers })).status === 401);
  });
});

const BROWSER = { 'User-Agent': 'Browser', 'Accept-Encoding': 'gzip', ...fromClient('203.0.113.7') };
const VARY = 'Vary: Accept-Encoding';
/** The visitor model (access-isolation.test.ts) has such clients in both worlds. */
const ownHeaders = onlyIf(
  defaultWorld === 'plain',
  'Cloudflare replaces the address and Accept-Encoding of a client',
);

async function browsedPage(control: string): Promise<Page> {
  const page = site.page('ttl');
  page.serve(response(200, 'the post', control, TAG, VARY));
  await page.store(BROWSER);
  return page;
}

describe.concurrent("one client's refusal", ownHeaders, () => {
  const RELOAD = { ...BROWSER, 'Cache-Control': 'no-cache' };
  /** It refuses the stored coding, so it reaches the origin. */
  const BOT = { 'User-Agent': 'Bot', 'Accept-Encoding': 'br, identity;q=0' };
  const REFUSALS: readonly [name: string, headers: Record<string, string>, by: string, script: string][] = [
    ['a bot', BOT, 'User-Agent: Bot', response(403, 'no')],
    ['a bot, with a TTL', { ...RELOAD, 'User-Agent': 'Bot' }, 'User-Agent: Bot', response(403, 'no', FRESH)],
    ['a bot, with 204', { ...RELOAD, 'User-Agent': 'Bot' }, 'User-Agent: Bot', response(204, '')],
    ['a bot, with 404', BOT, 'User-Agent: Bot', response(404, 'no')],
    ['a reloading bot', { ...RELOAD, 'User-Agent': 'Bot' }, 'User-Agent: Bot', response(404, 'no')],
    ['a user', { ...RELOAD, Cookie: 'id=1' }, 'Cookie: id=1', response(200, 'no', 'Cache-Control: private')],
    [
      'a user, with 304',
      { ...RELOAD, Cookie: 'id=1' },
      'Cookie: id=1',
      response(304, '', TAG, 'Cache-Control: private'),
    ],
    [
      'an address',
      { ...RELOAD, ...fromClient('198.51.100.9') },
      'X-Forwarded-For: 198.51.100.9',
      response(302, '', 'Location: /region'),
    ],
  ];

  it.each(REFUSALS)('of %s leaves a fresh page', async (_, headers, by, script) => {
    const page = await browsedPage(FRESH);
    page.serve({ when: [by], answer: script });
    for (const method of ['GET', 'HEAD']) await page.get({ headers, method });
    expect(page.fetches([by])).toHaveLength(2);
    expect(await duringOutage(page, BROWSER)).toEqual(['the post', 'the post']);
    expect(await page.decision(BROWSER)).toBe('hit');
  });

  it.each(REFUSALS)('of %s costs a stale page, and no other request', async (_, headers, by, script) => {
    const page = await browsedPage(STALE);
    expect(await duringOutage(page, BROWSER)).toEqual(['the post', 'the post']);
    page.serve({ when: [by], answer: script }, 'blue', DOWN);
    const before = page.fetches().length;
    await page.get({ headers });
    await page.settled();
    expect(page.fetches()).toHaveLength(before + 1);
    expect(await duringOutage(page, BROWSER)).toEqual(['down', 'down']);
  });
});

describe('one failed revalidation', () => {
  /** Requests do not wait for each other if the response was stale on arrival, so this one is made stale by a soft purge. */
  async function expiredPage(control = FRESH): Promise<Page> {
    const page = await storedPage('plain', response(200, 'the post', control, TAG));
    await site.product.api.purge({
      urls: [`http://plain.test${page.path}`],
      soft: true,
      guarantee: 'strict',
    });
    return page;
  }

  /** Twelve requests at two edges. The origin responds once all edges wait for its first fetch. */
  async function sendBurst(page: Page, script: string) {
    page.serve(script);
    const before = page.fetches().length;
    const release = site.origin().hold({ on: page.path });
    const first = page.get();
    await waitUntil(() => page.fetches().length > before);
    const others = Array.from({ length: 11 }, (_, i) => page.get({ edge: i % 2 }));
    // These pass through the same edges after the others, so the others have arrived.
    for (const edge of [0, 1, 0, 1]) await site.page('plain').get({ edge });
    release();
    const responses = await Promise.all([first, ...others]);
    return { responses, fetches: page.fetches().length - before };
  }

  it.each([503, 429])('serves the stale page to all who waited for a %i, at every edge', async (status) => {
    const { responses, fetches } = await sendBurst(await expiredPage(), response(status, 'down'));
    expect(new Set(responses.map(({ body }) => body))).toEqual(new Set(['the post']));
    expect(responses.map(({ cache }) => cache)).toContain(
      'Roundel; fwd=stale; collapsed; detail=stale-if-error',
    );
    // A request that arrives late has not waited, and may try the origin.
    expect(fetches).toBeLessThanOrEqual(3);
  });

  it('with a 429 counts against no backend', async () => {
    const blame = async () =>
      (await site.product.api.metrics()).match(
        /^roundel_origin_attempts_total\{pool="green".*"server-error".*/m,
      );
    const page = site.page('green');
    page.serve(response(200, 'the post', STALE, TAG), 'green');
    await page.store();
    page.serve(response(429, 'slow down'), 'green');
    expect((await page.get()).cache).toBe('Roundel; fwd=stale; fwd-status=429; detail=stale-if-error');
    page.serve(DOWN, 'green');
    await page.get();
    await waitUntil(blame);
    expect((await blame())?.[0]).toMatch(/ 1$/);
  });

  it('replaces an expired error with the new one', async () => {
    const page = await storedPage('plain', response(503, 'back at 10', STALE, TAG));
    page.serve(response(503, 'back at 12', FRESH));
    expect((await page.get()).body).toBe('back at 12');
    await waitUntil(async () => (await page.get()).cache.includes('; hit'));
  });

  it('serves none that must be revalidated', async () => {
    const { responses } = await sendBurst(await expiredPage(`${FRESH}, must-revalidate`), DOWN);
    expect(new Set(responses.map(({ body }) => body))).toEqual(new Set(['down']));
  });

  it('lets later requests have the stale page while one of them tries the origin', async () => {
    const page = await expiredPage();
    page.serve(DOWN);
    // The shard remembers a failure only for a few seconds, which a busy machine may outlast.
    await waitUntil(
      async () => {
        await page.get();
        const before = page.fetches().length;
        const release = site.origin().hold({ on: page.path });
        const trying = page.get();
        await Promise.race([
          trying,
          waitUntil(() => page.fetches().length > before, { timeoutMs: 5_000 }),
        ]).catch(() => {});
        const later = Promise.all([page.get(), page.get({ edge: 1 })]);
        const served = await Promise.race([later, outlast(3_000)]);
        const fetches = page.fetches().length - before;
        release();
        await Promise.all([trying, later]);
        return fetches === 1 && served?.every(({ body }) => body === 'the post');
      },
      { timeoutMs: 60_000 },
    );
    page.serve(response(200, 'recovered', FRESH));
    await waitUntil(async () => (await page.get()).body === 'recovered');
  });
});
