// The pure parts of service discovery: its settings, how records and keys become backends, what a lookup changes, and
// how discovered backends join a configuration and an edge's snapshot.
import { describe, expect, it } from 'vitest';
import { type DnsDiscovery, discoverySchema } from '../../core/config/schema/discovery-schema.ts';
import { configSchema } from '../../core/config/schema/schema.ts';
import { parseConfig } from '../../core/config/validate/parse-config.ts';
import { backendId } from '../../core/config/values/names.ts';
import { warningsAbout } from '../../core/config/warnings/warnings.ts';
import {
  type Hold,
  initialHealthOf,
  withDiscoveredBackends,
} from '../../core/control-plane/discovery/discovered-backends.ts';
import { lookupProblem } from '../../core/control-plane/discovery/lookup-problem.ts';
import {
  afterContact,
  afterFailure,
  afterSuccess,
  type Contact,
  contactOf,
  type Found,
  type LookupState,
  NO_LOOKUP_YET,
} from '../../core/control-plane/discovery/lookup-state.ts';
import { backendsOfKeys } from '../../core/control-plane/discovery/registrations.ts';
import { defaultResolvers } from '../../core/control-plane/discovery/resolvers.ts';
import { selectableBackends } from '../../core/control-plane/discovery/selectable-backends.ts';
import {
  BackendFinder,
  type BackendFinderParts,
} from '../../durable-objects/health-monitor/backend-finder.ts';
import { type DnsRecord, findInDns, type Query } from '../../durable-objects/health-monitor/dns-backends.ts';
import { merge, type SnapshotUpdate, updateFrom } from '../../worker/isolate/edge-snapshot.ts';

const DNS = { type: 'dns', name: 'app.test', port: 80 };
const KV = { type: 'kv', namespace: 'backends', urls: ['http://*.test'] };
const registered = (values: string[], urls = ['*']) =>
  backendsOfKeys(
    values.map((value) => ({ key: value, value })),
    urls,
  );
const found = (...hosts: string[]) => registered(hosts.map((host) => `http://${host}.test`));

