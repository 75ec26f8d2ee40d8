// The decision to eject a backend, from evidence that is written out: whose failures they are.

import { describe, expect, it } from 'vitest';
import { outlierSchema } from '../../../../../core/config/schema/outlier-schema.ts';
import { type AttemptKeys, AttemptLog } from '../../../../../core/load-balancing/health/attempt-log.ts';
import { farWorseSpan } from '../../../../../core/load-balancing/health/compare-peers.ts';
import {
  NO_COUNTS,
  type OutlierEvidence,
  skipsSilent,
} from '../../../../../core/load-balancing/health/evidence.ts';
import { judgeBackend } from '../../../../../core/load-balancing/health/judge-backend.ts';
import { partsOf, placeOf } from '../../../../../core/load-balancing/health/site-parts.ts';

const RESULTS = { '+': 'served', '-': 'failed' } as const;

/**
 * Judges backend "a". Each step is a backend, a client ("*" is a new one), a result, and perhaps a pin and a URL. By
 * default each has a path of its own. It takes a millisecond, and is a POST if it ends in "!".
 */
function evidenceAfter(steps: string, more: Partial<OutlierEvidence> = {}): OutlierEvidence {
  const log = new AttemptLog();
  let errors = 0;
  for (const [at, step] of steps.trim().split(' ').entries()) {
    const [backend = '', client = '', sign, pin = ''] = step.replace(/[/!].*/, '');
    const fresh = `/${String(at).replace(/\d/g, (digit) => 'ghijklmnop'.charAt(Number(digit)))}`;
    const url = /\/[^!]*/.exec(step)?.[0] ?? fresh;
    const requested = {
      method: step.endsWith('!') ? 'POST' : 'GET',
      target: { path: url.replace(/\?.*/, ''), canonicalUrl: url },
      client: client.replace('*', `client ${at}`),
      pin,
    };
    log.add(backend, RESULTS[sign as keyof typeof RESULTS], at, () => requested, 2);
    if (backend === 'a') errors = sign === '-' ? errors + 1 : 0;
  }
  const evidence: OutlierEvidence = {
    backend: 'a',
    trigger: { type: 'gateway-error' },
    counts: { errors, gatewayErrors: errors, localErrors: 0, requests: 0, failures: 0 },
    attempts: log.attempts,
    served: log.served,
    peers: new Set('b'),
    poolSize: 2,
    ejected: 0,
    hasFallback: false,
    probes: 'none',
    nowMs: 1_000,
    ...more,
  };
  // It must survive being sent from another isolate.
  return structuredClone(evidence);
}

/** The backend fails the test, if the decision asks for one. */
function decisionAfter(steps: string, more: Partial<OutlierEvidence> = {}, outlier = {}) {
  const [evidence, parameters] = [evidenceAfter(steps, more), outlierSchema.parse(outlier)];
  const decision = judgeBackend(evidence, parameters);
  if (decision?.action !== 'test') return decision;
  return judgeBackend({ ...evidence, trigger: { ...evidence.trigger, isDown: true } }, parameters);
}
const actionAfter = (...given: Parameters<typeof decisionAfter>) => decisionAfter(...given)?.action ?? 'none';

type Row = [name: string, steps: string, action: string, more?: Partial<OutlierEvidence>];
const URL_X = 'a*-/x '.repeat(5);
/** So many that the last ones have no keys. */
const BUSY_PEER = 'b*+ '.repeat(40);
const X = 'aX- '.repeat(4);

