// The patches of the Pools view's forms, judged by the edge's own validation and warnings.
import { describe, expect, it } from 'vitest';
import { mergePatch } from '../../../core/config/merge-patch.ts';
import type { ConfigDocument, PoolDocument } from '../../../core/config/schema/schema.ts';
import { parseConfig } from '../../../core/config/validate/parse-config.ts';
import { warningsAbout } from '../../../core/config/warnings/warnings.ts';
import { STRATEGY_TYPES } from '../../../core/strategy-traits.ts';
import { outageOf } from '../../../dashboard/views/pools/consequences.ts';
import { shareChanges } from '../../../dashboard/views/pools/key-shares.ts';
import {
  addBackend,
  isFirstOfSplit,
  NO_BACKEND,
  newBackendOf,
  removeBackend,
  setStrategy,
  setWeight,
} from '../../../dashboard/views/pools/pool-patches.ts';

const a = { id: 'a', url: 'http://a.test' };
const strategy: PoolDocument['strategy'] = {
  type: 'consistent-hash',
  key: ['query:a,b'],
  maxShare: 1.2,
  boundedLoad: 1.5,
  hotKeys: { maxShare: 1.5 },
  hashSeed: 7,
};
const pools = { web: { backends: [a], strategy }, other: { backends: [a] } };
const split = [{ pool: 'web', weight: 10 }];

/** The paths of the errors and warnings about the pool. */
function problemsOf(document: unknown): string[] {
  const parsed = parseConfig(document);
  return (parsed.ok ? warningsAbout(parsed) : parsed.errors)
    .map(({ path }) => path)
    .filter((path) => !parsed.ok || path.startsWith('pools.web'));
}

describe.each<[string, ConfigDocument]>([
  ['no split', { routes: [{ id: 'r', pool: 'web' }] }],
  ['a split', { routes: [{ id: 'r', pool: 'other', split }] }],
  ['an inherited split', { routeDefaults: { split }, routes: [{ id: 'r', pool: 'other' }] }],
  ['a removed split', { routeDefaults: { split }, routes: [{ id: 'r', pool: 'web', split: null }] }],
  ['a static response', { routeDefaults: { split }, routes: [{ id: 'r', respond: { status: 204 } }] }],
])('a change of strategy on a site with %s', (_, routing) => {
  it.each(STRATEGY_TYPES)('to %s loses exactly the settings that would be rejected or ignored', (type) => {
    const document = { ...routing, pools };
    const patched = (patch: object, base: unknown) =>
      mergePatch(base, { pools: { web: patch } }) as ConfigDocument;
    const after = patched(setStrategy(type, null, isFirstOfSplit(document, 'web')), document);
    expect(problemsOf(after)).toEqual([]);
    const { type: _old, ...settings } = strategy;
    const allowed = Object.entries(settings).filter(
      ([name, value]) => problemsOf(patched({ strategy: { [name]: value } }, after)).length === 0,
    );
    expect(after.pools?.web?.strategy).toEqual({ type, ...Object.fromEntries(allowed) });
  });
});

it('adds only the settings that were entered, with numbers as numbers', () => {
  const fields = {
    ...NO_BACKEND,
    id: ' 7 ',
    url: 'http://b.test ',
    weight: '0',
    priority: ' 1',
    region: '1',
  };
  expect(addBackend({ backends: [a] }, fields).backends).toEqual([
    a,
    { id: '7', url: 'http://b.test', weight: 0, priority: 1, region: '1' },
  ]);
});

it.each(['', ' ', '1,5', '0x10', 'Infinity', '-1', '1001'])(
  'leaves the weight "%s" to be rejected at its field',
  (text) => {
    const document = { pools: { web: setWeight({ backends: [a] }, 'a', text) }, routes: [] };
    expect(problemsOf(document)).toEqual(['pools.web.backends[0].weight']);
  },
);

it.each([
  ['no other', [], /503/],
  ['only a drained one', [{ id: 'b', state: 'draining' }], /503/],
  ['only one that is down', [{ id: 'down' }], /healthy/],
  ['a healthy one', [{ id: 'down' }, { id: 'b' }], /^$/],
  ['a healthy standby', [{ id: 'b', priority: 1 }], /^$/],
] as const)('foresees whether it is an outage to take out a backend beside %s', (_, others, expected) => {
  const before = { backends: [a, ...others.map((one) => ({ ...a, ...one }))] };
  const outage = (patch: object) =>
    outageOf(before, mergePatch(before, patch) as PoolDocument, new Set(['down']));
  for (const patch of [removeBackend(before, 'a'), setWeight(before, 'a', '0')]) {
    expect(outage(patch) ?? '').toMatch(expected);
    expect(outage({ ...patch, fallbackPool: 'spare' }) ?? 'spare').toContain('spare');
  }
  expect(outage(setWeight(before, 'a', '2'))).toBeNull();
});

it('lists the shares that change, the largest difference first', () => {
  const shares = (byId: Record<string, number>) => new Map(Object.entries(byId));
  expect(shareChanges(shares({ a: 0.2, b: 0.3, c: 0.5 }), shares({ a: 0.2, b: 0.4, d: 0.4 }))).toEqual([
    { id: 'c', before: 0.5, after: 0 },
    { id: 'd', before: 0, after: 0.4 },
    { id: 'b', before: 0.3, after: 0.4 },
  ]);
});

it.each([
  [['www.test', 'www.test'], 'www.test'],
  [['www.test', undefined], ''],
  [['a.test', 'b.test'], ''],
  [[], ''],
])('a new backend beside the Hosts %j starts with %j', (hosts, hostHeader) => {
  const backends = hosts.map((host, i) => ({
    id: `${i}`,
    url: 'http://a.test',
    ...(host && { hostHeader: host }),
  }));
  expect(newBackendOf({ backends })).toEqual({ ...NO_BACKEND, hostHeader });
});