describe('the settings', () => {
  const problemsOf = (pool: object, env: object = { ROUNDEL_ONE_MACHINE: '' }) => {
    const parsed = parseConfig({ pools: { web: pool }, routes: [{ id: 'all', pool: 'web' }] });
    return (parsed.ok ? warningsAbout(parsed, env) : parsed.errors).map(
      ({ path }) => `${parsed.ok ? 'warned' : 'refused'} ${path}`,
    );
  };

  it.each([
    ['type', {}],
    ['type', { ...DNS, type: 'consul' }],
    ...['', 'http://app', 'app:80', 'a..b', '10.0.0.1', `${'a'.repeat(64)}.test`].map((name) => [
      'name',
      { ...DNS, name },
    ]),
    ...[undefined, 0, 65_536].map((port) => ['port', { ...DNS, port }]),
    ['scheme', { ...DNS, scheme: 'https' }],
    ['port', { ...DNS, type: 'srv' }],
    ...[999, 300_001].map((intervalMs) => ['intervalMs', { ...KV, intervalMs }]),
    ...[[], Array(5).fill('127.0.0.1:53')].map((resolvers) => ['resolvers', { ...DNS, resolvers }]),
    ...['127.0.0.1', 'dns.test:53', 'http://dns.test/'].map((one) => [
      'resolvers[0]',
      { ...DNS, resolvers: [one] },
    ]),
    ['namespace', { ...KV, namespace: 'A' }],
    ['prefix', { ...KV, prefix: 'a'.repeat(513) }],
    ...[undefined, []].map((urls) => ['urls', { ...KV, urls }]),
    ...['null', 'ftp://a.test', 'https://a.test/'].map((url) => ['urls[0]', { ...KV, urls: [url] }]),
  ] as [string, object][])('are refused with the name of `%s`: %j', (field, discovery) => {
    expect(problemsOf({ discovery })).toEqual([`refused pools.web.discovery.${field}`]);
  });

  it('have errors that tell a form where a number belongs', () => {
    const expectedAt = (discovery: object) => {
      const parsed = parseConfig({ pools: { web: { discovery } } });
      return parsed.ok ? [] : parsed.errors.map(({ expected }) => expected);
    };
    expect(expectedAt({ ...DNS, port: '8,080' })).toEqual(['number']);
    for (const other of [{ port: 0 }, { port: 1.5 }, { resolvers: 'a' }])
      expect(expectedAt({ ...DNS, ...other })).toEqual([undefined]);
  });

  it('cause no warning about backends that are still to be found', () => {
    const small = {
      backends: [{ id: 'a', url: 'http://a.test' }],
      hedge: { enabled: true },
      overprovisioning: 2,
    };
    for (const pool of [{}, small]) {
      expect(problemsOf(pool)).not.toEqual([]);
      expect(problemsOf({ ...pool, discovery: DNS })).toEqual([]);
    }
    expect(problemsOf({ discovery: { ...KV, urls: ['*'] } })).toEqual(['warned pools.web.discovery.urls']);
  });

  const HTTPS = { type: 'srv', scheme: 'https', name: '_https._tcp.example.com' };
  it.each([
    [HTTPS, []],
    [KV, []],
    [{ ...DNS, name: 'app.example.com' }, ['type']],
    [{ ...HTTPS, scheme: 'http' }, ['scheme']],
    [{ ...DNS, name: 'app' }, ['name', 'type']],
    [{ ...HTTPS, name: 'api.service.Consul.' }, ['name']],
    [
      { ...HTTPS, name: 'a.internal', resolvers: ['192.0.2.1:53', '[2001:db8::1]:53', 'https://dns.test/a'] },
      [],
    ],
    [
      {
        ...HTTPS,
        resolvers: ['127.0.0.1:8600', '[fd00::1]:53', 'https://10.0.0.2/a', 'https://dns.lan:8443/a'],
      },
      [0, 1, 2, 3].map((index) => `resolvers[${index}]`),
    ],
  ])('%j cause warnings about %j, but only on Cloudflare', (discovery, fields) => {
    expect(problemsOf({ discovery }, {})).toEqual(
      fields.map((field) => `warned pools.web.discovery.${field}`),
    );
    expect(problemsOf({ discovery })).toEqual([]);
  });

  it('name a public resolver by default only where there is no system', () => {
    expect(defaultResolvers('127.0.0.1 ::1 127.0.0.1:54 [::1]:54 127.0.0.2')).toEqual([
      '127.0.0.1:53',
      '[::1]:53',
      '127.0.0.1:54',
      '[::1]:54',
    ]);
    expect(defaultResolvers('')).toEqual([]);
    expect(defaultResolvers(undefined)).toEqual([expect.stringMatching(/^https:/)]);
  });
});