describe('five errors in a row', () => {
  it.each<Row>([
    ['both backends fail one client and serve another', `aV+ aX- bX- ${X}`, 'spare'],
    ['a rate limit lets some of its requests through', `aV+ aX+ aX- bX- bX+ ${X}`, 'spare'],
    ['the other backend has failed it only long ago', `aV+ aX- bX- bX+ ${X}`, 'eject', { nowMs: 20_000 }],
    ['another client failed before the last success', `aY- aV+ aX- bX- ${X}`, 'spare'],
    ['the other backend serves that client', `aV+ aX- bX+ ${X}`, 'eject'],
    ['the client never reaches the other backend', `aV+ aX- bY+ ${X}`, 'spare'],
    ['a second client fails too', `aV+ bX- aV- ${X}`, 'eject'],
    ['the pool has served nobody else', `aX+ aX- bX- ${X}`, 'eject'],
    ['probes stand for somebody else', `aX+ aX- bX- ${X}`, 'spare', { probes: 'pass' }],
    ['they are of one hash key', `aV+j ${'a*-k '.repeat(5)}`, 'spare'],
    ['a retry of that key has succeeded elsewhere', `aV+j ${'aX-k bX+k '.repeat(9)}aX-k`, 'spare'],
    ['they are of two hash keys', `aV+j a*-j ${'a*-k '.repeat(4)}`, 'eject'],
    ['they are of the only session, and probes pass', 'aX-k '.repeat(5), 'spare', { probes: 'pass' }],
    ['they are of the only session, without probes', `bX+k ${'aX-k '.repeat(5)}`, 'eject'],
    [
      'the only backend fails one client, and passes its probes',
      `aX- ${X}`,
      'spare',
      { poolSize: 1, probes: 'pass' },
    ],
    ['a busy peer serves other clients', `aX- ${BUSY_PEER}${X}`, 'spare'],
    ['the peer has just failed that URL too', `${BUSY_PEER}b*-/x ${URL_X}`, 'spare'],
    ['the peer has just failed that path too', `b*-/x?q ${URL_X}`, 'spare'],
    ['the peer has failed another path', `b*-/y ${URL_X}`, 'eject'],
    ['the peer has failed that URL long ago', `b*-/x ${BUSY_PEER}${URL_X}`, 'eject'],
    ['the peer has both failed and served that URL', `b*-/x b*+/x ${URL_X}`, 'eject'],
    [
      'that URL may show an outage, with a fallback pool',
      `b*+ b*-/x ${URL_X}`,
      'eject',
      { hasFallback: true },
    ],
    [
      'another URL works meanwhile, with a fallback pool',
      `b*-/x b*+ ${URL_X}`,
      'spare',
      { hasFallback: true },
    ],
    ['they are of one URL, and probes fail', `b*-/x ${URL_X}`, 'eject', { probes: 'fail' }],
    [
      'only a backend that is out has served that URL',
      `a*-/x c*+/x ${'a*-/y '.repeat(4)}`,
      'spare',
      { probes: 'pass' },
    ],
    [
      'only the peer fails many paths',
      `a*-/x ${'b*- '.repeat(5)}${BUSY_PEER}${URL_X}`,
      'spare',
      { probes: 'pass' },
    ],
    ['one of twenty is ejected', 'a*- '.repeat(5), 'eject', { poolSize: 20, ejected: 1 }],
    ['a second client fails too, beside a busy peer', `aV- ${BUSY_PEER}${X}`, 'eject'],
    ['no peer is left', 'a*- '.repeat(5), 'keep-last', { peers: new Set() }],
    ['one of three is ejected', 'a*- '.repeat(5), 'keep', { poolSize: 3, ejected: 1 }],
  ])('if %s', (_, steps, action, more) => expect(actionAfter(steps, more)).toBe(action));
});

describe('a run of 500s', () => {
  const run = 'a*- '.repeat(8);
  it.each<Row>([
    ['the peer is idle', run, 'eject'],
    ['it is one shorter', 'a*- '.repeat(7), 'none'],
    ['the peer has just failed too', `${'b*+ '.repeat(20)}b*- ${run}`, 'keep-last'],
    ['the peer often fails', `b*- b*+ ${run}`, 'keep-last'],
    [
      'the peer has failed during a slow run',
      `b*+ a*- b*- ${'a*- '.repeat(7)}`,
      'keep-last',
      { nowMs: 20_000 },
    ],
    ['the peer rarely fails', `b*- ${'b*+ '.repeat(9)}${run}`, 'eject'],
    ['one peer fails, and another is idle', `b*- ${run}`, 'eject', { peers: new Set('bc') }],
    ['it is on the only endpoint', `a*+/x ${URL_X}${URL_X}`, 'eject'],
    [
      'it is on the only endpoint but for a sign-in',
      `a*+/in! ${'a*+/x '.repeat(3)}${URL_X}${URL_X}`,
      'eject',
    ],
    ['it is on the endpoint of two requests in three', `a*+/y a*+/x a*+/x ${URL_X}${URL_X}`, 'none'],
    [
      'it is on the only endpoint, with a fallback pool',
      `a*+/x ${URL_X}${URL_X}`,
      'eject',
      { peers: new Set(), hasFallback: true },
    ],
    ['it is on one of two endpoints', `a*+/x a*+/y ${URL_X}${URL_X}`, 'none'],
    [
      'only writes fail everywhere, with a fallback pool',
      `b*- ${'a*-! '.repeat(8)}`,
      'keep-last',
      { hasFallback: true },
    ],
    ['the peer has failed long ago', `b*- ${run}`, 'eject', { nowMs: 20_000 }],
    ['the peer fails too, and there is a fallback pool', `b*- ${run}`, 'eject', { hasFallback: true }],
  ])('if %s', (_, steps, action, more) => {
    const off = { consecutiveGatewayErrors: 0 };
    expect(actionAfter(steps, { trigger: { type: 'server-error' }, ...more }, off)).toBe(action);
  });
});

