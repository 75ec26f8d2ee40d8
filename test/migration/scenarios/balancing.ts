// Scenarios for the rows about pools: strategies, limits, affinity, health checks, retries and timeouts.
import { expect } from 'vitest';
import { fieldValue } from '../../../core/http/fields.ts';
import { outlast, waitUntil } from '../../support/wait-until.ts';
import type { Scenario } from '../scenario.ts';
import type { Site, SiteRequest } from '../site.ts';

const sorted = (served: string) => [...served].sort().join('');
const always = (id: string) => async (site: Site) => expect(await site.served(4)).toBe(id.repeat(4));
const oneInFlight = (text: string) => text.replace(/(max_conns=|maxconn |"maxInFlight": )100\b/, '$11');

/** Requests with the same key go to one backend, and keys are spread over both. */
const byKey = (requestFor: (key: number, variant: number) => SiteRequest) => async (site: Site) => {
  const seen = new Set<string>();
  for (let key = 1; key <= 32; key++) {
    const first = await site.served(1, requestFor(key, 1));
    expect(await site.served(1, requestFor(key, 2))).toBe(first);
    seen.add(first);
  }
  expect([...seen].sort()).toEqual(['a', 'b']);
};

/** Returns the attributes of the cookie. */
async function expectAffinity(site: Site, name: string): Promise<string[]> {
  const { headers, reached } = await site.send();
  const [cookie = '', ...attributes] = (headers['set-cookie']?.[0] ?? '').split('; ');
  expect(cookie).toMatch(new RegExp(`^${name}=.`));
  expect(await site.served(6, { headers: { cookie } })).toBe(reached[0]?.origin.repeat(6));
  return attributes;
}

const affinity = (rows: readonly string[], name: string, ttlSeconds: number): Scenario => ({
  rows,
  async run(site) {
    const attributes = await expectAffinity(site, name);
    if (site.edge) expect(attributes).toContain(`Max-Age=${ttlSeconds}`);
  },
});

/** The probes of "a" get the status `good`, those of "b" `bad`. */
const probing = (rows: readonly string[], good: number, bad: number): Scenario => ({
  rows,
  scripts: { a: { on: '/up', answer: String(good) }, b: { on: '/up', answer: String(bad) } },
  async run(site) {
    await waitUntil(async () => (await site.served(12)) === 'a'.repeat(12), { pollMs: 250 });
  },
});

const ejection = (
  rows: readonly string[],
  failures: number,
  how: { fault: 'reset' } | { answer: string },
): Scenario => ({
  rows,
  scripts: { b: { on: '/page', ...how } },
  async run(site) {
    await site.served(64);
    // Like nginx, the runtime resends a GET that an idle connection has dropped, so requests are counted and not arrivals.
    const arrivals = site.origins.b.ledger.entries({ on: '/page' });
    const requests = new Set(arrivals.map(({ fields }) => fieldValue(fields, 'x-mark')));
    // The backend accepts connections, so it must also do far worse than its peer, which takes up to 11 errors.
    expect(requests.size).toBeGreaterThanOrEqual(failures);
    expect(requests.size).toBeLessThanOrEqual(11);
  },
});

