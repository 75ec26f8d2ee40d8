// The pure parts of service discovery: its settings, how records and keys become members, what a lookup changes, and
// how members join a configuration and an edge's snapshot.
import { describe, expect, it } from 'vitest';
import type { DnsDiscovery } from '../../core/config/schema/discovery-schema.ts';
import { backendId } from '../../core/config/schema/names.ts';
import { configSchema } from '../../core/config/schema/schema.ts';
import { parseConfig } from '../../core/config/validate/parse-config.ts';
import { warningsAbout } from '../../core/config/warnings/warnings.ts';
import { lookupProblem } from '../../core/discovery/lookup-problem.ts';
import { afterFailure, afterSuccess, NO_LOOKUP_YET } from '../../core/discovery/lookup-state.ts';
import { withMembers } from '../../core/discovery/members.ts';
import { membersOfKeys } from '../../core/discovery/registrations.ts';
import { defaultResolvers } from '../../core/discovery/resolvers.ts';
import { type DnsRecord, findInDns, type Query } from '../../durable-objects/health-monitor/dns-members.ts';
import { merge, type SnapshotUpdate, updateFrom } from '../../worker/isolate/edge-snapshot.ts';

const DNS = { type: 'dns', name: 'app.test', port: 80 };
const KV = { type: 'kv', namespace: 'backends', urls: ['http://*.test'] };
const registered = (values: string[], urls = ['*']) =>
  membersOfKeys(
    values.map((value) => ({ key: value, value })),
    urls,
  );
const found = (...hosts: string[]) => registered(hosts.map((host) => `http://${host}.test`));

describe('the settings', () => {
  const problemsOf = (pool: object) => {
    const parsed = parseConfig({ pools: { web: pool }, routes: [{ id: 'all', pool: 'web' }] });
    return (parsed.ok ? warningsAbout(parsed) : parsed.errors).map(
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
    expect((await findInDns(SRV, zone(records, [address('a.test', '10.0.0.1')]))).members).toMatchObject([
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
    const { members, skipped } = await findInDns(SRV, zone(records));
    expect([members, skipped.length]).toEqual([[], 3]);
  });

  const urlsOf = async (...parameters: Parameters<typeof findInDns>) =>
    (await findInDns(...parameters)).members.map(({ url }) => url);

  it.each(['http', 'https'] as const)('of SRV may have an address as the target, with %s', async (scheme) => {
    const records = ['10.0.0.1.', 'FD00::1', '::ffff:10.0.0.2', '10.0.0.256'].map((one) => service(one));
    expect(await urlsOf({ ...SRV, scheme }, zone(records))).toEqual(
      ['10.0.0.1', '[fd00::1]', '10.0.0.2'].map((host) => `${scheme}://${host}:81`),
    );
  });

  it('of SRV keep the members of a target whose query fails, while the others change', async () => {
    const records = [service('a.test'), service('failing.test'), service('failing.test', 1, 80)];
    const additionals = [address('a.test', '10.0.0.1'), address('failing.test', '10.0.0.9')];
    const { members } = await findInDns(SRV, zone([...records, service('failing.test', 1, 82)], additionals));
    const later = zone([...records, address('a.test', '10.0.0.2')]);
    expect(await urlsOf(SRV, later, members)).toEqual([
      'http://10.0.0.2:81',
      'http://10.0.0.9:81',
      'http://10.0.0.9',
    ]);
    expect(await findInDns(SRV, later)).toMatchObject({
      members: [{ id: '10.0.0.2-81' }],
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
    const members = [{ id: '10.0.0.1-81', url: 'http://10.0.0.1:81' }];
    expect(await findInDns(ADDRESSES, query)).toMatchObject({ members });
    expect(registered(['http://[::ffff:10.0.0.1]:81'])).toMatchObject({ members });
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
    const { members, skipped } = registered([...good, ...bad], ['https://*.jobs.test', 'http://10.0.0.1:*']);
    expect(members.map(({ url }) => url)).toEqual(['https://a.jobs.test', ...good.slice(1)]);
    expect(skipped).toHaveLength(bad.length);
  });

  it('get distinct, valid ids', () => {
    const long = `http://${'a'.repeat(60)}.${'b'.repeat(60)}`;
    const ids = registered([`${long}:1`, `${long}:2`, 'http://[::1]:1', 'http://[::1:1]']).members.map(
      ({ id }) => backendId.parse(id),
    );
    expect(new Set(ids).size).toBe(4);
  });
});

describe('a lookup', () => {
  const known = afterSuccess(NO_LOOKUP_YET, found('a', 'b'), 0);

  it('changes nothing by another order or by repeats', () => {
    expect(afterSuccess(known, found('b', 'a', 'b'), 1).findings).toBe(known.findings);
    expect(afterSuccess(known, found('a'), 1).findings?.members).toEqual(found('a').members);
  });

  it('that finds nothing mentions the last list only if there is one', () => {
    const lookups = { lastSuccessAt: 0, lastError: null, emptySince: 0, skipped: [] };
    expect(lookupProblem(lookups, true)).toMatch(/30 s/);
    expect(lookupProblem(lookups, false)).toMatch(/^\D+$/);
  });

  it('empties the list only after 30 s in which every lookup found nothing', () => {
    const doubted = afterSuccess({ ...known, nextAt: 300_000 }, found(), 1_000);
    expect(doubted.nextAt).toBe(31_000);
    expect(afterSuccess(doubted, found(), 30_999).findings).toBe(known.findings);
    expect(afterSuccess(doubted, found(), 31_000)).toMatchObject({
      findings: { members: [] },
      emptySince: 1_000,
    });
    for (const between of [afterFailure(doubted, 'SERVFAIL'), afterSuccess(doubted, found('a', 'b'), 2_000)])
      expect(afterSuccess(between, found(), 31_000).findings).toEqual(known.findings);
  });
});

describe('members', () => {
  const config = configSchema.parse({ pools: { web: { discovery: DNS }, fixed: {} } });
  const members = (...hosts: string[]) => ({ web: found(...hosts).members });

  it('leave whatever is unchanged the same object', () => {
    const joined = withMembers(config, members('a'));
    expect(joined.pools.web?.backends).toMatchObject([{ url: 'http://a.test', state: 'active' }]);
    expect(joined.pools.fixed).toBe(config.pools.fixed);
    expect(joined.routes).toBe(config.routes);
    expect(withMembers(joined, members('a'))).toBe(joined);
    expect(withMembers(config, { fixed: found('a').members, constructor: [] })).toBe(config);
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
    const oldest = reply(1, { config: withMembers(config, members('a')), members: members('a') });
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