it("does not take a stray failure beside one key's for a high failure ratio", () => {
  const counts = { errors: 1, gatewayErrors: 0, localErrors: 0, requests: 100, failures: 91 };
  const after = (others: string) => actionAfter(`aV+j ${'a*-k '.repeat(90)}${others}`, { counts });
  expect([`${'a*+j '.repeat(9)}a*-j`, 'a*+j a*-j '.repeat(5)].map(after)).toEqual(['spare', 'eject']);
});

describe('errors that every backend may share', () => {
  /** Four clients fail. With a `last` of 4, each further request has another. */
  const inFolders = (folders: string, last = 0) =>
    [...folders].map((folder, n) => `a${'WXYZ*'[n < 4 ? n : last]}-/${folder}/${'ghijklmn'[n]} `).join('');
  const gallery = inFolders('ttttt');
  const failedSince = (last: string) => `a*+ ${'a*-/t/x a*-/t/y '.repeat(13)}${inFolders(last, 4)}`;
  it.each<Row>([
    ['they are in one folder', `a*+ ${gallery}`, 'test'],
    ['they are of five clients, before any success', inFolders('ttttt', 4), 'eject'],
    [
      'they are of five clients, in the usual folder',
      `a*+ a*+/t/x a*+/t/y ${inFolders('ttttt', 4)}`,
      'eject',
    ],
    ['they are of four clients, in the usual folder', `a*+ a*+/t/x a*+/t/y ${gallery}`, 'test'],
    ['they are of five clients, in one of two folders', `a*+ a*+/t/x ${inFolders('ttttt', 4)}`, 'test'],
    ['they are of five clients, and the peer serves another folder', `b*+ ${inFolders('ttttt', 4)}`, 'eject'],
    ['31 have failed since another folder worked, long ago', failedSince('ttttt'), 'test', { nowMs: 10_001 }],
    ['32 have failed since then', failedSince('tttttt'), 'eject', { nowMs: 10_001 }],
    ['32 have failed within an interval', failedSince('tttttt'), 'test', { nowMs: 10_000 }],
    [
      'the latest successes are in their folder, and the earlier ones are not',
      `${'a*+ '.repeat(31)}${'a*+/t/x '.repeat(37)}${inFolders('ttttt', 4)}`,
      'test',
    ],
    [
      'the traffic has moved to their folder',
      `${'a*+ '.repeat(31)}a*-/t/x ${'a*+/t/x '.repeat(30)}${inFolders('ttttt', 4)}`,
      'eject',
    ],
    ['they are of five clients, and the peer fails too', `b*- ${inFolders('ttttt', 4)}`, 'test'],
    [
      'no page can be tested, and four folders fail',
      `b*- ${inFolders('ttuvw')}`,
      'eject',
      { trigger: { type: 'gateway-error', hasNoRetestPage: true } },
    ],
    ['they are of five sticky clients', `a*+ ${[...'ghijk'].map((n) => `a*-${n}/t/${n} `).join('')}`, 'test'],
    [
      'no page can be tested, and only a much polled URL fails',
      `a*+/y ${'a*+/x '.repeat(9)}${URL_X}${URL_X}`,
      'spare',
      { peers: new Set(), hasFallback: true, trigger: { type: 'gateway-error', hasNoRetestPage: true } },
    ],
    ['they are in three folders', inFolders('tttuv'), 'test'],
    ['they are in four folders, beside an idle peer', inFolders('ttuvw'), 'eject'],
    ['the peer fails too', `b*- ${inFolders('ttuvw')}`, 'test'],
    ['only a fallback pool is left', inFolders('ttuvw'), 'test', { peers: new Set(), hasFallback: true }],
    ['they are of every endpoint that has been served', `a*+/t/g ${gallery}`, 'eject'],
    ['the peer serves one of the requests', `a*-/t/x b*+/t/x ${gallery}`, 'eject'],
    ['the peer does far better', inFolders('tttttttt', 4).replaceAll(' ', ' b*+ '), 'eject'],
    [
      'no page can be tested',
      `a*+ b*- ${gallery}`,
      'spare',
      { trigger: { type: 'gateway-error', hasNoRetestPage: true } },
    ],
    [
      'no page can be tested, and every endpoint fails',
      `a*+/t/g b*- ${gallery}`,
      'eject',
      { trigger: { type: 'gateway-error', hasNoRetestPage: true } },
    ],
    ['the backend is down', gallery, 'eject', { trigger: { type: 'gateway-error', isDown: true } }],
  ])('if %s', (_, steps, action, more) => {
    expect(judgeBackend(evidenceAfter(steps, more), outlierSchema.parse({}))?.action).toBe(action);
  });
});