export const BALANCING: readonly Scenario[] = [
  {
    rows: ['proxy_read_timeout', 'timeout server', 'first_byte_timeout'],
    isLong: true,
    beside: [],
    async run(site) {
      const release = site.origins.b.hold();
      const reply = site.send();
      await waitUntil(() => site.origins.b.ledger.entries().length > 0);
      // Beyond the edge's default. With smaller numbers, a row that cannot raise it would pass.
      await outlast(30_500);
      release();
      expect((await reply).status).toBe(200);
    },
  },
  { rows: ['weight=2'], run: async (site) => expect(sorted(await site.served(6))).toBe('aabbbb') },
  {
    rows: ['balance roundrobin'],
    run: async (site) => expect(await site.served(4)).toMatch(/^(abab|baba)$/),
  },
  { rows: ['server b down', 'balance first', 'endpoint draining'], run: always('a') },
  { rows: ['steering by proximity'], run: always('b') },
  { rows: ['fallback pool'], beside: [], backend: { state: 'disabled' }, run: always('c') },
  {
    rows: ['server b backup', 'server b check backup'],
    beside: ['closed', 'a'],
    async run(site) {
      expect(await site.served(60)).toBe('a'.repeat(60));
      site.origins.a.script({ fault: 'reset' });
      await waitUntil(async () => (await site.served(2)) === 'bb');
    },
  },
  {
    rows: ['max_conns'],
    edit: oneInFlight,
    async run(site) {
      expect(sorted((await site.hold()).origin + (await site.hold()).origin)).toBe('ab');
      await always('a')(site);
    },
  },
  {
    rows: ['timeout queue'],
    edit: oneInFlight,
    beside: [],
    async run(site) {
      const held = await site.hold();
      const startedAt = performance.now();
      expect(await site.served(1)).toBe('(503)');
      expect(performance.now() - startedAt).toBeGreaterThan(1_900);
      held.release();
      await waitUntil(async () => (await site.served(1)) === 'b');
    },
  },
  {
    rows: ['least_conn', 'balance leastconn', 'least_outstanding_requests'],
    run: async (site) => always((await site.hold()).origin === 'a' ? 'b' : 'a')(site),
  },
  {
    rows: ['ip_hash'],
    async run(site) {
      await byKey((key, variant) => ({ from: `10.0.${key}.1`, path: `/page/${variant}` }))(site);
      const ofNetwork = new Set<string>();
      for (let i = 1; i <= 32; i++) ofNetwork.add(await site.served(1, { from: `10.1.1.${i}` }));
      expect(ofNetwork.size).toBe(site.edge ? 2 : 1);
    },
  },
  {
    rows: ['hash $request_uri'],
    run: byKey((key, variant) => ({ path: `/page?${key}`, from: `10.0.${variant}.1` })),
  },
  {
    rows: ['hash-balance-factor'],
    async run(site) {
      const own = await site.served(1);
      await always(own)(site);
      let busy = '';
      for (let i = 0; i < 6; i++) busy += (await site.hold()).origin;
      expect([busy[0], new Set(busy).size]).toEqual([own, 2]);
    },
  },
  {
    rows: ['split_clients'],
    async run(site) {
      let served = '';
      for (let i = 0; i < 100; i++) served += await site.served(1, { from: `10.0.1.${i}` });
      const canaries = [...served.matchAll(/c/g)].map(({ index }) => index);
      expect(served).toMatch(/^[abc]+$/);
      expect(canaries.length).toBeGreaterThan(3);
      expect(canaries.length).toBeLessThan(20);
      expect(await site.served(3, { from: `10.0.1.${canaries[0]}` })).toBe('ccc');
    },
  },
  affinity(['sticky cookie'], 'srv', 3_600),
  affinity(['cookie SRV insert indirect'], 'SRV', 3_600),
  affinity(['lb_policy cookie'], 'lb', 3_600),
  affinity(['session affinity'], 'roundel-affinity', 82_800),
  {
    rows: ['proxy_next_upstream'],
    scripts: { a: { answer: '503' } },
    async run(site) {
      expect(await site.served(2)).toBe('bb');
      expect(site.origins.a.ledger.entries().length).toBeGreaterThan(0);
    },
  },
  {
    rows: ['retries 3'],
    beside: ['closed', 'closed', 'closed'],
    run: async (site) => expect(await site.served(1)).toBe('b'),
  },
  ejection(['max_fails=3'], 3, { fault: 'reset' }),
  ejection(['fail_duration'], 1, { fault: 'reset' }),
  ejection(['error-limit 10'], 10, { answer: '503' }),
  {
    rows: ['slowstart'],
    edit: (text) => text.replace('30000', '3600000'),
    backend: { state: 'disabled' },
    async run(site) {
      await always('a')(site);
      await site.edge?.admin(`/v1/pools/${site.name}/backends/b/enable`, { method: 'POST' });
      await waitUntil(async () => (await site.served(1)) === 'b');
      expect((await site.served(40)).replaceAll('a', '')).toMatch(/^b{0,11}$/);
    },
  },
  probing(['inter 2s'], 302, 503),
  probing(['health_uri', 'expected_codes'], 200, 302),
  {
    rows: ['check port'],
    edit: (text, { c }) => text.replace('8080', String(c.port)),
    async run(site) {
      const probes = (id: 'a' | 'b' | 'c') => site.origins[id].ledger.entries({ on: '/up' }).length;
      await waitUntil(() => probes('c') >= 2);
      expect(sorted(await site.served(4))).toBe('aabb');
      expect([probes('a'), probes('b')]).toEqual([0, 0]);
    },
  },
];
