// docs/site-rules.md, "Coming from another product": requests show that each row does what the directive does there. The rows
// are read from the page. Each has a route, a host and a pool of its own, in one configuration.
import { type ClientRequest, request as httpRequest } from 'node:http';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { mergePatch } from '../../core/config/merge-patch.ts';
import type { ConfigDocument } from '../../core/config/schema/schema.ts';
import type { LedgerEntry } from '../../origin-mock/ledger.ts';
import type { ScriptInput } from '../../origin-mock/script.ts';
import { closedUrl } from '../support/closed-url.ts';
import { fromClient, type Product, startProduct } from '../support/product.ts';
import { type ForeignRow, foreignRows } from '../support/rows-of-other-products.ts';
import { waitUntil } from '../support/wait-until.ts';
import { type Answer, type Ask, askEdge } from './ask-edge.ts';

interface Change {
  /** By field: instead of the row's numbers, where those would take too many requests or too much time. */
  readonly numbers?: Readonly<Record<string, number>>;
  /** More for the route, and for the row's backend. */
  readonly route?: object;
  readonly backend?: object;
  /** The backend beside the row's. */
  readonly other?: object;
  /** In place of both, for the origin at this URL. */
  readonly backends?: (url: string) => readonly object[];
}

interface Trial {
  /** Finds the rows by their right column. The first trial that fits counts. */
  readonly fits: RegExp;
  readonly change?: Change;
  run(site: Site): Promise<void>;
}

const closed = await closedUrl();
const disabled = { state: 'disabled' };
const ids = ['a', 'b', 'c'] as const;
let product: Product;
let paths = 0;
const newPath = () => `/tried/${++paths}`;
const held: ClientRequest[] = [];
/** Plain workerd notices only clients that reset the connection. */
const letGo = () => {
  for (const request of held.splice(0)) request.socket?.resetAndDestroy();
};

/** The route of one row: its pool has the backends "a" and "b", which is the row's own, and the pool "other" has "c". */
class Site {
  readonly name: string;
  readonly row: ForeignRow;

  constructor(name: string, row: ForeignRow) {
    this.name = name;
    this.row = row;
  }

  get host(): string {
    return `${this.name}.test`;
  }

  ask(what?: Ask): Promise<Answer> {
    return askEdge(product.url, this.host, what);
  }

