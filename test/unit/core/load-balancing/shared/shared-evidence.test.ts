// The single rules of outlier detection across isolates, with reports that are written out. shared-outliers.test.ts
// plays whole sites.
import { describe, expect, it } from 'vitest';
import { outlierSchema } from '../../../../../core/config/schema/outlier-schema.ts';
import type { ReportedAttempt, SharedKeys } from '../../../../../core/load-balancing/shared/protocol.ts';
import { evidenceOf, type Member } from '../../../../../core/load-balancing/shared/shared-evidence.ts';
import { SharedOutliers } from '../../../../../core/load-balancing/shared/shared-outliers.ts';
import { isWidespread } from '../../../../../core/load-balancing/shared/spread.ts';

const NOW = 1e9;
const HOUR = 3_600_000;
const OUTCOMES = {
  '+': 'success',
  '?': 'stalled',
  '-': 'gateway-error',
  '!': 'local-error',
} as const;
const MEMBER: Member = { address: 'old', isHealthy: true, rank: 0, renewedAt: 0 };

function pool(ids = 'abc', outlier = {}) {
  const members = new Map([...ids].map((id) => [id, MEMBER]));
  const parameters = outlierSchema.parse(outlier);
  const outliers = new SharedOutliers();
  let n = 0;
  /** Each step is a backend and its outcomes. Each of those has its own client, URL, isolate and data center. A failure is that of a backend that is down, unless `same` says otherwise. */
  function report(
    steps: string,
    afterMs = 0,
    same: Partial<SharedKeys> = {},
    more: Partial<ReportedAttempt> = {},
  ) {
    for (const [backend = '', ...signs] of steps.split(' '))
      for (const sign of signs) {
        const own = {
          path: ++n,
          request: 2_000 + n,
          client: 3_000 + n,
          dataCenter: `${n}`,
        };
        const keys = { ...own, pin: null, isOwnError: false, isDown: !same.isOwnError, ...same };
        const outcome = OUTCOMES[sign as keyof typeof OUTCOMES];
        outliers.record(
          [{ pool: 'web', backend, outcome, keys, ageMs: 0, ...more }],
          n,
          members,
          parameters,
          NOW + afterMs,
        );
      }
    return outliers
      .ejections()
      .flatMap(([id, { until }]) => (until <= NOW + afterMs ? [] : id))
      .join('');
  }
  const suspects = () => outliers.watch.suspects.map(({ backend }) => backend).join('');
  return { members, outliers, watch: outliers.watch, report, suspects };
}

describe('a suspect', () => {
  it('is watched alone, from its second failure with its peers, and until it has served enough', () => {
    const { outliers, watch, report } = pool();
    report('a+');
    expect(watch).toEqual({ suspects: [], attempts: [] });
    const watched = ['a-', 'a-', 'b- a+++++++', 'a+'].map((steps) => {
      report(steps);
      return outliers.watched(NOW);
    });
    expect([watched, outliers.ejections()]).toEqual([[['a'], 'all', ['a', 'b'], ['b']], []]);
  });

  it.each<[string, string, Partial<Member> | null, number]>([
    ['nothing changes', 'a', {}, HOUR - 1],
    ['it has not failed for an hour', '', {}, HOUR],
    ['it leaves', '', null, 0],
    ['it moves', '', { address: 'new' }, 0],
    ['it was renewed before its last failure', 'a', { renewedAt: NOW }, 0],
    ['it is renewed', '', { renewedAt: NOW + 1 }, 1],
  ])('if %s, there remains "%s"', (_, left, change, afterMs) => {
    const { outliers, report, suspects } = pool();
    for (const at of [-1_000, 0]) report('a-', at);
    outliers.keepOnly(new Map(change && [['a', { ...MEMBER, ...change }]]), NOW + afterMs);
    expect(suspects()).toBe(left);
  });

  it('is a healthy member that has failed within a minute, and since it was renewed', () => {
    const { members, report, suspects } = pool('ab');
    members.set('c', { ...MEMBER, isHealthy: false }).set('d', { ...MEMBER, renewedAt: NOW });
    report('a- c- d- x-', 0, {}, { ageMs: 60_000 });
    report('b-', 0, {}, { ageMs: 60_001 });
    expect(suspects()).toBe('a');
  });

  it('is one of at most 32', () => {
    const ids = 'abcdefghijklmnopqrstuvwxyz0123456789';
    const { report, suspects } = pool(ids);
    for (const id of ids) report(`${id}-`);
    expect(suspects()).toHaveLength(32);
  });

  it.each([
    [`a- b${'+'.repeat(256)}`, 1],
    [`a${'-'.repeat(129)} b${'+'.repeat(128)}`, 128],
  ])('keeps up to half of a full log: %#', (steps, kept) => {
    const { watch, report } = pool();
    report(steps, 0, { client: 0 });
    expect([watch.attempts.length, watch.attempts.filter(({ backend }) => backend === 'a').length]).toEqual([
      256,
      kept,
    ]);
  });
});