describe('DNS records', () => {
  const SRV: DnsDiscovery = { type: 'srv', name: 'web.test', scheme: 'http', intervalMs: 1_000 };
  const service = (target: string, weight = 1, port = 81): DnsRecord => ({
    type: 'SRV',
    name: 'WEB.test',
    data: { target, port, priority: 2, weight },
  });
  const address = (name: string, data: string): DnsRecord => ({ type: 'A', name, data });
  const zone =
    (records: DnsRecord[], additionals: DnsRecord[] = []): Query =>
    async (name, type) => {
      if (name.startsWith('failing')) throw new Error('SERVFAIL');
      return { answers: records.filter((record) => record.type === type), additionals };
    };

  it('of SRV take addresses from the additional section or another query, and scale large weights down', async () => {
    const records = [
      service('a.test', 60_000),
      service('b.test', 30_000),
      service('B.test.', 0, 82),
      address('b.test', '10.0.0.2'),
    ];
    expect((await findInDns(SRV, zone(records, [address('a.test', '10.0.0.1')]))).backends).toMatchObject([
      { id: '10.0.0.1-81', url: 'http://10.0.0.1:81', weight: 1_000, priority: 2 },
      { id: '10.0.0.2-81', url: 'http://10.0.0.2:81', weight: 500, priority: 2 },
      { id: '10.0.0.2-82', url: 'http://10.0.0.2:82', weight: 1, priority: 2 },
    ]);
  });

  it('of SRV are skipped without an address, a port or a host name, and ignored if they offer nothing', async () => {
    const records = [
      service('.'),
      service('gone.test'),
      service('a.test', 1, 0),
      service('a.test/b'),
      address('a.test', '10.0.0.1'),
    ];
    const { backends, skipped } = await findInDns(SRV, zone(records));
    expect([backends, skipped.length]).toEqual([[], 3]);
  });

  const urlsOf = async (...parameters: Parameters<typeof findInDns>) =>
    (await findInDns(...parameters)).backends.map(({ url }) => url);

  it.each(['http', 'https'] as const)('of SRV may have an address as the target, with %s', async (scheme) => {
    const records = ['10.0.0.1.', 'FD00::1', '::ffff:10.0.0.2', '10.0.0.256'].map((one) => service(one));
    expect(await urlsOf({ ...SRV, scheme }, zone(records))).toEqual(
      ['10.0.0.1', '[fd00::1]', '10.0.0.2'].map((host) => `${scheme}://${host}:81`),
    );
  });

  it('of SRV name the backends of a target whose query fails, while the others change', async () => {
    const records = [service('a.test'), service('failing.test'), service('failing.test', 1, 80)];
    const additionals = [address('a.test', '10.0.0.1'), address('failing.test', '10.0.0.9')];
    const { backends } = await findInDns(
      SRV,
      zone([...records, service('failing.test', 1, 82)], additionals),
    );
    const later = zone([...records, address('a.test', '10.0.0.2')]);
    expect(await findInDns(SRV, later, backends)).toMatchObject({
      backends: [{ id: '10.0.0.2-81' }],
      unresolved: ['10.0.0.9-81', '10.0.0.9-80'],
    });
    expect(await findInDns(SRV, later)).toMatchObject({
      backends: [{ id: '10.0.0.2-81' }],
      skipped: Array(2).fill(expect.stringContaining('SERVFAIL')),
    });
  });

  it('of SRV give no list if the queries for all targets fail, or for more than 20', async () => {
    const failing = Array.from({ length: 21 }, (_, n) => service(`failing-${n}.test`));
    for (const records of [failing.slice(0, 1), [service('10.0.0.1'), ...failing]])
      await expect(findInDns(SRV, zone(records))).rejects.toThrow('SERVFAIL');
    expect(await urlsOf(SRV, zone([service('10.0.0.1'), ...failing.slice(1)]))).toHaveLength(1);
  });

  const alias = (name: string, data: string): DnsRecord => ({ type: 'CNAME', name, data });
  const ADDRESSES: DnsDiscovery = { type: 'dns', name: 'app.test', port: 81, intervalMs: 1_000 };
  /** A server that does not follow aliases itself. */
  const bare =
    (...records: DnsRecord[]): Query =>
    async (name, type) => ({
      answers: records.filter((one) => one.name.toLowerCase() === name && [type, 'CNAME'].includes(one.type)),
      additionals: [],
    });

  it('are found behind aliases that come without them', async () => {
    const query = bare(
      alias('service.test', 'web.test'),
      service('app.test'),
      alias('app.test', 'B.test.'),
      alias('b.test', 'c.test'),
      address('c.test', '10.0.0.1'),
    );
    for (const discovery of [ADDRESSES, { ...SRV, name: 'service.test' }])
      expect(await urlsOf(discovery, query)).toEqual(['http://10.0.0.1:81']);
    expect(await urlsOf(ADDRESSES, bare(alias('app.test', 'gone.test')))).toEqual([]);
  });

  it('give no list if aliases form a loop', async () => {
    for (const query of [
      bare(alias('app.test', 'app.test')),
      bare(alias('app.test', 'b.test'), alias('b.test', 'app.test')),
    ])
      await expect(findInDns(ADDRESSES, query)).rejects.toThrow('aliases');
  });

  it('give an IPv4 backend for an IPv4-mapped address, as a key does', async () => {
    const query = bare({ type: 'AAAA', name: 'app.test', data: '::ffff:a00:1' });
    const backends = [{ id: '10.0.0.1-81', url: 'http://10.0.0.1:81' }];
    expect(await findInDns(ADDRESSES, query)).toMatchObject({ backends });
    expect(registered(['http://[::ffff:10.0.0.1]:81'])).toMatchObject({ backends });
  });
});

