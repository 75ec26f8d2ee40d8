// What a restart decides about secrets, and what it prints.
import { expect, it } from 'vitest';
import { checkedConfig } from '../../../local/start/config/config-file.ts';
import { neededSecretsOf, secretsToBorrow } from '../../../local/start/config/needed-secrets.ts';
import type { Description } from '../../../local/start/restart/description.ts';
import { restartReport } from '../../../local/start/restart/restart-report.ts';
import { harmlessLines } from '../../../local/workerd/harmless-lines.ts';

const needs = (secret: string) => [{ secret, kind: 'header' as const }];
const USUAL = { inUse: needs('A'), wanted: needs('A'), old: { A: 'old' }, own: {} };

it.each([
  ['has a new value', { own: { A: 'new' } }, {}],
  ['was missing before', { old: {} }, {}],
  ['is renamed', { wanted: needs('B'), own: { B: 'new' } }, { A: 'old' }],
])('goes on if a secret %s', (_, change, borrowed) => {
  expect(secretsToBorrow({ ...USUAL, ...change })).toEqual(borrowed);
});

it.each([
  [{}, 'secret A is not set'],
  [{ own: { A: 'a\nb' } }, 'secret A must'],
  [{ wanted: needs('B'), own: { A: 'old' } }, 'secret B is not set'],
  [{ wanted: [], old: null }, 'secret A is not set'],
])('refuses %j', (change, message) => {
  expect(() => secretsToBorrow({ ...USUAL, ...change })).toThrow(message);
});

it('counts the secret of sticky sessions', () => {
  const web = { backends: [{ id: 'a', url: 'http://a.example' }], affinity: { type: 'cookie' } };
  const wanted = neededSecretsOf(checkedConfig(Buffer.from(JSON.stringify({ pools: { web } })), '').config);
  const restart = (own = {}) => secretsToBorrow({ inUse: [], wanted, old: {}, own });
  expect(restart).toThrow('ROUNDEL_AFFINITY_SECRET is not set');
  expect(restart({ ROUNDEL_AFFINITY_SECRET: 's' })).toEqual({});
});

it('names the release, and the ignored and dropped variables that matter to the server', () => {
  const server = (variables: Description['variables']): Description => ({
    release: { version: '1.2.3', folder: '/srv' },
    installed: null,
    variables,
    config: { key: { secret: 'KEY' } },
    file: null,
    dashboardPort: 3_000,
    dashboardUrl: 'http://127.0.0.1:3000/_roundel/',
    warnings: ['a warning'],
  });
  const kept = { KEY: 'a', ROUNDEL_REGION: 'EU' };
  const own = { ...kept, KEY: 'b', ROUNDEL_READ_TOKEN: 'r', ROUNDEL_TOKEN: 't', EDITOR: 'vi' };
  expect(restartReport(server({ ...kept, SSL_CERT_FILE: 'ca', SHLVL: '1' }), server(kept), own)).toEqual([
    'Restarted.',
    'Release 1.2.3 serves, from /srv.',
    expect.stringMatching(/^Ignored KEY, ROUNDEL_READ_TOKEN:/),
    'Dropped SSL_CERT_FILE.',
    'roundel: a warning',
  ]);
  const moved = { ...server(kept), dashboardUrl: 'http://127.0.0.1:4000/_roundel/' };
  expect(restartReport(server(kept), moved, {}).join()).toContain(moved.dashboardUrl);
  expect(restartReport(moved, moved, {}).join()).not.toContain(moved.dashboardUrl);
});

it("hides workerd's harmless lines with their stacks, and no others", () => {
  const harmless = [
    'workerd/io/actor-sqlite.c++:1: warning: NOSENTRY SQLite alarm overdue, running despite AlarmManager mismatch',
    'capnp/rpc.c++:4759: error: exception = capnp/rpc-twoparty.c++:344: failed: expected previousWrite != nullptr; already shut down',
    'stack: workerd@1',
  ];
  const others = ['capnp/rpc.c++:4759: error: exception = out of memory', 'stack: workerd@2'];
  expect([...harmless, ...others].filter(harmlessLines())).toEqual(harmless);
});
