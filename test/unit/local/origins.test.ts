// `--origin`: how its values are read, and the configuration that they stand for.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { parseConfig } from '../../../core/config/validate/parse-config.ts';
import { warningsAbout } from '../../../core/config/warnings/warnings.ts';
import { configOfOrigins, type StateKind } from '../../../local/start/choose-config.ts';
import { documentDigest } from '../../../local/start/config/adopt-config.ts';
import { isSameConfig } from '../../../local/start/config/initial-config.ts';
import type { Origins } from '../../../local/start/config/origins-config.ts';
import { writeOriginsRecord } from '../../../local/start/config/origins-record.ts';
import { pointsAtMocks } from '../../../local/start/mocks/mocks-on-demand.ts';
import { welcome } from '../../../local/start/output/welcome.ts';
import { parseStartOptions, type StartOptions } from '../../../local/start/start-options.ts';

let state = '';
beforeEach(() => {
  state = mkdtempSync(join(tmpdir(), 'roundel-origins-'));
});
afterEach(() => rmSync(state, { recursive: true }));

function givenBy(line: string, kind?: StateKind) {
  const { origins } = parseStartOptions(line.split(' ')) as StartOptions;
  return configOfOrigins(origins as Origins, state, kind);
}

const configOf = (line: string) => JSON.parse(givenBy(line).text);

it.each([
  ['HTTP://App.Example:80/base/', 'http://app.example/base'],
  ['localhost:3000', 'http://localhost:3000'],
  ['3000', 'http://localhost:3000'],
  [':3000', 'http://localhost:3000'],
  ['[::1]:3000', 'http://[::1]:3000'],
  ['10.0.0.1', 'http://10.0.0.1'],
  ['web', 'http://web'],
  ['app.example', 'https://app.example'],
  ['app.example:8080', 'http://app.example:8080'],
  ['web:443', 'https://web'],
])('%s means %s', (text, url) => {
  expect(configOf(`--origin ${text}`).pools.web.backends).toEqual([{ id: expect.any(String), url }]);
});

it.each([
  '--origin ftp://a.example',
  '--origin http:/a.example',
  '--origin a.example,b.example',
  '--origin http://user:secret@a.example',
  '--origin http://a.example/?q',
  '--origin 3000 --origin localhost:3000/',
  '--origin localhost:8787',
  '--origin 3000 --config my.json',
  '--origin 3000 --ttl 1m',
  '--origin 3000 --host-header http://a.example',
  '--origin 3000 --pass-host --host-header a.example',
  '--origin 3000 --trusted-proxy localhost',
  '--origin 3000 --trusted-proxy 127.0.0.1:443',
  '--origin 3000 --trusted-proxy 10.0.0.1,10.0.0.2',
  '--trusted-proxy 127.0.0.1',
  '--trusted-proxy 127.0.0.1 --config my.json',
  '--ttl 0',
  '--pass-host',
  '--no-pass-host',
])('refuses %s', (line) => {
  expect(() => configOf(line)).toThrow(expect.objectContaining({ name: 'StartError' }));
});

it.each([
  '--origin 3000',
  `--origin a.example/x --origin a.example/y --origin [::1]:1 --origin ${'a'.repeat(63)}.example --ttl 60`,
  '--origin 3000 --origin shop.workers.dev',
  '--origin 3000 --trusted-proxy ::1 --trusted-proxy 10.0.0.0/8 --trusted-proxy ::1',
  '--origin 10.0.0.1 --origin 10.0.0.2 --host-header www.example.com',
])('%s is valid, without warnings', (line) => {
  const parsed = parseConfig(configOf(line));
  expect(parsed.ok ? warningsAbout(parsed) : parsed.errors).toEqual([]);
});

it.each([
  ['LocalHost:3000', ['visitor']],
  ['203.0.113.1', ['visitor']],
  ['[::1]:3000', ['visitor']],
  ['https://10.0.0.1', ['visitor']],
  ['a.example', ['own']],
  ['app.localhost:3000', ['own']],
  ['web:3000', ['own']],
  ['3000 --origin a.example --origin web:3000', ['visitor', 'a.example', 'web:3000']],
  ['3000 --origin a.example --pass-host', ['visitor', 'visitor']],
  ['3000 --origin a.example --no-pass-host', ['own', 'own']],
  ['3000 --origin a.example --host-header www.example', ['www.example', 'www.example']],
])('--origin %s gets the Host %j', (line, expected) => {
  const { backends, passHost } = configOf(`--origin ${line}`).pools.web;
  const hosts = backends.map(
    ({ hostHeader }: { hostHeader?: string }) => hostHeader ?? (passHost ? 'visitor' : 'own'),
  );
  expect(hosts).toEqual(expected);
});

