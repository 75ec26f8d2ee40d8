// Which problems share an alert, and that a receiver hears of each problem and of each end.
import { expect, it } from 'vitest';
import type { Alert } from '../../../../../core/monitoring/alerts/alert.ts';
import { alertBody } from '../../../../../core/monitoring/alerts/alert-body.ts';
import {
  AlertTracker,
  newAlertState,
  parseAlertState,
} from '../../../../../core/monitoring/alerts/alert-tracker.ts';
import type { ResolvedReceiver } from '../../../../../core/monitoring/alerts/receiver.ts';
import { type Finding, isSame } from '../../../../../core/monitoring/problems/problem.ts';
import { seededRandom } from '../../../../../core/random.ts';

/** Seconds. With `lastAt`, it is still found, but has had no request since. */
type Fault = readonly [from: number, until: number, name: string, more?: Partial<Finding>];

const PAGER: ResolvedReceiver = {
  url: 'https://pager.example',
  events: [],
  minSeverity: 'warning',
  headers: {},
};
const OUTAGE = 'pool-failing web';
const [A, B] = ['backend-failing web/a', 'backend-failing web/b'];
const url = (name: string) => `url-failing /${name}`;

/** Checks every 5 s while there is a fault, and otherwise wakes only when asked. Each round starts from the stored state. */
function play(faults: readonly Fault[], receiverAt = (_: number) => PAGER, stored: object = newAlertState()) {
  const heard: (Alert & { readonly second: number })[] = [];
  for (let second = 0, text = JSON.stringify(stored); second < 2_000; second += 5) {
    const [tracker, at] = [new AlertTracker(parseAlertState(text)), 1_000 * second];
    tracker.setReceivers([receiverAt(second)]);
    const findings = faults
      .filter(([from, until]) => from <= second && second <= until)
      .map(([from, , name, more]): Finding => {
        const [type = '', subject = ''] = name.split(' ');
        const lastAt = Math.min(at, more?.lastAt ?? at);
        return { type, subject, what: name, since: 1_000 * from, pools: ['web'], ...more, lastAt };
      });
    tracker.observe({ type: 'check', at, findings, rulesOut: () => true });
    if (findings.length > 0 || (tracker.wakeAt(at) ?? Infinity) <= at) tracker.announce(at);
    for (let [due] = tracker.due(at); due; [due] = tracker.due(at)) {
      heard.push({ ...due.alert, second });
      tracker.recordSent(due.receiver, due.alert);
    }
    if ((tracker.wakeAt(at) ?? Infinity) <= at) throw new Error(`The alarm would spin at ${second} s`);
    text = JSON.stringify(tracker.state);
  }
  return heard;
}

/** The time, the kind of message, the alert's subject, and its open (+) and ended (-) problems. */
const lines = (...args: Parameters<typeof play>) =>
  play(...args).map(({ second, state, isUpdate, subject, problems = [] }) =>
    [
      second,
      isUpdate ? 'update' : state,
      subject,
      ...problems.map((one) => `${one.state === 'began' ? '+' : '-'}${one.subject}`),
    ].join(' '),
  );