describe('registered URLs', () => {
  it('count only as plain origins that `urls` allows', () => {
    const good = ['HTTPS://A.jobs.test:443/', 'http://10.0.0.1', 'http://10.0.0.1:81'];
    const bad = [
      'https://jobs.test',
      'https://evil.test/.jobs.test',
      'https://evil.test#.jobs.test',
      'https://a.jobs.test@evil.test',
      'https://a.jobs.test:444',
      'http://10.0.0.11',
      'http://10.0.0.1:81/a',
      '',
    ];
    const { backends, skipped } = registered([...good, ...bad], ['https://*.jobs.test', 'http://10.0.0.1:*']);
    expect(backends.map(({ url }) => url)).toEqual(['https://a.jobs.test', ...good.slice(1)]);
    expect(skipped).toHaveLength(bad.length);
  });

  it('get distinct, valid ids', () => {
    const long = `http://${'a'.repeat(60)}.${'b'.repeat(60)}`;
    const ids = registered([`${long}:1`, `${long}:2`, 'http://[::1]:1', 'http://[::1:1]']).backends.map(
      ({ id }) => backendId.parse(id),
    );
    expect(new Set(ids).size).toBe(4);
  });
});

describe('a lookup', () => {
  const HOUR_MS = 3_600_000;
  const listOf = (state: LookupState) => state.findings?.members ?? [];
  /** Like the monitor, it schedules the next lookup first. */
  const lookUp = (before: LookupState, result: Found | string, nowMs: number, type = 'dns') => {
    const state = { ...before, startedAt: nowMs, nextAt: nowMs + 10_000 };
    return typeof result === 'string'
      ? afterFailure(state, listOf(state), result, nowMs)
      : afterSuccess(state, listOf(state), result, { type, intervalMs: 10_000 }, nowMs);
  };
  const shown = (state: LookupState) =>
    listOf(state).map(({ id, hold }) => (hold ? `${id[0]} ${hold.reason} ${hold.until}` : id[0]));
  const fail = (state: LookupState, host: string, nowMs: number, contact: Contact = 'vacated') =>
    afterContact(state, `${host}.test-80`, contact, nowMs);
  const known = lookUp(NO_LOOKUP_YET, found('a', 'b'), 0);

  it('changes nothing by another order or by repeats', () => {
    expect(lookUp(known, found('b', 'a', 'b'), 1).findings).toBe(known.findings);
  });

  it('gives a list even if it is the first and finds nothing', () => {
    expect(lookUp(NO_LOOKUP_YET, found(), 0).findings?.members).toEqual([]);
  });

  it('that fails before any has succeeded is retried with a backoff, and gives an empty list only after 8 s', () => {
    const first = lookUp(NO_LOOKUP_YET, 'SERVFAIL', 0);
    const outcomes = [0, 7_999, 8_000, 40_000, 100_000].map((at) => {
      const { findings, nextAt } = lookUp(first, 'SERVFAIL', at);
      return [findings?.members, nextAt - at];
    });
    expect(outcomes).toEqual([
      [null, 500],
      [null, 1_000],
      [[], 1_000],
      [[], 5_000],
      [[], 10_000],
    ]);
    expect(lookUp(known, 'SERVFAIL', 0).nextAt).toBe(10_000);
  });

  it('that finds nothing mentions the last list only if there is one', () => {
    const lookups = { lastSuccessAt: 0, lastError: null, emptySince: 0, skipped: [] };
    expect(lookupProblem(lookups, true)).toMatch(/30 s/);
    expect(lookupProblem(lookups, false)).toMatch(/^\D+$/);
  });

  it('holds an omitted backend for 30 s, which only a lookup that lists it extends', () => {
    const omitted = lookUp(known, found('a'), 1_000);
    expect(shown(omitted)).toEqual(['a', 'b omitted 31000']);
    const last = lookUp(omitted, found('a'), 30_999);
    expect(last.findings).toBe(omitted.findings);
    expect(last.nextAt).toBe(31_000);
    expect(shown(lookUp(last, found('a'), 31_000))).toEqual(['a']);
    expect(shown(lookUp(lookUp(omitted, 'SERVFAIL', 2_000), found('a'), 31_000))).toEqual(['a']);
    expect(shown(lookUp(omitted, found('b'), 2_000))).toEqual(['a omitted 32000', 'b']);
    expect(shown(lookUp(known, found(), 1_000))).toEqual(['a omitted 31000', 'b omitted 31000']);
  });

  it('that fails, or fails for one target, holds the backends for an hour', () => {
    const failed = lookUp(known, 'SERVFAIL', 0);
    expect(shown(failed)).toEqual([`a lookup-failed ${HOUR_MS}`, `b lookup-failed ${HOUR_MS}`]);
    expect(lookUp(failed, 'SERVFAIL', HOUR_MS - 1).findings).toBe(failed.findings);
    expect(shown(lookUp(failed, 'SERVFAIL', HOUR_MS))).toEqual([]);
    expect(shown(lookUp(failed, found('a'), 60_000))).toEqual(['a', 'b omitted 90000']);
    const partly = { ...found('c'), unresolved: ['a.test-80'] };
    expect(shown(lookUp(known, partly, 0))).toEqual([`a lookup-failed ${HOUR_MS}`, 'b omitted 30000', 'c']);
  });

  it('after an outage gives registered backends 30 s to renew, anew after each', () => {
    expect(shown(lookUp(known, found('a'), 15_000, 'kv'))).toEqual(['a', 'b omitted 45000']);
    expect(shown(lookUp(known, found('a'), 60_000))).toEqual(['a', 'b omitted 90000']);
    const back = lookUp(known, found('a'), 60_000, 'kv');
    expect(shown(back)).toEqual(['a', 'b renewing 90000']);
    const later = [70_000, 80_000].reduce((state, at) => lookUp(state, found('a'), at, 'kv'), back);
    expect(later.findings).toBe(back.findings);
    expect(shown(lookUp(later, found('a'), 90_000, 'kv'))).toEqual(['a']);
    expect(shown(lookUp(back, found('a'), 200_000, 'kv'))).toEqual(['a', 'b renewing 230000']);
  });

  it.each([found('a'), 'SERVFAIL'])(
    'holds a backend only until its address is vacated, and until it is listed again',
    (result) => {
      const left = fail(lookUp(known, result, 1_000), 'b', 2_000);
      for (const state of [left, lookUp(left, result, 3_000), lookUp(left, 'SERVFAIL', 40_000)])
        expect(listOf(state).map(({ id }) => id)).toEqual(['a.test-80']);
      const failures = (state: LookupState) => listOf(state).map(({ hasFailed }) => hasFailed);
      const back = lookUp(left, found('a', 'b'), 3_000);
      expect(failures(back)).toEqual([undefined, true]);
      expect(lookUp(back, found('a', 'b'), 4_000).findings).toBe(back.findings);
      expect(failures(lookUp(left, found('a', 'b'), 32_000))).toEqual([undefined, undefined]);
    },
  );

  it.each([found('a'), 'SERVFAIL'])(
    'holds a backend whose address was vacated only if it was listed or passed a probe since',
    (result) => {
      const isHeld = (state: LookupState) =>
        listOf(lookUp(lookUp(state, result, 4_000), result, 5_000)).some(({ id }) => id === 'b.test-80');
      const failed = fail(known, 'b', 1_000);
      const listed = lookUp(failed, found('a', 'b'), 2_000);
      expect(listed.findings).toBe(known.findings);
      const passed = (host: string) => afterContact(failed, `${host}.test-80`, 'passed', 2_000);
      expect([listed, passed('b')].map(isHeld)).toEqual([true, true]);
      expect([failed, passed('a'), fail(listed, 'b', 3_000)].map(isHeld)).toEqual([false, false, false]);
    },
  );

  it.each(['failed', 'unreachable'] as const)(
    'that fails holds a backend for the whole hour despite the contact "%s", before or during the hold',
    (contact) => {
      const partly = { ...found('a'), unresolved: ['b.test-80'] };
      for (const result of ['SERVFAIL', partly]) {
        const before = lookUp(fail(known, 'b', 500, contact), result, 1_000);
        const during = fail(before, 'b', 2_000, contact);
        expect(during).toBe(before);
        expect(shown(lookUp(during, result, HOUR_MS)).at(-1)).toBe(`b lookup-failed ${HOUR_MS + 1_000}`);
        expect(shown(lookUp(during, result, HOUR_MS + 1_000))).toEqual(result === partly ? ['a'] : []);
      }
    },
  );

  it.each(['failed', 'unreachable'] as const)(
    'that succeeds without a backend holds it only until the contact "%s"',
    (contact) => {
      const holds = [lookUp(known, found('a'), 1_000), lookUp(known, found('a'), 60_000, 'kv')];
      expect(holds.map(shown)).toEqual([
        ['a', 'b omitted 31000'],
        ['a', 'b renewing 90000'],
      ]);
      for (const state of holds) expect(shown(fail(state, 'b', 60_001, contact))).toEqual(['a']);
    },
  );

  it('that omits an unreachable backend does not hold it', () => {
    expect(shown(lookUp(fail(known, 'b', 500, 'unreachable'), found('a'), 1_000))).toEqual(['a']);
  });

  it('that fails holds no backend whose address was vacated, whatever failed next', () => {
    const state = fail(fail(fail(known, 'b', 100), 'a', 200, 'unreachable'), 'b', 300, 'unreachable');
    expect(shown(lookUp(state, 'SERVFAIL', 1_000))).toEqual([`a lookup-failed ${HOUR_MS + 1_000}`]);
    const passed = afterContact(state, 'a.test-80', 'passed', 400);
    expect(shown(lookUp(passed, 'SERVFAIL', 1_000))).toEqual([`a lookup-failed ${HOUR_MS + 1_000}`]);
  });

  it.each<[Contact, number | null, string | null]>([
    ['passed', 404, null],
    ['vacated', null, 'connection refused'],
    ['vacated', null, 'monitor 1 (/db): connection refused'],
    ['vacated', null, "connection refused (Cloudflare's status 521)"],
    ['vacated', 400, 'status 400'],
    ['vacated', 404, 'status 404'],
    ['unreachable', null, 'connection closed before a valid HTTP response'],
    ['unreachable', null, 'connection timed out'],
    ['unreachable', null, 'host unreachable'],
    ['unreachable', null, 'DNS lookup failed'],
    ['unreachable', null, ''],
    ['failed', 200, 'the body does not match'],
    ['failed', 302, 'status 302'],
    ['failed', 408, 'status 408'],
    ['failed', 429, 'status 429'],
    ['failed', 500, 'status 500'],
  ])('sees the contact "%s" in the status %s with the error "%s"', (contact, status, error) => {
    expect(contactOf({ status, error })).toBe(contact);
  });

  it("sees a mere failure in a probe's timeout", () => {
    expect(contactOf({ status: null, error: 'no response in time', isTimeout: true })).toBe('failed');
  });

  it('is triggered by an unreachable backend, and every second while all have failed', () => {
    for (const state of [fail(known, 'b', 100, 'failed'), fail(known, 'unknown', 100)])
      expect(state).toBe(known);
    const first = fail(known, 'b', 100, 'unreachable');
    expect(first.nextAt).toBe(1_000);
    const listed = lookUp(first, found('a', 'b'), 1_000);
    const again = fail(listed, 'b', 1_100);
    expect([listed.nextAt, again.nextAt]).toEqual([11_000, 2_000]);
    const emptied = lookUp(fail(again, 'a', 1_200), found(), 2_000);
    expect([shown(emptied), emptied.nextAt]).toEqual([[], 3_000]);
    expect(lookUp(emptied, found(), 31_200).nextAt).toBe(41_200);
  });

  it('holds no more than fits beside 1,000 listed backends', () => {
    const many = found(...Array.from({ length: 999 }, (_, n) => `x${n}`));
    expect(shown(lookUp(known, many, 0))).toEqual(['a omitted 30000', ...Array(999).fill('x')]);
  });
});