describe('an ejection', () => {
  it('names its cause and evidence, and is repeated for longer after two more failures', () => {
    const { outliers, report } = pool();
    report('a-+-----');
    const evidence = { failures: 6, clients: 6, urls: 6, isolates: 6, dataCenters: 6 };
    expect(outliers.ejections()).toEqual([
      [
        'a',
        {
          cause: 'consecutive-gateway-errors',
          rule: 'consecutive-gateway-errors',
          at: NOW,
          until: NOW + 30_000,
          evidence,
        },
      ],
    ]);
    report(`a${'+'.repeat(12)}`, 29_999);
    expect([report('a-', 30_000), report('a-', 30_000)]).toEqual(['', 'a']);
    expect([report('b--', 89_999), report('', 90_000)]).toEqual(['a', '']);
  });

  it('is not held against a backend that serves again', () => {
    const { watch, report } = pool();
    report('a- b+ a----');
    report('a+', 30_000);
    expect(watch.attempts).toMatchObject([{ backend: 'b' }, { backend: 'a', result: 'served' }]);
  });

  it('needs three failures besides those of any one client', () => {
    const { report } = pool();
    expect([report('a-----', 0, { client: 0 }), report('a--'), report('a-')]).toEqual(['', '', 'a']);
  });

  it('follows from silence only while the backend has served nothing since its last one', () => {
    const { report, suspects } = pool();
    expect([report('a????????'), suspects(), report('a-???????')]).toEqual(['', '', '']);
    expect([report('a----'), report('a+????????', 30_000)]).toEqual(['a', '']);
  });

  it('that an earlier release has stored without its rule holds, and can be renewed', () => {
    const { outliers, report } = pool();
    expect(report('a-----')).toBe('a');
    const stored = JSON.stringify(outliers.watch, (name, value) => (name === 'rule' ? undefined : value));
    Object.assign(outliers.watch, new SharedOutliers(JSON.parse(stored)).watch);
    const rules = () => outliers.ejections().map(([, { rule }]) => rule);
    expect([report('b+', 1_000), rules()]).toEqual(['a', [undefined]]);
    expect([report('a--', 30_000), rules()]).toEqual(['a', ['consecutive-gateway-errors']]);
  });

  it('for silence ends with the next response', () => {
    const { outliers, report } = pool();
    expect([report('a-----'), report('a??', 30_000)]).toEqual(['a', 'a']);
    expect(outliers.ejections()).toMatchObject([['a', { cause: 'unresponsive', rule: 'unresponsive' }]]);
    expect(report('a+', 31_000)).toBe('');
  });

  it.each([true, false])("for errors that may be a page's needs 32 in a row (own: %s)", (isOwnError) => {
    const { report } = pool();
    const ofPage = { isOwnError, isDown: false };
    expect([report(`a${'-'.repeat(31)}`, 0, ofPage), report('a-', 0, ofPage)]).toEqual(['', 'a']);
  });

  it.each([
    [0, 'a'],
    [1, ''],
  ])('follows from the comparison with a peer of rank %i: "%s"', (rank, ejected) => {
    const { members, report } = pool('ab');
    members.set('b', { ...MEMBER, rank });
    expect(report('a- b+ '.repeat(7).trim(), 0, { isDown: false })).toBe(ejected);
  });

  it('for refused connections comes after ten seconds', () => {
    const { outliers, report } = pool();
    report('a--+');
    expect([0, 0, 0, 0, 9_999, 10_000].map((at) => report('a!', at)).indexOf('a')).toBe(5);
    expect(outliers.ejections()).toMatchObject([['a', { cause: 'consecutive-local-errors' }]]);
  });

  it('never takes the last backend, however well an ejected one once did', () => {
    const { report } = pool('ab');
    report('b-+');
    report(`a${'+'.repeat(20)}-------`, 1, { isOwnError: false });
    expect([
      report(`b${'-'.repeat(30)}`, 1, { dataCenter: 'X', isOwnError: true }),
      report('b--', 1),
    ]).toEqual(['a', '']);
  });

  it('needs a peer that has rarely failed meanwhile', () => {
    const out = ['b++', 'b-+'].map((ofPeer) => {
      const { report } = pool('ab');
      report(`a---- ${ofPeer}`);
      return report('a-', 1);
    });
    expect(out).toEqual(['a', '']);
  });

  it('does not follow from the report of an isolate that was not watching', () => {
    const { report } = pool();
    report('a!!!!!');
    expect([report('a!', 10_000, {}, { keys: null }), report('a!', 10_000)]).toEqual(['', 'a']);
  });

  it('ends if the last backend fails too', () => {
    const { report } = pool('ab');
    expect([report('a-----'), report('b-----')]).toEqual(['a', '']);
  });

  it.each([
    ['b+', 'a'],
    ['a+', ''],
  ])('needs a peer that has served since its last failure: %s', (step, out) => {
    const { report } = pool('ab');
    report('a- b+');
    report('b-', 1, {}, { keys: null });
    expect(report(`${step} a-----`, 1)).toBe(out);
  });

  it.each([
    [1, ''],
    [200, 'a'],
  ])('beside a peer that fails once after %i successes: "%s"', (served, out) => {
    const { report } = pool('ab');
    report(`a---- b${'+'.repeat(served)}`);
    expect(report('b- a-', 1)).toBe(out);
  });
});

