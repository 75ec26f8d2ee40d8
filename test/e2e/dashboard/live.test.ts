// The dashboard on a site that has visitors, with refreshes between an operator's steps: what is open or typed stays, no
// double click confirms, and times are those of the events. It runs as on Cloudflare, with replicas in several regions.
// @module-tag slow
import type { Browser, Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { WallClock } from '../../../dashboard/words/times.ts';
import { startBrowser } from '../../support/clients/browser.ts';
import { refreshesOf, visitAllAlong } from '../../support/clients/live-page.ts';
import { expectSoundPage } from '../../support/clients/sound-page.ts';
import { type Product, startProduct } from '../../support/product/product.ts';
import { needs } from '../../support/programs/program-path.ts';
import { LONG_EJECTION, waitUntil } from '../../support/wait-until.ts';

const PHONE = { width: 390, height: 700 };
const POLL = { timeout: 60_000 };
const clock = new WallClock('UTC');

describe('the dashboard of a site with visitors', needs('chromium'), () => {
  let product: Product;
  let browser: Browser;
  let page: Page;
  let endVisits = async () => {};
  const errors: string[] = [];

  beforeAll(async () => {
    browser = await startBrowser();
    product = await startProduct({
      world: 'cloudflare',
      mocks: 3,
      config: (origins) => {
        const [a, b, c] = origins.map(({ url }, index) => ({ id: 'abc'.charAt(index), url }));
        const health = { path: '/health', intervalMs: 1_000, timeoutMs: 1_000, fall: 1, rise: 1 };
        const pool = (...backends: (typeof a)[]) => ({
          backends: backends.flatMap((one) => one ?? []),
          health,
        });
        return {
          pools: {
            web: { ...pool(a, b), strategy: { type: 'weighted-round-robin' }, outlier: LONG_EJECTION },
            spare: pool(c),
          },
          routes: [{ id: 'site', pool: 'web' }],
          shards: { regions: ['weur', 'enam', 'apac'] },
        };
      },
    });
    await product.admin('/v1/kv/notes/a', { method: 'PUT', body: 'stored' });
    endVisits = visitAllAlong(`${product.url}/hello`);
    page = await browser.newPage({ timezoneId: 'UTC', hasTouch: true });
    // The machine may be busy with other tests.
    page.setDefaultTimeout(60_000);
    page.on('pageerror', (error) => errors.push(String(error)));
    await open('overview');
    await signIn(product.adminToken);
  });
  beforeEach(() => page.setViewportSize({ width: 1_280, height: 900 }));
  afterAll(async () => {
    await endVisits();
    await browser?.close();
    await product?.stop();
  });

  const open = async (hash: string) => page.goto(`${await product.dashboard()}#${hash}`);
  const button = (name: string | RegExp) => page.getByRole('button', { name, exact: true });
  const heading = (name: string) => page.getByRole('heading', { name, exact: true });
  const see = (text: string | RegExp) => page.getByText(text).first().waitFor();
  const refreshes = () => refreshesOf(page);
  const version = async () => (await product.api.config()).version;
  const stateFact = async () =>
    (await page.locator('dt:text-is("State") + dd').innerText()).replaceAll(/\s+/g, ' ');
  const eventsOf = async (type: string) =>
    (await product.api.events({ limit: 1_000 })).events.filter((event) => event.type === type);
  async function signIn(token: string): Promise<void> {
    await page.getByLabel('Token').fill(token);
    await button('Sign in').click();
  }
  /** Dismisses the next dialog, and returns its type. */
  const refusedDialog = () =>
    page.waitForEvent('dialog').then((dialog) => dialog.dismiss().then(() => dialog.type()));

  it("keeps a phone's menu open until a view is chosen", async () => {
    await page.setViewportSize(PHONE);
    await page.getByRole('button', { name: 'Overview' }).click();
    await refreshes();
    const shards = page.getByRole('navigation', { name: 'Views' }).getByText('Shards');
    expect(await shards.isVisible()).toBe(true);
    await shards.click();
    await shards.waitFor({ state: 'hidden' });
  });

  it('shows the replicas by region', async () => {
    await open('shards');
    await page.getByRole('cell', { name: 'primary' }).first().waitFor();
    expect(await page.getByRole('columnheader').allInnerTexts()).toEqual(
      expect.arrayContaining(['weur', 'enam', 'apac']),
    );
    await see(/^apac, (primary|backup)/);
    expect(await page.getByRole('main').innerText()).not.toContain('one disk');
    await expectSoundPage(page, 'shards-regions');
  });

  it('stays with its pool and backend, and with what is typed, while others fail', async () => {
    await open('pools');
    await heading('a').waitFor();
    await button('Change weight').click();
    await page.getByLabel('Weight', { exact: true }).fill('7');
    const others = product.origins.slice(1);
    for (const origin of others) origin.script({ on: '/health', answer: '503' });
    onTestFinished(async () => {
      for (const origin of others) origin.reset();
      await waitUntil(async () => (await product.api.status()).problems.length === 0);
    });
    await page.getByRole('row', { name: /^b unhealthy/ }).waitFor();
    await page.getByRole('link', { name: /has an error spare/ }).waitFor();
    await refreshes();
    expect([await heading('web').count(), await heading('a').count()]).toEqual([1, 1]);
    expect(await page.getByLabel('Weight', { exact: true }).inputValue()).toBe('7');
  });

  it('keeps drafts across views and an expired session, and asks before it loses them', async () => {
    const [editor, value] = [page.getByLabel('Configuration', { exact: true }), page.getByLabel(/^Value/)];
    await open('data/notes/a');
    await value.fill('edited');
    await open('configuration');
    const draft = (await editor.inputValue()).replace('"id": "a"', '"id": "a", "weight": 2');
    await editor.fill(draft);
    await open('pools');
    await refreshes();
    await page.route(
      '**/v1/status',
      (route) => route.continue({ headers: { authorization: 'Session over' } }),
      { times: 1 },
    );
    await signIn(product.adminToken);
    await heading('web').waitFor();
    expect(await Promise.all([refusedDialog(), page.evaluate('location.reload()')])).toContain(
      'beforeunload',
    );
    expect(await Promise.all([refusedDialog(), button('Sign out').click()])).toContain('confirm');
    await open('data/notes/a');
    expect(await value.inputValue()).toBe('edited');
    await button('Discard my changes').click();
    await open('configuration');
    expect(await editor.inputValue()).toBe(draft);
    await button('Discard my changes').click();
  });

  it('checks a draft again once it is online, and never says that a check was applied', async () => {
    await open('configuration');
    const editor = page.getByLabel('Configuration', { exact: true });
    await page.context().setOffline(true);
    onTestFinished(() => page.context().setOffline(false));
    await editor.fill((await editor.inputValue()).replace('"id": "a"', '"id": "a", "maxInFlight": 99'));
    await see('not checked');
    expect(await page.getByRole('main').innerText()).not.toMatch(/may have been applied/);
    await page.context().setOffline(false);
    await button(/^Apply as/).click();
    await see(/^Configuration \d+ is in use/);
  });

  describe('an action that needs a confirmation', () => {
    /** Both presses are sent at once, so that a busy machine cannot space them out. */
    const REPEATS: Readonly<Record<string, (first: Locator) => Promise<unknown>>> = {
      'a double click': (first) => first.dblclick(),
      'two taps': (first) =>
        first.evaluate(async (element) => {
          element.click();
          await new Promise((resolve) => element.ownerDocument.defaultView.requestAnimationFrame(resolve));
          element.click();
        }),
    };
    /** Returns the calls that would change something. They do not reach the edge. */
    async function holdChanges(): Promise<string[]> {
      const held: string[] = [];
      await page.route('**/v1/**', (route) => {
        const call = `${route.request().method()} ${route.request().url()} ${route.request().postData()}`;
        if (/^GET|dryRun/.test(call)) return route.continue();
        held.push(call);
        return route.abort();
      });
      onTestFinished(() => page.unrouteAll({ behavior: 'ignoreErrors' }));
      return held;
    }

    it.for([
      ['shards/0', 'Resync 1', 'Resync 1 now'],
      ['configuration/2', 'Roll back to version 2', 'Roll back now'],
      ['pools/web/a', 'Drain', 'Drain now'],
      ['cache', 'Purge', 'Purge everything now'],
    ] as const)('in %s is only armed by a double click or two taps', async ([view, first, second]) => {
      const held = await holdChanges();
      for (const [name, repeat] of Object.entries(REPEATS)) {
        await open('explain');
        await heading('Explain').waitFor();
        await open(view);
        if (view === 'cache') await page.getByLabel('What to purge by').selectOption('all');
        await button(first).click({ trial: true });
        await repeat(button(first));
        await button(second).click({ trial: true });
        expect(held, name).toEqual([]);
      }
      await button(second).click();
      await expect.poll(() => held, POLL).toHaveLength(1);
    });

    it('is not confirmed by an Enter key that is held down', async () => {
      const held = await holdChanges();
      await open('shards/0');
      await button('Resync 2').focus();
      await page.keyboard.down('Enter');
      await expect.poll(() => button('Resync 2 now').isEnabled(), POLL).toBe(true);
      await page.keyboard.down('Enter');
      await page.keyboard.up('Enter');
      await refreshes();
      expect(held).toEqual([]);
      await page.keyboard.press('Enter');
      await expect.poll(() => held, POLL).toHaveLength(1);
    });
  });

  it('brings a panel into view on a phone, and names a rollback', async () => {
    const isInView = (name: string) => async () => {
      const { y = -1 } = (await heading(name).boundingBox()) ?? {};
      return y >= 0 && y < PHONE.height;
    };
    await page.setViewportSize(PHONE);
    await open('pools/web');
    await page.getByRole('rowheader', { name: 'b', exact: true }).getByRole('link').click();
    await expect.poll(isInView('b'), POLL).toBe(true);
    await open('configuration');
    const versions = page.getByRole('list', { name: 'Versions' });
    await versions.locator('a[href="#configuration/2"]').click();
    await button('Roll back to version 2').waitFor();
    await expect.poll(isInView('Rollback to version 2'), POLL).toBe(true);
    await page.setViewportSize({ width: 1_280, height: 900 });
    const overflow = await button('Roll back to version 2').evaluate(
      (one) => one.scrollWidth - one.clientWidth,
    );
    expect(overflow).toBeLessThanOrEqual(0);
    await button('Roll back to version 2').click();
    await button('Roll back now').click();
    await versions.getByText('rollback to version 2').waitFor();
  });

  it('follows a new backend with its share, dates its drain, and lists both among the events', async () => {
    await page.setViewportSize(PHONE);
    const shares = async () =>
      (await page.locator('.share:visible').allInnerTexts()).map((text) => Number.parseFloat(text));
    const json = { url: product.origins[2]?.url, weight: 2 };
    await product.admin('/v1/pools/web/backends/new', { method: 'PUT', json });
    await open('pools/web/new');
    await expect
      .poll(async () => Math.abs(((await shares())[2] ?? 0) - 50), { timeout: 30_000 })
      .toBeLessThan(10);
    const { createdAt } = await product.api.setBackend('web', 'new', 'drain');
    await expect.poll(stateFact, POLL).toContain(`draining since ${clock.time(createdAt)}`);
    await product.admin('/v1/pools/web/backends/new', { method: 'DELETE' });
    await open('pools/web');
    await expect.poll(async () => (await shares()).length, POLL).toBe(2);
    expect((await shares()).reduce((sum, share) => sum + share)).toBeCloseTo(100, 0);
    for (const verb of ['added', 'drained', 'removed']) await see(`${verb} backend new`);
  });

  it('dates an ejection and its end by their events', async () => {
    await open('pools/web/b');
    const brokenAt = Date.now();
    product.origins[1]?.script({ on: '/hello', answer: '500' });
    await waitUntil(async () =>
      (await eventsOf('backend-ejected')).some(({ subject }) => subject === 'web/b'),
    );
    const [ejection] = (await eventsOf('backend-ejected')).slice(-1);
    const ejected = `ejected since ${clock.time(ejection?.at ?? 0)}, for another`;
    await expect.poll(stateFact, POLL).toContain(ejected);
    await refreshes();
    expect(await stateFact()).toContain(ejected);
    await open('overview');
    const sentences = page.locator('.problems > li > p:first-of-type');
    await sentences.first().waitFor();
    expect(await sentences.allInnerTexts()).not.toContain('');
    product.origins[1]?.reset();
    await product.api.setBackend('web', 'b', 'enable');
    await open('pools/web/b');
    await see('web/b was enabled by admin');
    await expect.poll(stateFact, POLL).not.toContain('ejected');
    const [enabled] = await eventsOf('backend-enabled');
    // It counts as failing for a while, and then as healthy from the end of that problem.
    const isDatedSince = async () => {
      const [fact, { history = [] }] = [await stateFact(), await product.api.status()];
      const ends = history.filter(({ since }) => since >= brokenAt - 10_000).map(({ endedAt }) => endedAt);
      return [enabled?.at ?? 0, ...ends].some((at) => fact.includes(`since ${clock.time(at)}`));
    };
    await expect.poll(isDatedSince, POLL).toBe(true);
  });

  it('finds an old event behind more than a page of newer ones', async () => {
    const first = await version();
    for (let batch = 0; batch < 11; batch++) {
      const events = Array.from({ length: 100 }, (_, i) => ({
        at: Date.now(),
        type: 'server-started',
        subject: `${batch}-${i}`,
        detail: { server: 'other' },
      }));
      expect((await product.admin('/v1/events', { method: 'POST', json: { events } })).status).toBe(204);
    }
    await open('overview');
    await page.reload();
    const old = page.getByText(`Configuration ${first} is active`);
    await button('Show older events').waitFor();
    expect(await old.count()).toBe(0);
    await button('Show older events').click();
    await old.waitFor();
    await refreshes();
    expect(await old.isVisible()).toBe(true);
  });

  it('keeps an event whose details are open while newer ones arrive', async () => {
    await product.admin('/v1/pools/spare', { method: 'PATCH', json: { timeouts: { idleMs: 77_000 } } });
    await product.admin('/v1/pools/spare', { method: 'PATCH', json: { timeouts: { idleMs: 78_000 } } });
    await page.reload();
    const event = page.locator('.events > li', {
      hasText: `Configuration ${(await version()) - 1} is active`,
    });
    await event.getByRole('button', { name: 'Details' }).click();
    const events = Array.from({ length: 12 }, (_, i) => ({
      at: Date.now(),
      type: 'clock-set-back',
      subject: `server-${i}`,
      detail: { backMs: (i + 1) * 1_000 },
    }));
    await product.admin('/v1/events', { method: 'POST', json: { events } });
    await see('set back by 12 s');
    expect(await event.innerText()).toContain('idleMs');
  });

  it('words a refused purge and a refused token for their forms, and clears the title at sign-out', async () => {
    await open('cache');
    await page.getByLabel('What to purge by').selectOption('urls');
    await page.getByLabel('URL', { exact: true }).fill('/a');
    await button('Purge').click();
    expect(await page.getByRole('alert').innerText()).not.toContain('urls[0]');
    await product.origins[2]?.stop();
    await expect.poll(() => page.title(), POLL).toMatch(/^✕/);
    await button('Sign out').click();
    await expect.poll(() => page.title(), POLL).toBe('Roundel');
    await signIn('10 €');
    await see('Invalid token.');
    expect(errors).toEqual([]);
  });
});