describe("a monitor's lookups", () => {
  const [first, second] = [discoverySchema.parse(DNS), discoverySchema.parse({ ...DNS, name: 'other.test' })];
  function start(more: Partial<BackendFinderParts> = {}) {
    const pending: ((found: Found) => void)[] = [];
    const reported: unknown[] = [];
    const finder = new BackendFinder({
      stored: null,
      write: () => {},
      assigned: () => [],
      lookUp: () => new Promise((resolve) => pending.push(resolve)),
      report: async (discovery, { members }) => void reported.push([discovery, members]),
      now: () => 1_000,
      ...more,
    });
    return { finder, pending, reported };
  }

  it.each([
    [0, 1],
    [1, 0],
  ] as const)('ignore a result for earlier settings, if lookup %i ends before %i', async (...order) => {
    const { finder, pending, reported } = start();
    const lookups = [first, second].map((settings) => {
      finder.configure(settings);
      return finder.lookUpIfDue();
    });
    for (const index of order) {
      pending[index]?.(found(index === 0 ? 'old' : 'new'));
      await lookups[index];
      await finder.report();
    }
    expect(reported).toEqual([[second, found('new').backends]]);
  });

  it("hold the Directory's list if they have none, as an earlier release left them", async () => {
    const state = { ...NO_LOOKUP_YET, findings: { members: null, skipped: [], error: 'SERVFAIL' } };
    const { finder, reported } = start({
      stored: { discovery: first, state, isReported: true },
      assigned: () => found('a').backends,
      lookUp: () => Promise.reject(new Error('SERVFAIL')),
    });
    await finder.lookUpIfDue();
    await finder.report();
    expect(reported).toMatchObject([[first, [{ id: 'a.test-80', hold: { reason: 'lookup-failed' } }]]]);
  });
});

