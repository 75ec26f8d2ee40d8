// The dashboard as an operator uses it, in a real browser: one product and one page for the whole file, step after step.
// @module-tag slow

import { readFile } from 'node:fs/promises';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import { isUrgent } from '../../../core/monitoring/status/by-impact.ts';
import { startBrowser } from '../../support/clients/browser.ts';
import { visitAllAlong } from '../../support/clients/live-page.ts';
import { expectSoundPage } from '../../support/clients/sound-page.ts';
import { closedUrl } from '../../support/origins/closed-url.ts';
import { TEST_ENTRY } from '../../support/product/bundles.ts';
import { type Product, startProduct } from '../../support/product/product.ts';
import { needs } from '../../support/programs/program-path.ts';
import { waitUntil } from '../../support/wait-until.ts';

const READ_TOKEN = 'test-read-token';
/** Any text may be the id of a route. */
const HOSTILE = `<img src=x onerror=alert(1)>\u202e${'long'.repeat(20)}`;

describe('the dashboard in a browser', needs('chromium'), () => {
  let product: Product;
  let browser: Browser;
  let page: Page;
  let endVisits = async () => {};
  const complaints: string[] = [];

  beforeAll(async () => {
    browser = await startBrowser();
    product = await startProduct({
      world: 'plain',
      entry: TEST_ENTRY,
      mocks: 3,
      env: { ROUNDEL_READ_TOKEN: READ_TOKEN, SHOP_KEY: 'a-secret-of-the-shop' },
      config: (origins): ConfigDocument => ({
        pools: {
          shop: {
            backends: origins.map(({ url }, index) => ({ id: ['a', 'b', 'c'][index] ?? '', url })),
            strategy: { type: 'consistent-hash', key: ['path'] },
            health: {
              path: '/health',
              intervalMs: 2_000,
              timeoutMs: 2_000,
              fastIntervalMs: 50,
              rise: 1,
              fall: 3,
            },
          },
        },
        routes: [
          { id: HOSTILE, match: { paths: ['/cache/*'] }, pool: 'shop', cache: { enabled: true } },
          { id: 'rest', pool: 'shop' },
        ],
      }),
    });
    endVisits = visitAllAlong(`${product.url}/hello`);
    page = await browser.newPage({ viewport: { width: 1_280, height: 900 } });
    // The machine may be busy with other tests.
    page.setDefaultTimeout(120_000);
    page.on('console', (message) => {
      if (message.type() === 'error' || message.type() === 'warning') complaints.push(message.text());
    });
    page.on('pageerror', (error) => complaints.push(String(error)));
    await page.goto(await product.dashboard());
  });
  // A test that fails at a phone's width must not hide the menu from the next.
  beforeEach(() => page.setViewportSize({ width: 1_280, height: 900 }));
  afterAll(async () => {
    await endVisits();
    await browser?.close();
    await product?.stop();
  });

  async function signIn(token: string): Promise<void> {
    await page.getByLabel('Token').fill(token);
    await click('Sign in');
  }

  const show = (view: string) =>
    page.getByRole('navigation', { name: 'Views' }).getByText(view, { exact: true }).click();
  const click = (name: string) => page.getByRole('button', { name, exact: true }).click();
  const see = (text: string | RegExp) => page.getByText(text).first().waitFor();
  const expectSound = (view: string) => expectSoundPage(page, view);

  it('prompts for a token, and refuses a wrong one', async () => {
    await page.getByRole('heading', { name: 'Sign in' }).waitFor();
    expect(complaints).toEqual([]);
    await expectSound('sign-in');
    await signIn('wrong');
    await see('Invalid token.');
    // The browser itself logs the rejected call.
    complaints.length = 0;
    await signIn(product.adminToken);
    await page.getByRole('heading', { name: 'All is well' }).waitFor();
  });

  it('purges, and shows how many entries matched', async () => {
    for (const path of ['/cache/60?n=1', '/cache/60?n=2']) await (await fetch(product.url + path)).text();
    await show('Cache');
    await page.getByLabel('What to purge by').selectOption('Prefix');
    await page.getByLabel('Prefix', { exact: true }).fill(`${product.url}/cache/`);
    await click('Count first');
    await see('2 entries match. Nothing is purged yet.');
    await click('Purge');
    await see('Purged 2 entries');
  });

  it('deletes the keys of a namespace only after a confirmation', async () => {
    const key = (init = {}) => product.admin('/v1/kv/doomed/a', init);
    await key({ method: 'PUT', body: 'x' });
    await show('Cache');
    await page.getByLabel('What to purge by').selectOption('Key-value namespace');
    await page.getByLabel('Key-value namespace', { exact: true }).fill('doomed');
    await click('Purge');
    await see('1 entry matches. Nothing is purged yet.');
    expect((await key()).status).toBe(200);
    await click('Delete these keys now');
    await see('Purged 1 entry');
    expect((await key()).status).toBe(404);
  });

  it('shows the most requested URLs, and purges one from that list', async () => {
    const response = '200\nCache-Control: max-age=600\nRoundel-Cache-Tag: product-7,<b>sale</b>\n\nx';
    const path = `/cache/${'far/'.repeat(40)}down`;
    for (const origin of product.origins) origin.script({ on: `GET ${path}`, answer: response });
    for (let i = 0; i < 3; i++) await (await fetch(product.url + path)).text();
    await page.getByRole('rowheader', { name: '<b>sale</b>' }).waitFor();
    await expectSound('cache');
    await click(`Purge ${product.url}${path}`);
    await see('1 entry matches. Nothing is purged yet.');
    await click('Purge product-7');
    // Until the field has the tag, the count that is shown is that of the URL.
    await expect.poll(() => page.evaluate('document.activeElement.value')).toBe('product-7');
    await see('1 entry matches. Nothing is purged yet.');
    // The row has put the focus there.
    await page.keyboard.press('Enter');
    await see('Purged 1 entry');
    await click(`Purge ${product.url}/cache/60?n=`);
    await see('Query values are not recorded.');
    await page.keyboard.type('1');
    expect(await page.getByLabel('URL', { exact: true }).inputValue()).toBe(`${product.url}/cache/60?n=1`);
  });

  it('shows untrusted text as plain text', async () => {
    await page.getByRole('rowheader', { name: '<img src=x' }).waitFor();
    expect(await page.locator('img').count()).toBe(0);
    expect(await page.evaluate('document.documentElement.scrollWidth <= innerWidth')).toBe(true);
  });

  it('explains a request', async () => {
    await show('Explain');
    await page.getByLabel('URL').fill(`${product.url}/hello`);
    await click('Explain');
    await see('Goes to');
    expect(await page.getByRole('listitem').first().innerText()).toContain('rest');
    await page.getByText('Effective route').click();
    expect(JSON.parse(await page.getByLabel('Effective route').inputValue())).toHaveProperty('cache.enabled');
    await see('Routes skipped');
    await expectSound('explain');
  });

  it('changes the configuration by the editor, and goes back', async () => {
    const versionOf = async () =>
      ((await (await product.admin('/v1/config')).json()) as { version: number }).version;
    const before = await versionOf();
    await show('Configuration');
    const editor = page.getByLabel('Configuration', { exact: true });
    await editor.fill((await editor.inputValue()).replace('"id": "c"', '"id": "c", "weight": -1'));
    await see('must be at least 0');
    await editor.fill((await editor.inputValue()).replace('-1', '3'));
    await see(/Keys that move to another backend: \d/);
    await expectSound('configuration');
    await page.setViewportSize({ width: 1_366, height: 800 });
    await page.evaluate('scrollTo(0, 0)');
    for (const shown of ['Keys that move', 'pools.shop.backends[c].weight', 'Apply as']) {
      expect((await page.getByText(shown).boundingBox())?.y, shown).toBeLessThan(750);
    }
    await click(`Apply as version ${before + 1}`);
    await see(`Configuration ${before + 1} is in use.`);
    const versions = page.getByRole('list', { name: 'Versions' });
    await versions.getByText('Set weight of backend c in pool shop to 3.').getByRole('button').click();
    await versions.getByText('pools.shop.backends[c].weight set to 3').waitFor();
    await versions.getByText('Compare').first().click();
    await click(`Roll back to version ${before}`);
    await click('Roll back now');
    await page.getByRole('heading', { name: `Configuration ${before + 2}` }).waitFor();
    const { config } = (await (await product.admin('/v1/config')).json()) as { config: ConfigDocument };
    expect(config.pools?.shop?.backends?.map(({ weight }) => weight)).toEqual([
      undefined,
      undefined,
      undefined,
    ]);
  });

  it('warns of a change by another administrator, and shows what it would undo', async () => {
    const editor = page.getByLabel('Configuration', { exact: true });
    await editor.fill((await editor.inputValue()).replace('"path"', '"url"'));
    await product.admin('/v1/pools/shop', { method: 'PATCH', json: { overprovisioning: 2 } });
    await see(/was applied by admin while you edited/);
    await page.getByRole('button', { name: /^Compare with/ }).click();
    // What the other added is missing here, and stands where it would be lost.
    await see(/− "overprovisioning": 2/);
    await click('Discard my changes');
    expect(await editor.inputValue()).toContain('"overprovisioning": 2');
  });

  describe('the forms of a pool', () => {
    const headers = { 'X-Key': { secret: 'SHOP_KEY' } };
    const strategy = { type: 'maglev', key: ['path'], boundedLoad: 1.25 };
    let url: string;
    let first: object;
    let spare: object;
    const stored = async () => (await product.api.config()).config.pools?.spare;
    const field = (label: string) => page.getByRole('form').getByLabel(label, { exact: true });
    const invalidFields = () => page.locator('label:has([aria-invalid="true"])').allInnerTexts();
    const sharesOf = async (id: string) =>
      page
        .getByRole('form')
        .getByRole('row', { name: id })
        .getByRole('cell')
        .allInnerTexts()
        .then((cells) => cells.map(Number.parseFloat));
    const confirmation = (name: string) => page.getByRole('button', { name, exact: true });
    const closed = () => page.getByRole('form').waitFor({ state: 'detached' });
    /** Waits until the page has loaded the newest version, which the next form is based on. */
    const loaded = async () => see(`Each creates configuration ${(await product.api.config()).version + 1}.`);

    beforeAll(async () => {
      url = product.origins[2]?.url ?? '';
      first = { id: 'one', url, binding: 'ONE', maxInFlight: 7 };
      spare = { backends: [first], strategy, health: { path: '/health', headers } };
      await product.api.patchConfig({ pools: { spare } });
      await page.goto(`${await product.dashboard()}#pools/spare`);
      await page.getByRole('heading', { name: 'spare', exact: true }).waitFor();
    });
    afterAll(async () => {
      await product.api.patchConfig({ pools: { spare: null } });
    });

    it('adds a backend, and shows each mistake at its field', async () => {
      await click('Add backend');
      await field('ID').fill('one');
      await field('URL').fill('no URL');
      await field('Weight').fill('1,5');
      await click('Preview');
      await expect.poll(invalidFields).toEqual(['ID', 'URL', 'Weight']);
      expect(await page.getByRole('form').innerText()).not.toContain('string');
      await expectSound('add-backend-errors');
      // This id cannot be part of a URL's path.
      await field('ID').fill('..');
      await field('URL').fill(url);
      await field('Weight').fill('');
      await click('Preview');
      await expect.poll(invalidFields).toEqual(['ID']);
      expect(await confirmation('Add now').count()).toBe(0);
      await field('ID').fill('two');
      await page.getByText('More settings').click();
      await field('Binding').fill('TWO');
      await click('Preview');
      await confirmation('Add now').waitFor();
      await see(`"url": "${url}"`);
      await see('pools.spare.backends[1].binding');
      // The first configuration came from a file, which would replace the change.
      await page.getByRole('form').getByRole('note').waitFor();
      expect(await stored()).toEqual(spare);
      await expectSound('add-backend');
      await click('Add now');
      await closed();
      await page.getByRole('heading', { name: 'two', exact: true }).waitFor();
      expect(await stored()).toEqual({ ...spare, backends: [first, { id: 'two', url, binding: 'TWO' }] });
    });

    it('changes a weight only as previewed, and keeps a concurrent change', async () => {
      await click('Change weight');
      await field('Weight').fill('-1');
      await click('Preview');
      await expect.poll(invalidFields).toEqual(['Weight']);
      await field('Weight').fill('2');
      await click('Preview');
      await confirmation('Apply now').waitFor();
      await field('Weight').fill('3');
      await click('Preview');
      await confirmation('Apply now').waitFor();
      expect(await sharesOf('one')).toEqual([50, 25]);
      await expectSound('change-weight');

      // The other administrator is faster by a moment, so the page cannot know.
      const isChange = ({ pathname, search }: URL) => pathname.endsWith('/v1/config') && search === '';
      await page.route(isChange, async (route) => {
        if (route.request().method() === 'PATCH') await product.api.setBackend('spare', 'one', 'drain');
        await route.continue();
      });
      await click('Apply now');
      await page.getByRole('form').getByRole('alert').waitFor();
      await page.unroute(isChange);
      expect(complaints.splice(0)).toEqual([expect.stringContaining('412')]);
      await click('Preview');
      await click('Apply now');
      await closed();
      expect((await stored())?.backends).toMatchObject([
        { ...first, state: 'draining' },
        { id: 'two', weight: 3 },
      ]);
    });

    it('changes the strategy, with the settings that it needs and without those that it rejects', async () => {
      await loaded();
      await click('Change strategy');
      await page.getByRole('form').getByRole('combobox').selectOption('rendezvous');
      await field('Hash key').fill('cookie:id, nonsense');
      await click('Preview');
      await expect.poll(invalidFields).toEqual(['Hash key']);
      await field('Hash key').fill('cookie:id, url');
      await click('Preview');
      await confirmation('Apply now').waitFor();
      await expectSound('change-strategy');
      // The patch is still the same, but its preview is of another version.
      await product.api.patchConfig({ pools: { shop: { overprovisioning: 3 } } });
      await loaded();
      expect(await confirmation('Apply now').count()).toBe(0);
      await click('Preview');
      await click('Apply now');
      await closed();
      expect((await stored())?.strategy).toEqual({
        ...strategy,
        type: 'rendezvous',
        key: ['cookie:id', 'url'],
      });
      await loaded();
      await click('Change strategy');
      await page.getByRole('form').getByRole('combobox').selectOption('least-requests');
      await click('Preview');
      await see('pools.spare.strategy.boundedLoad');
      await click('Apply now');
      await closed();
      expect((await stored())?.strategy).toEqual({ type: 'least-requests' });
    });

    it('removes backends, warns of the last one, and offers to fill the empty pool', async () => {
      for (const [id, warnings] of [
        ['one', 0],
        ['two', 1],
      ] as const) {
        await loaded();
        await page.getByRole('rowheader', { name: id, exact: true }).getByRole('link').click();
        await page.getByRole('heading', { name: id, exact: true }).waitFor();
        await click('Remove');
        await confirmation('Remove now').waitFor();
        expect(await page.getByRole('form').getByRole('alert').count()).toBe(warnings);
        if (warnings > 0) await expectSound('remove-backend');
        await click('Remove now');
        await closed();
      }
      expect(await stored()).toEqual({ ...spare, strategy: { type: 'least-requests' }, backends: [] });
      await see('has no backend');
      await click('Add backend');
      await field('ID').waitFor();
    });

    it('warns before the only healthy backend is taken out, and shows no other in place of a removed one', async () => {
      const gone = { id: 'gone', url: await closedUrl() };
      const health = { path: '/health', intervalMs: 2_000, timeoutMs: 2_000, fall: 1 };
      await product.api.patchConfig({ pools: { spare: { backends: [{ id: 'up', url }, gone], health } } });
      await click('Cancel');
      await page.goto(`${await product.dashboard()}#pools/spare/up`);
      await page.getByRole('row', { name: /^gone unhealthy/ }).waitFor();
      const warning = page.getByRole('form').getByRole('alert');
      await click('Change weight');
      for (const [weight, warnings] of [
        ['2', 0],
        ['0', 1],
      ] as const) {
        await field('Weight').fill(weight);
        await click('Preview');
        await confirmation('Apply now').waitFor();
        expect(await warning.count()).toBe(warnings);
      }
      await click('Remove');
      await confirmation('Remove now').waitFor();
      expect(await warning.count()).toBe(1);
      await expectSound('remove-healthy-backend');
      await product.api.patchConfig({ pools: { spare: { backends: [gone] } } });
      await see('Backend “up” not found.');
      expect(await confirmation('Drain').count()).toBe(0);
    });
  });

  it('drains a backend, with the consequences before the click', async () => {
    await page.goto(`${await product.dashboard()}#pools/shop`);
    await page.getByRole('row', { name: /^b / }).getByRole('link').click();
    await click('Drain');
    await see('as it would be if you drain b');
    await see(/of the keys move: /);
    await expectSound('pools');
    await click('Drain now');
    await page.getByRole('row', { name: /^b draining/ }).waitFor();
  });

  const redis = async (...json: string[]) =>
    (await product.api.json<{ result: unknown }>('/redis/carts', { method: 'POST', json })).result;

  it('lists namespaces, and edits a Redis hash without losing its type, its TTL or a concurrent write', async () => {
    await redis('HSET', 'cart-7', 'apples', '2');
    await redis('EXPIRE', 'cart-7', '3600');
    const expiry = await redis('PEXPIRETIME', 'cart-7');
    await show('Data');
    await page.getByRole('navigation', { name: 'Namespaces' }).getByText('carts').waitFor();
    await page.getByRole('link', { name: 'cart-7' }).click();
    await see(/\d+ min left/);
    const value = page.getByLabel(/^Value/);
    const edit = async () => value.fill((await value.inputValue()).replace('"2"', '"3"'));
    await edit();
    await expectSound('data');
    await redis('HSET', 'cart-7', 'pears', '1');
    expect(complaints).toEqual([]);
    await click('Save');
    await click('Reload');
    // The browser itself reports the 412.
    expect(complaints.splice(0)).toEqual([expect.stringContaining('412')]);
    await expect.poll(() => value.inputValue()).toContain('pears');
    await edit();
    await click('Save');
    await see('Saved.');
    expect(await redis('HGETALL', 'cart-7')).toEqual(['apples', '3', 'pears', '1']);
    expect(await redis('PEXPIRETIME', 'cart-7')).toBe(expiry);
  });

  it('downloads the exact bytes of a value', async () => {
    const body = Uint8Array.of(0, 255, 60, 10);
    await product.admin('/v1/kv/files/a%20b.bin', { method: 'PUT', body });
    await page.goto(`${await product.dashboard()}#data/files`);
    await page.getByRole('link', { name: 'a b.bin' }).click();
    const [file] = await Promise.all([page.waitForEvent('download'), page.getByText(/^Download/).click()]);
    expect(file.suggestedFilename()).toBe('a b.bin');
    expect(await readFile(await file.path())).toEqual(Buffer.from(body));
    expect(complaints).toEqual([]);
  });

  it('recovers a shard that has lost its majority, with its keys', async () => {
    const shard = (await product.api.shards()).find(({ holds, entries }) => holds === 'pairs' && entries);
    const backups =
      shard?.members.flatMap(({ id }, index) => (id === shard.primary ? [] : [{ id, index }])) ?? [];
    // Or the first would be readmitted before the second is lost.
    for (const { id: name } of backups) {
      await product.faults('POST', {
        binding: 'SHARD_REPLICA',
        name,
        fault: { type: 'unreachable' },
        methods: ['deliver'],
      });
    }
    for (const { index } of backups) {
      await product.api.text(`/v1/shards/${shard?.id}/members/${index}/lost`, {
        method: 'POST',
        json: { force: true },
      });
    }
    await product.faults('DELETE');
    await page.goto(`${await product.dashboard()}#shards/${shard?.id}`);
    await see('storage lost');
    expect(await page.getByRole('columnheader', { name: /^Replica \d/ }).count()).toBe(3);
    await expectSound('shards');
    await click('Recover');
    await click('Recover now');
    await see(/^Writes up to .* are kept/);
    await waitUntil(async () => (await product.api.shardJob()).job === null);
    expect(await redis('HINCRBY', 'cart-7', 'apples', '1')).toBe(4);
  });

  it('shows how far a change of the shards is', async () => {
    await product.api.patchConfig({ shards: { cache: { replicas: 1, warmSeconds: 3_600 } } });
    await show('Shards');
    await see('Moving the cache');
    await see('Not available: the new shards are already in use.');
    await expectSound('shards-job');
    await product.api.patchConfig({ shards: { cache: { warmSeconds: 0 } } });
    await page.getByRole('heading', { name: 'Resharding' }).waitFor({ state: 'detached' });
  });

  it('shows a killed backend, with the reason and what to do', async () => {
    await page.emulateMedia({ colorScheme: 'dark' });
    await show('Overview');
    await product.origins[0]?.stop();
    await page.getByRole('heading', { name: /^Backend shop\/a is unhealthy|^Pool shop/ }).waitFor();
    const kind = (await product.api.status()).problems.some(isUrgent) ? 'is-bad' : 'is-warn';
    await page.locator(`.status-banner.${kind}`).waitFor();
    const problems = page.getByRole('list', { name: 'Problems, worst first' });
    await problems.getByText(/shop\/a is unhealthy: .*connection|connection.*\(shop\/a\)/i).waitFor();
    await problems
      .getByText(/Start or repair the server/)
      .first()
      .waitFor();
    await page.getByRole('row', { name: /a unhealthy/ }).waitFor();
    expect(await page.title()).toMatch(/^✕ /);
    await expectSound('overview');
  });

  it('groups the problems of a large pool, filters it, and keeps its explanation short', async () => {
    const [dead, live] = [await closedUrl(), product.origins[1]?.url];
    const backends = Array.from({ length: 200 }, (_, i) => ({
      id: `web-${i}`,
      url: `${i % 8 === 0 ? dead : live}/${i}`,
    }));
    const health = { path: '/', intervalMs: 8_000, timeoutMs: 8_000, fall: 1 };
    await product.api.patchConfig({ pools: { shop: { backends, health } } });
    await page.getByRole('heading', { name: /^25 of 200 backends down in pool shop/ }).waitFor();
    await page.setViewportSize({ width: 360, height: 900 });
    await page.getByRole('link', { name: '22 more' }).waitFor();
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(360);
    await page.setViewportSize({ width: 1_280, height: 900 });
    await page.getByRole('link', { name: 'Open the pool' }).click();
    await page.getByRole('heading', { name: 'shop', exact: true }).waitFor();
    await page.getByLabel('Filter by state').selectOption('unhealthy (25)');
    await page.getByLabel('Filter backends').fill('web-19');
    await see('1 of 200 match');
    expect(await page.getByRole('rowheader').allInnerTexts()).toEqual(['web-192']);
    await show('Explain');
    await click('Explain');
    await see('Show all 200 candidates');
    expect(await page.evaluate('document.documentElement.scrollHeight')).toBeLessThan(1_400);
  });

  it('gives a reader no buttons that change something', async () => {
    await click('Sign out');
    await signIn(READ_TOKEN);
    await show('Pools');
    await page.getByRole('heading', { name: 'shop' }).waitFor();
    const buttons = page
      .getByRole('main')
      .getByRole('button')
      .filter({ hasNotText: /Show all|Details|more change/ });
    expect(await buttons.allInnerTexts()).toEqual([]);
    expect(await page.getByRole('link', { name: 'Data' }).count()).toBe(0);
    await show('Cache');
    await page.getByRole('rowheader', { name: 'product-7' }).waitFor();
    expect(await page.getByRole('main').getByRole('button').allInnerTexts()).toEqual([]);
  });

  it('did all of that without a browser console error', () => {
    expect(complaints).toEqual([]);
  });

  it('reports when the edge stops responding, and keeps the last data', async () => {
    await product.kill9();
    await see(/No response from the edge/);
    await page.getByRole('rowheader', { name: 'product-7' }).waitFor();
  });
});
