// An operator finds out in the dashboard what fails, what is slow, and why a page is not cached. One site with faults of
// each kind serves the whole file.
// @module-tag slow
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { adviceFor } from '../../../core/cache/not-cached-reasons.ts';
import { startBrowser } from '../../support/clients/browser.ts';
import { expectSoundPage } from '../../support/clients/sound-page.ts';
import { closedUrl } from '../../support/origins/closed-url.ts';
import { type Product, startProduct } from '../../support/product/product.ts';
import { needs } from '../../support/programs/program-path.ts';
import { waitUntil } from '../../support/wait-until.ts';

const SLOW_MS = 1_500;
const MARKUP = '<img src=x onerror=alert(1)> `tick`';
const LONG_PATH = `/files/${'very-long/'.repeat(70)}`;
const LONG_ROUTE = `<b>legacy</b>-${'old'.repeat(15)}`;

describe('diagnosis in the dashboard', needs('chromium'), () => {
  let product: Product;
  let browser: Browser;
  let page: Page;
  const complaints: string[] = [];

  async function request(times: number, path: string, init: RequestInit = {}): Promise<void> {
    // A truncated body makes the client fail.
    for (let i = 0; i < times; i++)
      await fetch(product.url + path, init).then((one) => one.text().catch(() => ''));
  }

  /** 50 requests, of which 15 fail, and one is slow. */
  async function sendTraffic(): Promise<void> {
    await request(1, '/report?month=secret');
    await request(17, '/products/1');
    await request(6, '/about');
    await request(4, '/blog/tea');
    await request(4, '/');
    await request(3, '/notes/%3Cimg%20src=x%3E');
    await request(1, LONG_PATH);
    await request(2, '/old/page');
    await request(4, '/api/export');
    await request(8, '/checkout/pay', { method: 'POST', body: 'x' });
  }

  beforeAll(async () => {
    const dead = await closedUrl();
    browser = await startBrowser();
    product = await startProduct({
      world: 'plain',
      mocks: 1,
      config: ([origin]) => ({
        pools: {
          web: { backends: [{ id: 'app', url: origin?.url ?? '' }] },
          old: { backends: [{ id: 'gone', url: dead }] },
        },
        routeDefaults: { pool: 'web' },
        routes: [
          { id: 'checkout', match: { paths: ['/checkout/*'], methods: ['POST'] }, pool: 'web' },
          { id: 'api', match: { paths: ['/api/*'] } },
          { id: LONG_ROUTE, match: { paths: ['/old/*'] }, pool: 'old' },
          { id: 'site', pool: 'web', cache: { enabled: true } },
        ],
      }),
    });
    for (const script of [
      { on: '/products/*', answer: '200\nCache-Control: max-age=600\n\nx' },
      { on: '/about', answer: '200\nCache-Control: private, max-age=60\n\nx' },
      { on: '/blog/*', answer: '200\nSet-Cookie: session=secret\nETag: "a"\n\nx' },
      { on: '/notes/*', answer: `200\nCache-Control: no-store, x="${MARKUP} ${'y'.repeat(200)}"\n\nx` },
      { on: '/report', answer: '200\n\nx', latency: { type: 'fixed', ms: SLOW_MS } },
      { on: '/checkout/pay', answer: '500' },
      { on: '/files/*', answer: '500' },
      {
        on: '/api/export',
        answer: '200',
        bodyBytes: 200_000,
        fault: 'reset-mid-body',
        faultAfterBytes: 100_000,
      },
    ] as const)
      product.origins[0]?.script(script);
    page = await browser.newPage();
    // The machine may be busy with other tests.
    page.setDefaultTimeout(120_000);
    page.on('console', (message) => {
      if (message.type() === 'error' || message.type() === 'warning') complaints.push(message.text());
    });
    page.on('pageerror', (error) => complaints.push(String(error)));
    await page.goto(`${await product.dashboard()}#traffic`);
    await page.getByLabel('Token').fill(product.adminToken);
    await page.keyboard.press('Enter');
    await page.getByRole('heading', { name: 'Traffic' }).waitFor();
    await sendTraffic();
  });
  beforeEach(() => page.setViewportSize({ width: 1_280, height: 900 }));
  afterAll(async () => {
    await browser?.close();
    await product?.stop();
  });

  const open = async (hash: string) => page.goto(`${await product.dashboard()}#${hash}`);
  const section = (name: string) =>
    page.locator('section.section', { has: page.getByRole('heading', { name, exact: true }) });
  const cellsOf = (title: string, name: string) =>
    section(title)
      .getByRole('row')
      .filter({ has: page.getByRole('rowheader', { name, exact: true }) })
      .getByRole('cell')
      .allInnerTexts();
  const numberIn = (text = '') => Number.parseFloat(text.replaceAll(',', ''));
  const numbersOf = async (title: string, name: string) => (await cellsOf(title, name)).map(numberIn);
  const headline = async (name: string) =>
    numberIn(await page.locator('.plot', { hasText: name }).locator('.value').innerText());
  const remedyOf = (reason: string) => adviceFor(reason).remedy.replaceAll('`', '');

  it('has one error ratio, counted from the first failure, and the true p99 on the Overview', async () => {
    await open('overview');
    const problems = page.getByRole('list', { name: 'Problems, worst first' });
    expect((await product.api.status()).fiveMinutes?.errorRatio).toBe(0.3);
    // The first failure may share its second with so many successes that it counts as a stray error.
    const counts = /\((1[45]) of (\d+) /;
    await expect.poll(() => problems.innerText()).toMatch(counts);
    const difference = async () => {
      const [, failed, requests] = counts.exec(await problems.innerText()) ?? [];
      return (await headline('Error ratio')) - (100 * Number(failed)) / Number(requests);
    };
    await expect.poll(difference).toBeCloseTo(0, 0);
    expect(await page.locator('.status-banner').innerText()).toContain('no healthy backends');
    expect(await problems.innerText()).toContain('no healthy backends');
    expect(await headline('Latency')).toBeGreaterThan(0.9 * SLOW_MS);
    await page.getByRole('heading', { name: /median \d/ }).waitFor();
    await page.locator('.status-banner.is-bad').waitFor();
    await expectSoundPage(page, 'diagnosis-overview');
  });

  it('lists the routes and URLs that fail or are slow, and the failed requests', async () => {
    await open('traffic');
    await expect.poll(async () => (await numbersOf('Routes', 'checkout')).slice(0, 3)).toEqual([8, 8, 100]);
    expect((await numbersOf('Routes', 'api')).slice(0, 3)).toEqual([4, 4, 100]);
    expect((await numbersOf('Routes', 'site')).at(-1)).toBeGreaterThan(0.9 * SLOW_MS);
    const failing = await section('Failing URLs').getByRole('rowheader').allInnerTexts();
    expect(failing.slice(0, 3)).toEqual(['/checkout/pay', '/api/export', '/old/page']);
    expect((await numbersOf('Slowest URLs', '/report?month=…')).at(-2)).toBeGreaterThan(0.9 * SLOW_MS);
    await section('Latest failed requests').getByRole('button').click();
    const rows = page.getByRole('list', { name: 'Latest failed requests' }).getByRole('listitem');
    await expect.poll(() => rows.count()).toBe(15);
    const { failures } = await product.api.traffic({ limit: 15 });
    for (const [index, text] of (await rows.allInnerTexts()).entries()) {
      const { status, pool, backend, error } = failures[index] ?? {};
      for (const part of [status, `${pool}/${backend}`, error?.detail]) expect(text).toContain(`${part}`);
    }
    await expectSoundPage(page, 'diagnosis-traffic');
  });

  it('groups URLs with ids, and counts by backend and by status class', async () => {
    await open('traffic');
    await expect.poll(() => numbersOf('Responses by status', 'site')).toEqual([35, 0, 0, 1]);
    expect((await numbersOf('Backends', 'old/gone'))[1]).toBe(100);
    await section('Slowest URLs').getByRole('link', { name: '/products/{id}' }).waitFor();
  });

  it.each([
    ['traffic/30', 'traffic'],
    ['data', 'namespaces'],
    ['cache', 'cache'],
  ])('says that %s is loading', async (view, path) => {
    const { promise: isSeen, resolve } = Promise.withResolvers<void>();
    await page.route(
      ({ pathname }) => pathname.endsWith(`/v1/${path}`),
      (route) => isSeen.then(() => route.continue()),
      { times: 1 },
    );
    await open(view);
    await page.getByRole('main').getByText('Loading…').first().waitFor();
    resolve();
    await page.getByRole('main').getByText('Loading…').first().waitFor({ state: 'detached' });
  });

  it('finds a failed request by its id', async () => {
    const { failures } = await product.api.traffic({ limit: 15 });
    await open('traffic');
    await page.getByLabel('Request id').fill(failures.find(({ backend }) => backend === 'gone')?.id ?? '');
    await page.keyboard.press('Enter');
    expect(await page.getByRole('list', { name: 'Found request' }).innerText()).toMatch(
      /\/old\/page.*old\/gone/s,
    );
    await expectSoundPage(page, 'diagnosis-request');
  });

  it('lists the routes in their order, with what they inherit', async () => {
    await open('configuration');
    const rows = page.getByRole('list', { name: 'Routes' }).getByRole('listitem');
    await expect
      .poll(() => rows.allInnerTexts())
      .toEqual(
        [/checkout.*POST.*\/checkout\/\*.*web/s, /api.*web/s, /legacy.*pool old/s, /site.*Caches.*web/s].map(
          (one) => expect.stringMatching(one),
        ),
      );
    await expectSoundPage(page, 'diagnosis-routes');
    await open('pools/old/gone');
    await section('gone').waitFor();
    await expectSoundPage(page, 'diagnosis-pools');
  });

  it('shows each latency in its own column', async () => {
    // Measured latencies may coincide.
    const isTraffic = ({ pathname }: URL) => pathname.endsWith('/v1/traffic');
    const traffic = await product.api.traffic({ limit: 15 });
    const json = {
      ...traffic,
      routes: traffic.routes.map((one) => ({ ...one, p50Ms: 11, p99Ms: 22 })),
      waitingUrls: traffic.slowUrls.map((one) => ({ ...one, meanMs: 33, lastByteMs: 44, waitingMs: 55_000 })),
    };
    await page.route(isTraffic, (route) => route.fulfill({ json }));
    onTestFinished(() => page.unroute(isTraffic));
    await open('traffic');
    const latencies = async () => [
      ...(await numbersOf('Routes', 'site')).slice(-2),
      ...(await numbersOf('Slowest URLs', '/report?month=…')).slice(-3),
    ];
    await expect.poll(latencies).toEqual([11, 22, 33, 44, 55]);
  });

  it('asks for the query values of a recorded URL before it explains it', async () => {
    await open('traffic');
    const explained = page.waitForRequest(
      (one) => one.method() === 'POST' && one.url().endsWith('/v1/explain'),
    );
    await section('Slowest URLs').getByRole('link', { name: '/report?month=…' }).click();
    await page.getByText('Query values are not recorded.').waitFor();
    await page.locator('input[name="url"]:focus').waitFor();
    await page.keyboard.type('may');
    await page.keyboard.press('Enter');
    expect((await explained).postDataJSON().url).toBe(`${product.url}/report?month=may`);
    await page.locator('.explanation').waitFor();
  });

  it('polls the chosen window, and only while the view is open', async () => {
    await open('traffic');
    const polled = page.waitForRequest(/\/v1\/traffic\?.*minutes=60/);
    await page.getByLabel('Time range').selectOption('60');
    await polled;
    await page.getByRole('link', { name: '/checkout/pay' }).first().waitFor();
    await open('cache');
    await section('Top URLs').getByRole('table').waitFor();
    const paths: string[] = [];
    page.on('request', (one) => paths.push(new URL(one.url()).pathname.replace(/.*\//, '')));
    // Three polls of the Cache view take longer than the interval of the Traffic view.
    await expect.poll(() => paths.filter((path) => path === 'cache').length).toBeGreaterThanOrEqual(3);
    expect(paths).not.toContain('traffic');
    await open('traffic');
    await expect.poll(() => paths).toContain('traffic');
  });

  it('explains a failing URL with the method that failed', async () => {
    await open('traffic');
    await section('Failing URLs').getByRole('link', { name: '/checkout/pay' }).click();
    await page.locator('.explanation').getByText('checkout', { exact: true }).waitFor();
    expect(await page.getByLabel('URL').inputValue()).toBe(`${product.url}/checkout/pay`);
  });

  it('counts what is not cacheable, and gives each reason with its header and remedy', async () => {
    await open('cache');
    // Of the route's 36 requests, 17 are for the cacheable product. A 500 is a failure, and has no reason.
    await expect.poll(() => numbersOf('Routes', 'site')).toEqual([36, 44.4, 50]);
    const byUrl = (name: string) =>
      section('Why not cached, by URL')
        .getByRole('listitem')
        .filter({ has: page.getByRole('link', { name }) })
        .innerText();
    const byRoute = await section('Why not cached, by route').innerText();
    for (const [url, reason, header] of [
      ['/about', 'private', 'cache-control: private, max-age=60'],
      ['/blog/tea', 'set-cookie', 'set-cookie: session=…'],
      ['/notes/', 'no-store', MARKUP],
    ] as const) {
      for (const text of [await byUrl(url), byRoute]) {
        expect(text).toContain(header);
        expect(text).toContain(remedyOf(reason));
      }
    }
    expect(await page.locator('img').count()).toBe(0);
    await expectSoundPage(page, 'diagnosis-cache');
  });

  it('explains why a URL is not cached, in a dry run and for a live request', async () => {
    await open('cache');
    await section('Top URLs').getByRole('link', { name: '/about' }).click();
    expect(await section('Why not cached').innerText()).toContain(remedyOf('private'));
    await expectSoundPage(page, 'diagnosis-explain');
    const { token } = await product.api.explainToken();
    await request(1, '/blog/live', { headers: { 'Roundel-Explain': token } });
    await page.getByRole('button', { name: '/blog/live' }).click();
    await expect.poll(() => section('Why not cached').innerText()).toContain(remedyOf('set-cookie'));
    await open(`explain/GET/${encodeURIComponent(`${product.url}/products/1`)}`);
    await section('Why not cached').waitFor({ state: 'detached' });
  });

  it("leads from the Overview's figures and problems to the Traffic view", async () => {
    await open('overview');
    await request(10, '/checkout/pay', { method: 'POST', body: 'x' });
    const toTraffic = page.getByRole('main').locator('a[href="#traffic"]');
    await expect.poll(() => toTraffic.count()).toBe(3);
    await page.getByRole('list', { name: 'Problems, worst first' }).locator('a[href="#traffic"]').click();
    await page.getByRole('heading', { name: 'Traffic' }).waitFor();
  });

  it('offers a prefix when a purge with a wildcard matches nothing', async () => {
    await open('cache');
    await page.getByLabel('URL', { exact: true }).fill(`${product.url}/products/*`);
    await page.keyboard.press('Enter');
    await page.getByRole('button', { name: 'prefix' }).click();
    await page.getByText('1 entry matches').waitFor();
    expect(await page.getByLabel('Prefix', { exact: true }).inputValue()).toBe(`${product.url}/products/`);
  });

  it('offers to roll back a change, but not to the empty configuration', async () => {
    await open('overview');
    await section('Configuration 2').getByText('Added pool web').waitFor();
    const rollBack = page.getByRole('link', { name: /^Roll back/ });
    expect(await rollBack.count()).toBe(0);
    await product.api.patchConfig({ pools: { web: { overprovisioning: 2 } } });
    expect(await rollBack.getAttribute('href')).toBe('#configuration/2');
  });

  it('shows a problem that has ended, with the change before it', async () => {
    const { version, createdAt } = await product.api.patchConfig({ pools: { web: { overprovisioning: 3 } } });
    await waitUntil(async () =>
      (await product.api.events()).events.some(({ subject }) => subject === `v${version}`),
    );
    const events = ['disk-low', 'disk-low-ended'].map((type, i) => ({
      at: createdAt + i,
      type,
      subject: MARKUP,
    }));
    await product.admin('/v1/events', { method: 'POST', body: JSON.stringify({ events }) });
    await open('overview');
    const showAll = section('Resolved problems').getByRole('button');
    const row = section('Resolved problems').getByRole('listitem').filter({ hasText: MARKUP });
    await row.or(showAll).first().waitFor();
    if (await showAll.isVisible()) await showAll.click();
    expect(await row.getByRole('link').getAttribute('href')).toBe(`#configuration/${version}`);
    expect([await row.locator('.sign.ok').count(), await row.innerText()]).toEqual([
      1,
      expect.stringContaining(' was '),
    ]);
    await expectSoundPage(page, 'diagnosis-resolved');
  });

  it('lists more uncached URLs than top URLs', async () => {
    for (let i = 0; i < 21; i++) await request(1, `/blog/many-${i}`);
    await open('cache');
    await section('Why not cached, by URL').getByRole('button').click();
    const listed = section('Why not cached, by URL').getByRole('link', { name: '/blog/many-' });
    await expect.poll(() => listed.count()).toBe(21);
    expect(await section('Top URLs').getByRole('rowheader').count()).toBe(12);
  });

  it.each(['private, no-store', 'private, no-cache', 'no-cache, max-age=0'])(
    'gives a remedy for "%s" that is enough',
    async (directives) => {
      const path = `/remedy/${directives.replace(/\W/g, '')}`;
      const send = (on: string, value: string) =>
        product.origins[0]?.script({ on, answer: `200\nCache-Control: ${value}\n\nx` });
      send(path, directives);
      await request(2, path);
      const { remedy } = await waitUntil(
        async () =>
          (await product.api.cacheUse(50)).urls.find(({ url }) => url.endsWith(path))?.notCached?.[0],
      );
      const [, value = ''] = remedy.split('`');
      send(`${path}-fixed`, value.replace('=N', '=600'));
      await request(1, `${path}-fixed`);
      const again = await fetch(`${product.url}${path}-fixed`);
      await again.text();
      expect(again.headers.get('cache-status')).toMatch(/; hit/);
    },
  );

  it('did all of that without a browser console error', () => {
    expect(complaints).toEqual([]);
  });
});