  /** The backends that answer so many requests, one after the other. */
  async chosen(count: number, what?: Ask): Promise<string[]> {
    const chosen: string[] = [];
    for (let i = 0; i < count; i++) {
      const { status, headers } = await this.ask(what);
      chosen.push(status === 200 ? String(headers['roundel-backend']).replace(/.*\//, '') : String(status));
    }
    return chosen;
  }

  /** Begins a request that stays unanswered until the end of the test. Returns its backend. */
  async hold(): Promise<string> {
    const path = newPath();
    script({ on: path, fault: 'hang' });
    const { hostname, port } = new URL(product.url);
    const request = httpRequest({ hostname, port, path, headers: { host: this.host }, agent: false });
    request.on('error', () => {}).end();
    held.push(request);
    return waitUntil(() => ids.find((_, i) => entriesAt(i, path).length > 0));
  }

  /** Asks until the cache answers. */
  async hit(what: Ask): Promise<Answer> {
    return waitUntil(async () => {
      const answer = await this.ask(what);
      return /; hit/.test(String(answer.headers['cache-status'])) ? answer : null;
    });
  }
}

const script = (...scripts: ScriptInput[]) => {
  for (const origin of product.origins) origin.script(...scripts);
};
const entriesAt = (origin: number, on: string): readonly LedgerEntry[] =>
  product.origins[origin]?.ledger.entries({ on }) ?? [];
const entries = (on: string) => ids.flatMap((_, i) => entriesAt(i, on));
/** What an origin got in this header for a request. */
async function received(site: Site, name: string, headers: Record<string, string> = {}): Promise<string> {
  const path = newPath();
  await site.ask({ path, headers });
  const fields = entries(path)[0]?.fields ?? [];
  return fields.find(([known]) => known.toLowerCase() === name)?.[1] ?? '';
}

const statuses = async (site: Site, asks: readonly Ask[]) => {
  const seen: number[] = [];
  for (const what of asks) seen.push((await site.ask(what)).status);
  return seen;
};
const from = (ip: string): Ask => ({ headers: fromClient(ip) });

const always = (id: string) => async (site: Site) => expect(await site.chosen(4)).toEqual([id, id, id, id]);

/** Requests with the same key go to one backend, and keys are spread over both. */
const byKey = (askWith: (key: number) => Ask) => async (site: Site) => {
  const seen = new Set<string>();
  for (let key = 1; key <= 12; key++) {
    const [first = '', second] = await site.chosen(2, askWith(key));
    expect(second).toBe(first);
    seen.add(first);
  }
  expect([...seen].sort()).toEqual(['a', 'b']);
};

const redirects = (path: string, to: (host: string) => string) => async (site: Site) => {
  const { status, headers } = await site.ask({ path });
  expect([status, headers.location]).toEqual([
    /"status": 301/.test(site.row.here) ? 301 : 302,
    to(site.host),
  ]);
};

const cached = (answer: string) => async (site: Site) => {
  const path = newPath();
  script({ on: path, answer });
  const { status, headers } = await site.hit({ path });
  expect([status, headers['set-cookie']]).toEqual([Number(answer.slice(0, 3)), undefined]);
};

/** Backend "b" fails until it is ejected, after so many requests. */
const ejectsAfter = (failures: number) => async (site: Site) => {
  const path = newPath();
  product.origins[1]?.script({ on: path, answer: '503' });
  await site.chosen(4 * failures, { path });
  expect(entriesAt(1, path).length).toBe(failures);
};

const TRIALS: readonly Trial[] = [
  {
    fits: /"stripPathPrefix": "\/api"/,
    async run(site) {
      const path = newPath();
      expect((await site.ask({ path: `/api${path}` })).status).toBe(200);
      expect(entries(path)).toHaveLength(1);
      expect((await site.ask({ path })).status).toBe(404);
    },
  },
  {
    fits: /"cookies": \{"beta": "1"\}/,
    async run(site) {
      expect(await site.chosen(1, { headers: { cookie: 'a=1; beta=1' } })).toEqual(['c']);
      expect((await site.ask()).status).toBe(404);
    },
  },
  {
    fits: /"match": \{"headers": \{"X-Beta": "1"\}/,
    run: async (site) =>
      expect(await statuses(site, [{ headers: { 'x-beta': '1' } }, {}])).toEqual([200, 404]),
  },
  {
    fits: /\{"match": \{"paths": \["\/static\/\*"\]\}\}/,
    run: async (site) =>
      expect(await statuses(site, [{ path: '/static/a' }, { path: '/a' }])).toEqual([200, 404]),
  },
  { fits: /https:\/\/\{host\}/, run: redirects('/a%20b?c=1', (host) => `https://${host}/a%20b?c=1`) },
  { fits: /\/new\/\{path\.1\}/, run: redirects('/old/a/b?c=1', () => '/new/a/b?c=1') },
  { fits: /https:\/\/new\.example/, run: redirects('/a/b?c=1', () => 'https://new.example/a/b?c=1') },
  {
    fits: /"respond": \{"body": "User-agent: \*"\}/,
    async run(site) {
      const { status, body } = await site.ask({ path: '/robots.txt' });
      expect([status, body.toString()]).toEqual([200, 'User-agent: *']);
    },
  },
  {
    fits: /"errorPages": \{"503"/,
    change: { backend: disabled, other: disabled },
    async run(site) {
      const { status, body } = await site.ask();
      expect([status, body.toString()]).toEqual([503, '<h1>Back soon</h1>']);
    },
  },
  {
    fits: /"errorPages"/,
    change: { route: { deny: ['192.0.2.0/24'] } },
    async run(site) {
      const path = newPath();
      script({ on: path, fault: 'reset' });
      const failed = await site.ask({ path });
      expect([failed.status, failed.body.toString()]).toEqual([502, expect.stringContaining('Sorry')]);
      const refused = await site.ask(from('192.0.2.1'));
      expect([refused.status, refused.body.toString() === 'Sorry']).toEqual([
        403,
        /"4xx"/.test(site.row.here),
      ]);
    },
  },
  {
    fits: /"allow": \["10/,
    run: async (site) =>
      expect(await statuses(site, [from('10.1.2.3'), from('192.0.2.1')])).toEqual([200, 403]),
  },
  {
    fits: /"deny": \["192/,
    run: async (site) =>
      expect(await statuses(site, [from('10.1.2.3'), from('192.0.2.1')])).toEqual([200, 403]),
  },
  {
    fits: /"rateLimit"/,
    change: { numbers: { requests: 2, windowSeconds: 3_600 } },
    async run(site) {
      const asks = ['10.0.0.1', '10.0.0.1', '10.0.0.1', '10.0.0.2'].map(from);
      expect(await statuses(site, asks)).toEqual([200, 200, 429, 200]);
    },
  },
  {
    fits: /"basicAuth"/,
    async run(site) {
      const { status, headers } = await site.ask();
      const realm = /"realm": ("\w+")/.exec(site.row.here)?.[1] ?? '"';
      expect([status, headers['www-authenticate']]).toEqual([
        401,
        expect.stringContaining(`Basic realm=${realm}`),
      ]);
    },
  },
  { fits: /"statusTtlSeconds": \{"404"/, run: cached('404\n\nnone') },
  { fits: /"defaultTtlSeconds"/, run: cached('200\n\nx') },
  { fits: /"setCookie": "strip"/, run: cached('200\nCache-Control: max-age=60\nSet-Cookie: a=1\n\nx') },
  // Stale as soon as it is stored.
  { fits: /"staleWhileRevalidateSeconds"/, run: cached('200\nCache-Control: max-age=30\nAge: 40\n\nx') },
  {
    fits: /"key": \{"headers": \["X-Currency"\]\}/,
    async run(site) {
      const path = newPath();
      script({ on: path, answer: '200\nCache-Control: max-age=60\n\nx' });
      await site.hit({ path, headers: { 'x-currency': 'EUR' } });
      const other = await site.ask({ path, headers: { 'x-currency': 'USD' } });
      expect(other.headers['cache-status']).toMatch(/; fwd=/);
    },
  },
  { fits: /"cache": \{"enabled": true\}/, run: cached('200\nCache-Control: max-age=60\n\nx') },
  {
    fits: /"cache": \{"enabled": false\}/,
    async run(site) {
      const path = newPath();
      script({ on: path, answer: '200\nCache-Control: max-age=60\n\nx' });
      await site.chosen(3, { path });
      expect(entries(path)).toHaveLength(3);
    },
  },
  {
    fits: /"removeHeaders": \["Cookie"\]/,
    run: async (site) => expect(await received(site, 'cookie', { cookie: 'a=1' })).toBe(''),
  },
  { fits: /"X-Site": "shop"/, run: async (site) => expect(await received(site, 'x-site')).toBe('shop') },
  {
    fits: /"X-Frame-Options"/,
    run: async (site) => expect((await site.ask()).headers['x-frame-options']).toBe('DENY'),
  },
  {
    fits: /"trustedProxies"/,
    async run(site) {
      const told = (ip: string) =>
        received(site, 'x-forwarded-for', { ...fromClient(ip), 'x-forwarded-for': '192.0.2.7' });
      expect(await told('10.0.0.1')).toContain('192.0.2.7');
      expect(await told('198.51.100.1')).not.toContain('192.0.2.7');
    },
  },
  { fits: /"passHost"/, run: async (site) => expect(await received(site, 'host')).toBe(site.host) },
  {
    fits: /"mirror"/,
    async run(site) {
      const path = newPath();
      expect(await site.chosen(1, { path })).not.toEqual(['c']);
      await waitUntil(() => entriesAt(2, path).length === 1);
    },
  },
  {
    fits: /"split"/,
    async run(site) {
      const chosen = [];
      for (let i = 0; i < 100; i++) chosen.push(...(await site.chosen(1, from(`10.0.1.${i}`))));
      const share = chosen.filter((id) => id === 'c').length / 100;
      expect(share).toBeGreaterThan(0.03);
      expect(share).toBeLessThan(0.25);
    },
  },
  { fits: /"priority": 1/, run: always('a') },
  { fits: /"state": "(disabled|draining)"/, run: always('a') },
  { fits: /"first-available"/, run: always('a') },
  { fits: /"preferRegion"/, run: always('b') },
  { fits: /"fallbackPool"/, change: { backend: disabled, other: disabled }, run: always('c') },
  {
    fits: /"weight": 2/,
    run: async (site) => expect((await site.chosen(6)).sort()).toEqual(['a', 'a', 'b', 'b', 'b', 'b']),
  },
  {
    fits: /"type": "weighted-round-robin"/,
    run: async (site) => expect((await site.chosen(4)).sort()).toEqual(['a', 'a', 'b', 'b']),
  },
  {
    fits: /"queue"/,
    change: { numbers: { maxInFlight: 1, timeoutMs: 60_000 }, other: disabled },
    async run(site) {
      expect(await site.hold()).toBe('b');
      const later = site.chosen(1);
      const meanwhile = product.admin('/v1/status').then(() => 'waits');
      expect(await Promise.race([later, meanwhile])).toBe('waits');
      letGo();
      expect(await later).toEqual(['b']);
    },
  },
  {
    fits: /"maxInFlight"/,
    change: { numbers: { maxInFlight: 1 } },
    async run(site) {
      expect([await site.hold(), await site.hold()].sort()).toEqual(['a', 'b']);
      await always('a')(site);
    },
  },
  {
    fits: /"least-requests"/,
    async run(site) {
      const busy = await site.hold();
      await always(busy === 'a' ? 'b' : 'a')(site);
    },
  },
  {
    fits: /"boundedLoad": 1.25/,
    async run(site) {
      const [own] = await site.chosen(1);
      expect(await site.chosen(2)).toEqual([own, own]);
      const busy = [await site.hold(), await site.hold(), await site.hold(), await site.hold()];
      expect(busy[0]).toBe(own);
      expect(new Set(busy).size).toBe(2);
    },
  },
  { fits: /"key": \["url"\]/, run: byKey((key) => ({ path: `/page?${key}` })) },
  { fits: /"key": \["query:user"\]/, run: byKey((key) => ({ path: `${newPath()}?user=${key}` })) },
  { fits: /\{"strategy": \{"type": "consistent-hash"\}\}/, run: byKey((key) => from(`10.0.0.${key}`)) },
  {
    fits: /"affinity"/,
    async run(site) {
      const { headers } = await site.ask();
      const [cookie = '', ...more] = (headers['set-cookie']?.[0] ?? '').split('; ');
      const [name] = /(?<="name": ")\w+/.exec(site.row.here) ?? ['roundel-affinity'];
      expect(cookie).toMatch(new RegExp(`^${name}=.`));
      if (/82800/.test(site.row.here)) expect(more).toContain('Max-Age=82800');
      const id = String(headers['roundel-backend']).slice(-1);
      expect(await site.chosen(4, { headers: { cookie } })).toEqual([id, id, id, id]);
    },
  },
  {
    fits: /"retry": \{"on"/,
    async run(site) {
      const path = newPath();
      product.origins[0]?.script({ on: path, answer: '503' });
      // The retry budget allows three at once.
      expect(await site.chosen(3, { path })).toEqual(['b', 'b', 'b']);
      expect(entriesAt(0, path).length).toBeGreaterThan(0);
    },
  },
  {
    fits: /"attemptsMax": 4/,
    change: {
      backends: (url) => [...['x', 'y', 'z'].map((id) => ({ id, url: closed })), { id: 'a', url }],
    },
    run: always('a'),
  },
  {
    fits: /"timeouts"/,
    change: { numbers: { attemptMs: 200 } },
    async run(site) {
      const path = newPath();
      script({ on: path, fault: 'hang' });
      expect((await site.ask({ path })).status).toBe(504);
    },
  },
  {
    fits: /"health"/,
    async run(site) {
      script({ on: '/up', answer: '302' });
      const response = await product.admin(`/v1/pools/${site.name}/probe`, { method: 'POST' });
      const { backends } = (await response.json()) as { backends: Record<string, { ok: boolean }> };
      const isGood = /200-399/.test(site.row.here);
      expect(Object.values(backends).map(({ ok }) => ok)).toEqual([isGood, isGood]);
    },
  },
  { fits: /"consecutiveGatewayErrors": 10/, run: ejectsAfter(10) },
  { fits: /"baseEjectionMs"/, run: ejectsAfter(5) },
  {
    fits: /"slowStart"/,
    change: { numbers: { windowMs: 3_600_000 }, backend: disabled },
    async run(site) {
      await product.admin(`/v1/pools/${site.name}/backends/b/enable`, { method: 'POST' });
      await waitUntil(async () => (await site.chosen(1))[0] === 'b');
      expect((await site.chosen(40)).filter((id) => id === 'b').length).toBeLessThan(12);
    },
  },
];

const sites = foreignRows.flatMap((row, i) => (row.parts === null ? [] : [new Site(`row-${i}`, row)]));
const trialOf = ({ row }: Site): Trial | undefined => TRIALS.find(({ fits }) => fits.test(row.here));

beforeAll(async () => {
  product = await startProduct({
    mocks: 3,
    env: { ROUNDEL_AFFINITY_SECRET: 'of-the-test', ROUNDEL_REGION: 'weur' },
    config: (origins) => configFor(origins.map(({ url }) => url)),
  });
});
afterAll(() => product?.stop());
afterEach(letGo);

function configFor([a = '', b = '', c = '']: readonly string[]): ConfigDocument {
  const pools: Record<string, object> = { other: { backends: [{ id: 'c', url: c }] } };
  const routes: object[] = [];
  for (const site of sites) {
    const { name, host, row } = site;
    const { change = {} } = trialOf(site) ?? {};
    const { numbers = {} } = change;
    const parts: ForeignRow['parts'] = JSON.parse(JSON.stringify(row.parts), (field, value) =>
      typeof value === 'number' ? (numbers[field] ?? value) : value,
    );
    const backends = change.backends?.(a) ?? [
      { id: 'a', url: a, ...change.other },
      { id: 'b', url: b, ...parts?.backend, ...change.backend },
    ];
    pools[name] = { backends, ...parts?.pool };
    const place = { id: name, match: { hosts: [host] }, response: { exposeBackend: true } };
    const isFixed = 'respond' in (parts?.route ?? {});
    const route = mergePatch({ ...place, ...(isFixed ? {} : { pool: name }) }, parts?.route ?? {});
    routes.push(mergePatch(route, change.route ?? {}) as object);
  }
  return { pools, routes } as ConfigDocument;
}

describe('coming from another product', () => {
  it('has a trial for each row with a configuration, and none without a row', () => {
    expect(sites.filter((site) => trialOf(site) === undefined).map(({ row }) => row.here)).toEqual([]);
    const used = new Set(sites.map(trialOf));
    expect(TRIALS.filter((trial) => !used.has(trial)).map(({ fits }) => fits)).toEqual([]);
  });

  it.each(sites.map((site) => [site.row.product, site.row.there, site] as const))('%s: %s', (_, __, site) =>
    trialOf(site)?.run(site),
  );
});