describe('backend selection', () => {
  const config = configSchema.parse({
    pools: {
      web: { discovery: DNS, backends: [{ id: 'fixed', url: 'http://fixed.test' }], health: { path: '/' } },
    },
  });
  const statesOf = (
    reasons: (Hold['reason'] | null)[],
    unhealthy: number[] = [],
    fixed: object = { state: 'disabled' },
  ) => {
    const web = found('a', 'b').backends.map((backend, i) => {
      const reason = reasons[i];
      return reason ? { ...backend, hold: { reason, until: 0 } } : backend;
    });
    const backends = withDiscoveredBackends(config, { web }).pools.web?.backends ?? [];
    return selectableBackends(
      backends.map((one, i) => (i === 0 ? { ...one, ...fixed } : one)),
      (index) => !unhealthy.includes(index - 1),
    )
      .slice(1)
      .map(({ state }) => state);
  };

  it('drains an omitted backend while another discovered one is healthy', () => {
    expect(statesOf([null, 'omitted'])).toEqual(['active', 'draining']);
    expect(statesOf(['lookup-failed', 'omitted'])).toEqual(['active', 'draining']);
    expect(statesOf([null, 'omitted'], [0])).toEqual(['active', 'active']);
    expect(statesOf(['omitted', 'omitted'])).toEqual(['active', 'active']);
  });

  it('drains an omitted backend while a configured one is healthy and in rotation', () => {
    expect(statesOf(['omitted', 'omitted'], [], {})).toEqual(['draining', 'draining']);
    expect(statesOf(['omitted', 'omitted'], [-1], {})).toEqual(['active', 'active']);
    expect(statesOf(['omitted', 'omitted'], [], { weight: 0 })).toEqual(['active', 'active']);
  });

  it.each(['renewing', 'lookup-failed'] as const)(
    'keeps a backend in rotation that is held as %s',
    (reason) => {
      expect(statesOf([null, reason])).toEqual(['active', 'active']);
    },
  );

  it.each(['omitted', 'renewing', 'lookup-failed'] as const)(
    'has no last resort that is held as %s',
    (reason) => {
      expect(statesOf([null, reason], [0, 1])).toEqual(['active', 'disabled']);
    },
  );

  it('takes a backend that returns after a failure for unhealthy', () => {
    const [backend] = found('a').backends;
    const health = config.pools.web?.health;
    if (!backend || !health) throw new Error('The fixture is incomplete');
    expect([backend, { ...backend, hasFailed: true }].map((one) => initialHealthOf(one, health))).toEqual([
      'healthy',
      'unhealthy',
    ]);
  });
});

