// `--origin`: how its values are read, and the configuration that they stand for.
import { expect, it } from 'vitest';
import { parseConfig } from '../../../core/config/validate/parse-config.ts';
import { warningsAbout } from '../../../core/config/warnings/warnings.ts';
import { chooseConfig } from '../../../local/start/choose-config.ts';
import { pointsAtMocks } from '../../../local/start/mocks-on-demand.ts';
import { parseStartOptions, type StartOptions } from '../../../local/start/start-options.ts';

const configOf = (line: string) =>
  JSON.parse(chooseConfig(parseStartOptions(line.split(' ')) as StartOptions, '.')?.text ?? '');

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
  '--ttl 60',
])('refuses %s', (line) => {
  expect(() => configOf(line)).toThrow(expect.objectContaining({ name: 'StartError' }));
});

it.each([
  '--origin 3000',
  `--origin a.example/x --origin a.example/y --origin [::1]:1 --origin ${'a'.repeat(63)}.example --ttl 60`,
  '--origin 10.0.0.1 --origin 10.0.0.2 --host-header www.example.com',
])('%s is valid, without warnings', (line) => {
  const parsed = parseConfig(configOf(line));
  expect(parsed.ok ? warningsAbout(parsed) : parsed.errors).toEqual([]);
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
  expect(routeOf('--origin 2')).toBe(configOf('--origin 2 --origin 1').routes[0].id);
  expect(
    new Set(['--origin 2', '--origin 3', '--ttl 1', '--ttl 2', '--host-header a'].map(routeOf)).size,
  ).toBe(5);
});

it.each([
  ['http://127.0.0.1:9001', true],
  ['http://localhost:9004/hook', true],
  ['http://127.0.0.1:9005', false],
  ['http://a.example:9001', false],
])('%s is a mock: %s', (url, expected) => {
  expect(pointsAtMocks({ alerts: [{ url }] }, 9001)).toBe(expected);
});