describe.each(['', '/api', '/en/api/v2'])('eight clients fail in a row under the prefix "%s"', (prefix) => {
  const steps = (sign: string, paths: readonly string[]) =>
    paths.map((path) => `a*${sign}${prefix}${path} `).join('');
  const eight = (patterns: string) =>
    [...'ghijklmn'].map((name, n) => {
      const all = patterns.split(' ');
      return (all[n % all.length] as string).replace('*', name).replace('#', `${n}`);
    });
  // Capitals keep the served paths apart from those that fail.
  const others = (patterns: string) => eight(patterns).map((path) => path.replace(/[g-n]$/, '$&X'));

  it.each([
    ['in one folder', '/*', '/promo/*', 'test'],
    ['in two folders', '/*', '/promo/* /thumbs/*', 'test'],
    ['in one folder of each language', '/de/* /fr/*', '/de/promo/* /fr/promo/*', 'test'],
    ['in one folder beside others', '/tea/* /cups/*', '/promo/*', 'test'],
    ['on one endpoint beside others', '/*', '/promo/#', 'test'],
    ['on one page beside others', '/*', '/promo', 'test'],
    ['on one type of file', '/*', '/*.jpg', 'test'],
    ['on all pages', '/*', '/*', 'eject'],
    ['in all folders', '/*/x', '/*/y', 'eject'],
    [
      'all over a tree with few branches',
      '/a/a/a/* /a/b/b/* /b/a/b/* /b/b/a/*',
      '/a/a/b/* /a/b/a/* /b/a/a/* /b/b/b/*',
      'eject',
    ],
    ['in the only folder', '/checkout/*', '/checkout/*', 'eject'],
    ['on the only pages', '/checkout /checkout/pay', '/checkout /checkout/pay', 'eject'],
    ['on the only endpoint', '/graphql?*', '/graphql?query=#', 'eject'],
  ])('%s', (_, served, failed, action) => {
    const evidence = evidenceAfter(steps('+', others(served)) + steps('-', eight(failed)));
    expect(judgeBackend(evidence, outlierSchema.parse({}))?.action).toBe(action);
  });
});