describe('discovered backends', () => {
  const config = configSchema.parse({ pools: { web: { discovery: DNS }, fixed: {} } });
  const members = (...hosts: string[]) => ({ web: found(...hosts).backends });

  it('leave whatever is unchanged the same object', () => {
    const joined = withDiscoveredBackends(config, members('a'));
    expect(joined.pools.web?.backends).toMatchObject([{ url: 'http://a.test', state: 'active' }]);
    expect(joined.pools.fixed).toBe(config.pools.fixed);
    expect(joined.routes).toBe(config.routes);
    expect(withDiscoveredBackends(joined, members('a'))).toBe(joined);
    expect(withDiscoveredBackends(config, { fixed: found('a').backends, constructor: [] })).toBe(config);
  });

  it('reach an edge with the health epoch, in whatever order the replies come, also from another isolate', () => {
    const shardMap = { epoch: 1 } as SnapshotUpdate['shardMap'];
    const reply = (healthEpoch: number, more: Partial<SnapshotUpdate>): SnapshotUpdate => ({
      version: 1,
      healthEpoch,
      boundSince: 0,
      config: null,
      health: {},
      shardMap,
      ...more,
    });
    const ids = (snapshot: ReturnType<typeof merge>) =>
      snapshot?.config.pools.web?.backends.map(({ id }) => id);
    const oldest = reply(1, { config: withDiscoveredBackends(config, members('a')), members: members('a') });
    const first = merge(null, oldest);
    const second = merge(first, reply(2, { members: members('b') }));
    expect([ids(first), ids(second), ids(merge(second, oldest))]).toEqual([
      ['a.test-80'],
      ['b.test-80'],
      ['b.test-80'],
    ]);
    expect(first && second && ids(merge(first, updateFrom(second, first)))).toEqual(['b.test-80']);
    // A Directory that has lost its storage has no list, which differs from an empty one.
    expect(ids(merge(second, reply(3, { version: 2, config })))).toEqual(['b.test-80']);
    expect(ids(merge(second, reply(3, { members: members() })))).toEqual([]);
  });
});