it('makes the evidence on a backend from its own reports', () => {
  const { members, watch, report } = pool('abcd');
  members.set('e', { ...MEMBER, isHealthy: false });
  report('a-+');
  report('a+', 1, { pin: 7 });
  report('a-- b+', 2, { isOwnError: false });
  expect(evidenceOf('a', watch.attempts, members, ['c'], NOW + 2)).toMatchObject({
    trigger: { type: 'gateway-error', isDown: true },
    counts: { requests: 5, failures: 3, gatewayErrors: 2 },
    peers: new Set('bd'),
  });
});

it('takes no slow attempt that 0.5.0 has stored for a failure', () => {
  const { watch, report } = pool();
  report('a--+');
  const stored = JSON.parse(JSON.stringify(watch).replace('"failed"', '"stalled"'));
  expect(new SharedOutliers(stored).watch).toEqual({ ...watch, attempts: watch.attempts.slice(1) });
});

it.each<[string, boolean, ...[string, Partial<SharedKeys>?][]]>([
  ['none', false],
  ["one client's, and a fifth of the others'", true, ['a---', { client: 0 }], ['a-++++']],
  ["one client's, and a sixth of the others'", false, ['a---', { client: 0 }], ['a-+++++']],
  ["one URL's", false, ['a---', { request: 0 }]],
  ['errors in the only data center', true, ['a---+', { dataCenter: 'X', isOwnError: true }]],
  ['timeouts in the only data center', false, ['a---+', { dataCenter: 'X', isOwnError: false }]],
  ['errors in one of two data centers', false, ['a---', { dataCenter: 'X', isOwnError: true }], ['a+']],
])('takes failures for widespread if they are %s: %s', (_, expected, ...reports) => {
  const { watch, report } = pool();
  for (const [steps, same] of reports) report(steps, 0, same);
  expect(isWidespread(watch.attempts, 1)).toBe(expected);
});