describe('errors in a subfolder of the folder that has most successes', () => {
  const steps = (step: string) => [...'ghijk'].map((name) => `${step}${name} `).join('');
  const judged = (given: string, more: Partial<OutlierEvidence> = {}) =>
    judgeBackend(evidenceAfter(given, more), outlierSchema.parse({}));
  const [SERVED, FAILED] = [steps('a*+/en/api/'), steps('a*-/en/api/promo/')];
  const NO_PAGE = { trigger: { type: 'gateway-error', hasNoRetestPage: true } } as const;

  it('ask for a retest in the deepest such folder, outside that subfolder', () => {
    const [, api, promo] = partsOf(placeOf('/en/api/promo'));
    expect(judged(SERVED + FAILED)).toMatchObject({
      action: 'test',
      within: { depth: 1, folders: new Set([api]), failing: new Set([promo]) },
    });
  });

  describe('that last', () => {
    const WORKING = SERVED.repeat(6);
    const errors = (count: number) => 'a*-/en/api/promo/x '.repeat(count - 5) + FAILED;
    /** Each step takes a millisecond. */
    const withIntervalFrom = (step: number) => ({ nowMs: step + outlierSchema.parse({}).intervalMs });

    it.each([
      [16, 'test'],
      [17, 'eject'],
    ])('on a quiet site, %i of the last 32 requests: %s', (count, action) => {
      expect(judged(WORKING + errors(count), withIntervalFrom(1_000))?.action).toBe(action);
    });

    it.each([
      ['with', 30, 'test'],
      ['before', 31, 'eject'],
    ])('on a busy site, 60 that begin %s the last interval', (_, step, action) => {
      const given = `${WORKING}${errors(30)}a*+/en/api/version ${errors(30)}`;
      expect(judged(given, withIntervalFrom(step))?.action).toBe(action);
    });

    it.each([
      [15, 'eject'],
      [16, 'test'],
    ])('for the whole interval, apart from %i successes in a row: %s', (count, action) => {
      const given = WORKING + errors(40) + 'a*+/en/api/version '.repeat(count) + errors(40);
      expect(judged(given, withIntervalFrom(40))?.action).toBe(action);
    });
  });

  it.each([
    ['most successes lie elsewhere', steps('a*+/') + SERVED + FAILED],
    ['a failed request has a session', `${SERVED}${FAILED}a*-k/en/api/promo/x`],
    ['only two clients have failed', SERVED + steps('aX-/en/api/promo/') + steps('aY-/en/api/promo/')],
  ])('ask for a retest of any page if %s', (_, given) => {
    expect(judged(given)).toEqual({ rule: 'consecutive-gateway-errors', action: 'test' });
  });

  it.each([
    ['five clients have failed', SERVED + FAILED, 'eject'],
    ['two have', SERVED + steps('aX-/en/api/promo/') + steps('aY-/en/api/promo/'), 'spare'],
    ['a failed request has a session', `${SERVED}${FAILED}a*-k/en/api/promo/x`, 'eject'],
    ['most successes lie elsewhere', steps('a*+/') + SERVED + FAILED, 'spare'],
  ])('decide without a page for the retest: %s', (_, given, action) => {
    expect(judged(given, NO_PAGE)?.action).toBe(action);
  });
});

it('judges by the first segment if the attempts are from a release that reports no subsections', () => {
  const evidence = evidenceAfter(`a*+/api/x ${[...'ghijk'].map((n) => `a*-/api/promo/${n} `).join('')}`);
  const attempts = evidence.attempts.map((one) => {
    const { subsections: _, ...keys } = one.keys as AttemptKeys;
    return { ...one, keys };
  });
  const actions = [evidence, { ...evidence, attempts }].map(
    (one) => judgeBackend(one, outlierSchema.parse({}))?.action,
  );
  expect(actions).toEqual(['test', 'eject']);
});

describe('the parameters', () => {
  const worse = 'a*- b*+ '.repeat(7);

  it.each([
    ['server-error', { consecutiveGatewayErrors: 0, consecutiveLocalErrors: 0 }, 'eject'],
    ['server-error', { deviation: 0 }, 'none'],
    ['server-error', { consecutiveLocalErrors: 7 }, 'eject'],
    ['server-error', { consecutiveLocalErrors: 8 }, 'none'],
    ['server-error', { maxEjectedRatio: 0 }, 'keep'],
    ['gateway-error', { consecutiveGatewayErrors: 0 }, 'none'],
    ['local-error', { consecutiveGatewayErrors: 0 }, 'eject'],
    ['local-error', { consecutiveLocalErrors: 0 }, 'none'],
    ['low-success-rate', {}, 'keep'],
  ] as const)('for a second ejection of three, at a %s with %j: %s', (type, outlier, action) => {
    expect(
      actionAfter(worse, { trigger: { type }, counts: NO_COUNTS, poolSize: 3, ejected: 1 }, outlier),
    ).toBe(action);
  });

  it('can turn off the skipping of silent backends in three ways', () => {
    const given = [{}, { deviation: 0 }, { consecutiveGatewayErrors: 0 }, { maxEjectedRatio: 0 }];
    expect(given.map((one) => skipsSilent(outlierSchema.parse(one)))).toEqual([true, false, false, false]);
  });
});