it.each<[string, Fault[], string[]]>([
  [
    'those that open together are one message, led by the worst',
    [
      [0, 100, url('a')],
      [5, 90, A],
      [5, 110, OUTAGE],
    ],
    ['15 began web +web +web/a +/a', '130 ended web -web -web/a -/a'],
  ],
  [
    'one that has stopped, or may be chance, does not go along',
    [
      [0, 100, OUTAGE],
      [0, 5, A],
      [10, 100, B, { lastingAt: -1e9 }],
    ],
    ['15 began web +web', '120 ended web -web'],
  ],
  [
    'nor does a burst of errors',
    [
      [0, 100, url('a')],
      [10, 70, 'high-error-ratio traffic', { lastAt: 12_000 }],
    ],
    ['15 began /a +/a', '120 ended /a -/a'],
  ],
  [
    'pools share no alert',
    [
      [0, 50, OUTAGE],
      [0, 50, 'backend-failing shop/a'],
    ],
    ['15 began web +web', '25 began shop/a +shop/a', '70 ended web -web', '70 ended shop/a -shop/a'],
  ],
  [
    'one that joins within a minute is an update',
    [
      [0, 200, A],
      [60, 200, B],
    ],
    ['25 began web/a +web/a', '85 update web/a +web/b +web/a', '220 ended web/a -web/a -web/b'],
  ],
  [
    'a later one is an alert',
    [
      [0, 200, A],
      [65, 150, B],
    ],
    ['25 began web/a +web/a', '90 began web/b +web/b', '170 ended web/b -web/b', '220 ended web/a -web/a'],
  ],
  [
    'so is a later backend in an outage',
    [
      [0, 200, OUTAGE],
      [100, 150, A],
    ],
    ['15 began web +web', '125 began web/a +web/a', '170 ended web/a -web/a', '220 ended web -web'],
  ],
  [
    'and one that begins after the end of an outage',
    [
      [0, 20, OUTAGE],
      [0, 100, url('a')],
      [30, 100, A],
    ],
    [
      '15 began web +web +/a',
      '55 began web/a +web/a',
      '110 update web -web +/a',
      '120 ended web -web -/a',
      '120 ended web/a -web/a',
    ],
  ],
  [
    'one that waits for an update goes to its own alert',
    [
      [0, 300, 'backend-failing shop/a'],
      [100, 200, A],
      [125, 200, url('a')],
    ],
    [
      '25 began shop/a +shop/a',
      '125 began web/a +web/a',
      '145 update web/a +/a +web/a',
      '220 ended web/a -web/a -/a',
      '320 ended shop/a -shop/a',
    ],
  ],
  [
    'one whose last failure is recent goes along, and not one that has long been silent',
    [
      [20, 100, OUTAGE],
      [0, 100, A, { lastAt: 20_000 }],
      [-20, 100, B, { lastAt: 0 }],
    ],
    ['35 began web +web +web/a', '120 ended web -web -web/a'],
  ],
  [
    'a worse one is an alert',
    [
      [0, 200, A],
      [30, 150, OUTAGE],
    ],
    ['25 began web/a +web/a', '45 began web +web', '170 ended web -web', '220 ended web/a -web/a'],
  ],
  [
    'an early end is an update',
    [
      [0, 300, A],
      [0, 50, B],
    ],
    ['25 began web/a +web/a +web/b', '160 update web/a -web/b +web/a', '320 ended web/a -web/a'],
  ],
  [
    'one that outlasts the leader takes over',
    [
      [0, 50, A],
      [0, 300, B],
    ],
    [
      '25 began web/a +web/a +web/b',
      '140 ended web/a -web/a +web/b',
      '140 began web/b +web/b',
      '320 ended web/b -web/b',
    ],
  ],
  [
    'one that is found after the end of its outage pages nobody again',
    [
      [0, 100, OUTAGE],
      [0, 150, A],
      [125, 150, B, { since: 0, lastAt: 100_000 }],
    ],
    ['15 began web +web +web/a', '125 update web +web/b +web/a', '170 ended web -web -web/b -web/a'],
  ],
  [
    'one without requests keeps the alert open',
    [
      [0, 50, A],
      [0, 300, B, { lastAt: 50_000 }],
    ],
    ['25 began web/a +web/a +web/b', '140 update web/a -web/a +web/b', '305 ended web/a -web/a -web/b'],
  ],
  [
    'a URL without requests does not prolong an outage',
    [
      [0, 50, OUTAGE],
      [0, 300, url('a'), { lastAt: 50_000 }],
    ],
    ['15 began web +web +/a', '140 ended web -web +/a'],
  ],
  [
    'a rare URL waits for the next update, or for the end',
    [
      [0, 400, OUTAGE],
      [100, 400, url('a'), { gapMs: 20_000 }],
      [350, 400, url('b'), { gapMs: 20_000 }],
    ],
    ['15 began web +web', '315 update web +/a +web', '420 ended web -web -/a -/b'],
  ],
  [
    'but not in the alert of a backend',
    [
      [0, 400, A],
      [40, 400, url('a'), { gapMs: 20_000 }],
    ],
    ['25 began web/a +web/a', '55 update web/a +/a +web/a', '420 ended web/a -web/a -/a'],
  ],
  [
    'the fourth URL of a failing pool waits too',
    [
      [0, 200, OUTAGE],
      [0, 200, url('a')],
      [0, 200, url('b')],
      [100, 200, url('c')],
      [130, 200, url('d')],
    ],
    ['15 began web +web +/a +/b', '115 update web +/c +web +/a +/b', '220 ended web -web -/a -/b -/c -/d'],
  ],
])('%s', (_, faults, expected) => {
  expect(lines(faults)).toEqual(expected);
});

it('a URL that nobody requests again does not keep the warning for a backend open', () => {
  const heard = lines([
    [0, 100, 'backend-down web/a'],
    [0, 1_000, url('a'), { lastAt: 50_000 }],
  ]);
  expect(heard.at(-1)).toBe('190 ended web/a -web/a +/a');
});

it.each([
  ['a warning leaves the alert of an error', A, 'backend-down web/b', true],
  ['a warning stays in that of another', 'backend-down web/a', 'backend-down web/b', false],
  ['a URL stays in that of another', url('a'), url('b'), false],
])('%s', (_, leader, member, leaves) => {
  const heard = play([
    [0, 100, leader],
    [0, 1_000, member, { lastAt: 50_000 }],
  ]);
  expect(heard.find(({ state }) => state === 'ended')?.second === 190).toBe(leaves);
});

it('a receiver of errors gets no warning, but a URL for which Roundel itself returns errors', () => {
  const cause = { type: 'request-failed', subject: 'site', what: 'timeout' };
  const faults: Fault[] = [
    [0, 300, url('a')],
    [20, 300, url('b'), { cause }],
    [40, 300, url('c')],
    [100, 200, OUTAGE, { cause }],
  ];
  const pager = () => ({ ...PAGER, minSeverity: 'error' as const });
  expect(lines(faults, pager)).toEqual([
    '35 began site +/b',
    '115 began web +web',
    '220 ended web -web',
    '320 ended site -/b',
  ]);
  expect(play(faults, pager)[0]?.what).toMatch(/timeout.*\/b/);
});