it.each([
  ['3000 --origin a.example', ["the visitor's Host", 'the Host a.example']],
  ['3000 --origin a.example --no-pass-host', ['its own Host', 'its own Host']],
  ['3000 --host-header www.example', ['the Host www.example']],
])('the start with --origin %s prints %j', (line, expected) => {
  const origins = { pool: configOf(`--origin ${line}`).pools.web, advice: [] };
  const edge = { prefix: '/_roundel', redisPort: null };
  const input = {
    edge,
    url: '',
    dashboardUrl: '',
    adminToken: '',
    tokenFile: '',
    isTerminal: true,
    settings: {},
    isDemo: false,
    file: null,
    origins,
  };
  expect(welcome(input).match(/(?<= gets ).*?(?= \(|$)/gm)).toEqual(expected);
});

it('expects the certificate of the virtual host at an address', () => {
  const { backends } = configOf('--origin https://10.0.0.1 --origin a.example --host-header www.example')
    .pools.web;
  expect(backends).toEqual([
    { id: '10.0.0.1', url: 'https://10.0.0.1', hostHeader: 'www.example', tlsServerName: 'www.example' },
    { id: 'a.example', url: 'https://a.example', hostHeader: 'www.example' },
  ]);
});

it('leaves the port of the virtual host out of the expected certificate', () => {
  const [backend] = configOf('--origin https://10.0.0.1 --host-header www.example:8443').pools.web.backends;
  expect(backend).toMatchObject({ hostHeader: 'www.example:8443', tlsServerName: 'www.example' });
});

it('says how to give several origins', () => {
  expect(() => configOf('--origin localhost:3001,localhost:3002')).toThrow('Repeat --origin');
});

it('shares cached responses only between starts with the same origins and flags', () => {
  const routeOf = (line: string) => configOf(`--origin 1 ${line}`).routes[0].id;
  const lines = ['--origin 2', '--origin 3', '--ttl 1', '--ttl 2', '--host-header a', '--no-pass-host'];
  const ids = lines.map((_, i) => `site-${i + 1}`);
  expect(lines.map(routeOf)).toEqual(ids);
  expect(lines.toReversed().map(routeOf)).toEqual(ids.toReversed());
  expect(configOf('--origin 2 --origin 1 --pass-host').routes[0].id).toBe('site-1');
});

describe('a state directory of release 0.3.0', () => {
  // The markers and route ids are those that this release wrote for the commands.
  it.each([
    [
      '--origin 3002 --origin [::1]:3001 --ttl 60',
      'bab6ec711f84da1425e0cd74d8e5a17d96af54b9134db9da6421bc21837d7d75',
      'site-14dc5b58',
    ],
    [
      '--origin a.example',
      '51e76320966672c596b45d7ebb2563f7f5e9e01f8c0bf5583fbdb69b5bd96a2b',
      'site-5772e4e5',
    ],
    [
      '--origin https://10.0.0.1 --host-header www.example:8443',
      'daf65dea0043967171860b4175d16fcfbc361e298eacb0d4c4e358acf20e46a8',
      'site-7818f405',
    ],
  ])('keeps the configuration of %s', (line, digest, id) => {
    expect(configOf(line).routes[0].id).toBe('site-1');
    writeFileSync(join(state, 'config-given'), `origins ${digest}\n`);
    const { pools, routes } = configOf(line);
    expect([pools.web.passHost, routes[0].id]).toEqual([undefined, id]);
    expect(configOf(`${line} --origin 1`).routes[0].id).toBe('site-2');
  });
});

it('keeps the configuration that release 0.4.0 made of a command', () => {
  const digest = '97fe3275e6667a6bb43f46e817348e8d27c466b82b2f6858d0cea3013095906d';
  expect(configOf('--origin 3001').pools.web.health.detectMissing).toBe(true);
  writeFileSync(join(state, 'config-given'), `origins ${digest}\n`);
  expect(documentDigest(JSON.stringify(configOf('--origin 3001')))).toBe(digest);
});

describe('a state directory of release 0.8.0', () => {
  const LINE = '--origin 3002 --origin a.example --ttl 60';
  const digestOf = (line: string) => documentDigest(givenBy(line).text);

  it.each([
    ['one cache replica', 'f9e08a3314e6f583309ccb70c4e72f16bc93fd620f2e07fe6f57023e23795c61'],
    ['three cache replicas', 'adb130c84e4bee95805439dfe010397e3459b6c7b6d7dcb68085bfef115cf5cc'],
  ])('with %s keeps its configuration until the flags change', async (_, digest) => {
    const digestFile = join(state, 'config-given');
    const routes = [
      '9eebdf5077d8fd2c510bf24ab0f75e7610ba7020eeb56e2c2c533fb2cee78d1e',
      'e9a822d4b61393f783ca072637c1945c3f444db8929c805ad48039dd37f3c231',
    ];
    writeFileSync(join(state, 'origin-routes'), `\n${routes.join('\n')}`);
    writeFileSync(digestFile, `origins ${digest}\n`);
    expect(digestOf(LINE)).toBe(digest);
    await writeOriginsRecord(givenBy(LINE), state);
    expect(digestOf(LINE)).toBe(digest);
    expect(configOf('--origin a.example --origin 3002 --ttl 60').routes[0].id).toBe('site-2');

    await writeOriginsRecord(givenBy('--origin 3003'), state);
    expect(configOf(LINE).shards).toBeUndefined();
  });
});

it('the same flags give the recorded configuration, whichever release has made it', async () => {
  const given = givenBy('--origin 3001', 'new');
  await writeOriginsRecord({ ...given, text: '{"routes":[]}' }, state);
  expect(configOf('--origin 3001')).toEqual({ routes: [] });
  for (const flag of ['--ttl 1', '--trusted-proxy ::1', '--origin 3002', '--no-pass-host', '--host-header a'])
    expect(configOf(`--origin 3001 ${flag}`).routes).toHaveLength(1);
  await writeOriginsRecord(null, state);
  expect(configOf('--origin 3001').routes).toHaveLength(1);
});

it.each([
  ['http://127.0.0.1:9001', true],
  ['http://localhost:9004/hook', true],
  ['http://127.0.0.1:9005', false],
  ['http://a.example:9001', false],
])('%s is a mock: %s', (url, expected) => {
  expect(pointsAtMocks({ alerts: [{ url }] }, 9001)).toBe(expected);
});

describe('in a cluster', () => {
  const origins = { urls: ['http://localhost:3000'] };

  it('the same flags count as changed only if the configuration differs', () => {
    const given = configOfOrigins(origins, state, 'cluster');
    const stored = JSON.parse(given.text);
    expect([stored, { ...stored, routes: [] }].map((document) => isSameConfig(document, given))).toEqual([
      true,
      false,
    ]);
  });
});