it.each([
  [{ type: 'server-error' }, 'a*- b*+ '.repeat(7), 'worse-than-peers', 'eject'],
  [{ type: 'server-error' }, 'a*- '.repeat(8), 'consecutive-errors', 'eject'],
  [
    { type: 'server-error' },
    `a*- ${BUSY_PEER}${'b*- '.repeat(40)}${'a*- '.repeat(7)}`,
    'consecutive-errors-no-peer',
    'keep-last',
  ],
] as const)('names the rule, and falls back only by a failure ratio: %#', (trigger, steps, rule, action) => {
  const more = { trigger, counts: { ...NO_COUNTS, errors: 8 }, hasFallback: true };
  expect(decisionAfter(steps, more, { failureRatio: 0 })).toEqual({ rule, action });
});

it.each([
  ['server-error', false, URL_X, 'spare'],
  ['server-error', true, URL_X, 'eject'],
  ['low-success-rate', true, URL_X, 'spare'],
  ['low-success-rate', true, 'a*- '.repeat(5), 'eject'],
] as const)(
  'blames a bad ratio on its only URL, unless that hides an outage: %s, fallback %s',
  (type, hasFallback, steps, action) => {
    const counts = { ...NO_COUNTS, errors: 1, requests: 100, failures: 90 };
    expect(actionAfter(steps, { trigger: { type }, counts, hasFallback })).toBe(action);
  },
);

it.each([
  ['the peer serves', 'a*- b*+ '.repeat(9), 12],
  ['only a backend that is out serves', 'a*- c*+ '.repeat(9), undefined],
  ['the peer has failed earlier', `b*- ${'a*- b*+ '.repeat(9)}`, 16],
  ['the peer fails every other request', 'a*- b*- b*+ '.repeat(9), undefined],
  ['the backend serves every other request', 'a*- a*+ b*+ b*+ '.repeat(12), 40],
  ['the peer fails as often', 'a*- b*- '.repeat(20), undefined],
  ['one URL fails', 'a*-/x b*+ '.repeat(9), undefined],
  ['one URL fails that the peer serves', 'a*-/x b*+/x '.repeat(9), 12],
])('finds the shortest span in which a backend is far worse, if %s', (_, steps, length) => {
  expect(farWorseSpan(evidenceAfter(steps), 5)?.length).toBe(length);
});

describe("Envoy's rules", () => {
  const ruleAt = (counts: Partial<OutlierEvidence['counts']>, outlier = {}, type = 'server-error') =>
    decisionAfter(
      `b*+ ${'a*- '.repeat(5)}`,
      { counts: { ...NO_COUNTS, errors: 5, ...counts }, trigger: { type } as OutlierEvidence['trigger'] },
      { deviation: 0, ...outlier },
    );

  it.each([
    [{ localErrors: 5 }, 'consecutive-local-errors'],
    [{ localErrors: 4 }, undefined],
    [{ gatewayErrors: 5 }, 'consecutive-gateway-errors'],
    [{ gatewayErrors: 4 }, undefined],
    [{ requests: 100, failures: 85 }, 'failure-ratio'],
    [{ requests: 100, failures: 84 }, undefined],
    [{ requests: 99, failures: 99 }, undefined],
  ])('apply at %j: %s', (counts, rule) => {
    expect(ruleAt(counts)).toEqual(rule ? { rule, action: 'eject' } : null);
  });

  it('name a low success rate', () => {
    expect(ruleAt({ requests: 5 }, {}, 'low-success-rate')?.rule).toBe('success-rate');
  });

  it('eject nothing if maxEjectedRatio is 0', () => {
    expect(ruleAt({ localErrors: 5 }, { maxEjectedRatio: 0 })?.action).toBe('keep');
  });
});