it('a receiver that is added hears of the open alerts, and one with a list of each problem alone', () => {
  const faults: Fault[] = [
    [0, 200, A],
    [0, 200, B],
  ];
  expect(lines(faults, (second) => ({ ...PAGER, url: `${second < 100}` }))[1]).toBe(
    '100 began web/a +web/a +web/b',
  );
  expect(lines(faults, () => ({ ...PAGER, events: ['backend-failing'] }))).toEqual([
    '0 began web/a +web/a',
    '0 began web/b +web/b',
    '220 ended web/a -web/a',
    '220 ended web/b -web/b',
  ]);
});

it.each(['json', 'slack', 'discord', 'teams', 'pagerduty'] as const)(
  '%s names each problem and the site',
  (format) => {
    const names = Array.from({ length: 30 }, (_, i) => `web/server-${i}x`);
    const [alert = expect.unreachable()] = play(names.map((name) => [0, 50, `backend-failing ${name}`]));
    const body = alertBody({ ...alert, problems: [], site: 'shop.example' }, { ...PAGER, format });
    for (const name of [...names, 'shop.example']) expect(JSON.parse(body).text ?? body).toContain(name);
  },
);

it('ends an alert of 0.6.0 under its key, and names what that had hidden or orphaned', () => {
  const common = {
    what: '',
    since: -99_000,
    turnSince: -99_000,
    lastAt: 0,
    times: 1,
    overAt: null,
    returns: 0,
    quietMs: 20_000,
  };
  const announced = { type: 'request-failed', subject: 'site', what: '', pools: ['web'] };
  const open = [
    { ...common, type: 'high-error-ratio', subject: 'traffic', pools: ['web'], announced },
    { ...common, type: 'pool-down', subject: 'shop', coveredUntil: 0 },
    { ...common, type: 'pool-down', subject: 'blog', joined: { type: 'panic', subject: 'blog' } },
  ];
  const stored = {
    receivers: [PAGER],
    isOutdated: false,
    open,
    closed: [],
    changes: [],
    queues: {},
    sent: 1,
  };
  const faults: Fault[] = [
    [-99, 50, 'high-error-ratio traffic'],
    [-99, 9_999, 'pool-down shop'],
    [-99, 9_999, 'pool-down blog'],
  ];
  expect(lines(faults, undefined, stored)).toEqual([
    '0 began shop +shop',
    '0 began blog +blog',
    '70 ended site -traffic',
  ]);
});

it.each(Array.from({ length: 20 }, (_, i) => i))(
  'names every fault in time and ends every alert, with seed %i',
  (seed) => {
    const random = seededRandom(seed);
    const upTo = (max: number) => 5 * Math.floor((random.next() * max) / 5);
    const faults = [OUTAGE, A, B, url('a'), url('b'), 'pool-down shop', 'backend-failing shop/a'].flatMap(
      (name): Fault[] => {
        const from = upTo(150);
        const until = from + 60 + upTo(150);
        const again = until + 10 + upTo(100);
        return [
          [from, until, name],
          [again, again + upTo(200), name],
        ];
      },
    );
    const heard = play(faults);
    const keys = new Set<string>();
    for (const { type, subject, state, isUpdate = false, pool, problems = [] } of heard) {
      expect(keys.has(type + subject)).toBe(isUpdate || state === 'ended');
      keys[state === 'began' ? 'add' : 'delete'](type + subject);
      for (const one of problems) expect(one.subject.startsWith('shop')).toBe(pool === 'shop');
    }
    expect(keys).toEqual(new Set());
    for (const [from, until, name] of faults.filter(([from, until]) => until - from >= 60)) {
      const [type = '', subject = ''] = name.split(' ');
      const stateAt = (at: number) =>
        heard
          .flatMap(({ second, problems = [] }) => (second <= at ? problems : []))
          .findLast((one) => isSame(one, { type, subject }))?.state;
      expect([from + 45, until, Infinity].map(stateAt), `${name} from ${from}`).toEqual([
        'began',
        'began',
        'ended',
      ]);
    }
  },
);

it('does not report the end of a problem that is back already', () => {
  const faults: Fault[] = [
    [0, 400, OUTAGE],
    [0, 40, A],
    [80, 200, A],
  ];
  const ends = play(faults).filter(({ problems = [] }) =>
    problems.some(({ state, subject }) => state === 'ended' && subject === 'web/a'),
  );
  expect(ends.map(({ second }) => second > 200)).toEqual([true]);
});

it("does not keep a backend's alert open for a URL that nobody requests again", () => {
  const heard = play([
    [0, 100, A],
    [0, 1_500, url('a'), { lastAt: 60_000 }],
  ]);
  expect(heard.find(({ state }) => state === 'ended')).toMatchObject({ subject: 'web/a', second: 190 });
});
