// The trial of a backend, and the decision to eject it, from evidence that is written out.
import { describe, expect, it } from 'vitest';
import { outlierSchema } from '../../../../../core/config/schema/outlier-schema.ts';
import { AttemptLog, keysOf } from '../../../../../core/load-balancing/health/attempt-log.ts';
import {
  NO_COUNTS,
  type OutlierEvidence,
  skipsSilent,
} from '../../../../../core/load-balancing/health/evidence.ts';
import { judgeBackend } from '../../../../../core/load-balancing/health/judge-backend.ts';
import { covers, trialDetailOf, trialOf } from '../../../../../core/load-balancing/health/trial.ts';

const requestOf = (url: string, client = '', pin = '') => ({
  method: 'GET',
  target: { path: url, canonicalUrl: url },
  client,
  pin,
});

/**
 * The evidence on backend "a". Each step is a backend, a client ("*" is a new one), "+", "-" or "?" (a redirect), and perhaps a pin and a
 * path. By default each has a path of its own. A step takes a millisecond. With a capital, it is part of the trial of "a".
 */
function evidenceAfter(steps: string, more: Partial<OutlierEvidence> = {}): OutlierEvidence {
  const log = new AttemptLog();
  let errors = 0;
  for (const [at, step] of steps.trim().split(' ').entries()) {
    const [name = '', client = '', sign, pin = ''] = step.replace(/\/.*/, '');
    const backend = name.toLowerCase();
    const fresh = `/${String(at).replace(/\d/g, (digit) => 'ghijklmnop'.charAt(Number(digit)))}`;
    const requested = requestOf(/\/.*/.exec(step)?.[0] ?? fresh, client.replace('*', `client ${at}`), pin);
    const part = name === backend ? {} : { trialOf: 'a', isMoot: sign === '?' };
    log.add(backend, sign === '-' ? 'failed' : 'served', at, () => requested, 2, part);
    if (backend === 'a') errors = sign === '-' ? errors + 1 : 0;
  }
  // It must survive being sent from another isolate.
  return structuredClone({
    backend: 'a',
    trigger: { type: 'server-error' },
    counts: { ...NO_COUNTS, errors },
    attempts: log.attempts,
    peers: new Set('b'),
    poolSize: 2,
    ejected: 0,
    hasFallback: false,
    nowMs: 1_000,
    ...more,
  });
}

function decisionAfter(steps: string, more: Partial<OutlierEvidence> = {}, outlier = {}): string {
  const decision = judgeBackend(evidenceAfter(steps, more), outlierSchema.parse(outlier));
  return decision === null ? 'none' : `${decision.action} ${decision.rule}`;
}

const times = (count: number, steps: string) => `${steps} `.repeat(count);
const DOWN = { trigger: { type: 'gateway-error', isDown: true } } as const;
const ALONE = { peers: new Set<string>(), hasFallback: true };

describe('a trial', () => {
  /** Which of the paths /x and /y take part: freely, and at the stricter threshold. */
  function covered(steps: string, nowMs = 1_000, outlier = {}): string {
    const trial = trialOf('a', evidenceAfter(steps).attempts, outlierSchema.parse(outlier), nowMs);
    const pathsOf = (runs: readonly number[]) =>
      ['x', 'y'].filter((name) => covers(runs, keysOf(requestOf(`/${name}`)))).join('');
    return trial === null ? 'none' : `${pathsOf(trial.free)}|${pathsOf(trial.strict)}`;
  }

  it.each<[string, string, string, nowMs?: number]>([
    ['two errors', times(2, 'a*-'), 'none'],
    ['three errors of any kind', times(3, 'a*-'), 'xy|'],
    ['three errors at one endpoint', times(3, 'a*-/x'), 'x|'],
    ['eight errors at one endpoint', times(8, 'a*-/x'), 'x|x'],
    ['three errors of a peer', times(3, 'b*-'), 'none'],
    ['three errors at one endpoint, between successes', times(3, 'a*-/x a*+/y'), 'x|'],
    ['a success of that endpoint', `${times(3, 'a*-/x')}A*+/x`, 'none'],
    ["a peer's success", `${times(3, 'a*-/x')}B*+/x`, 'x|'],
    ['seven errors', times(7, 'a*-'), 'xy|'],
    ['eight errors of three clients', `${times(6, 'aX-')}aY- aZ-`, 'xy|xy'],
    ['eight errors of two clients', `${times(7, 'aX-')}aY-`, 'xy|'],
    ['eight errors of three sessions behind one address', `${times(6, 'aX-k')}aX-l aX-m`, 'xy|xy'],
    ['five errors, and one of a peer', `${times(3, 'a*-/x')}B*-/x ${times(2, 'a*-/x')}`, 'none'],
    ['six errors, and one of a peer', `${times(3, 'a*-/x')}B*-/x ${times(3, 'a*-/x')}`, 'x|'],
    ["a peer's error before the third", `${times(2, 'a*-/x')}B*-/x a*-/x`, 'x|'],
    ["a peer's redirect", `${times(3, 'a*-/x')}B*?/x`, 'none'],
    ["a peer's error, 10 s ago", `${times(3, 'a*-/x')}B*-/x`, 'none', 10_003],
    ["a peer's error, over 10 s ago", `${times(3, 'a*-/x')}B*-/x`, 'x|', 10_004],
    ['three errors, and then nearly 30 s', times(3, 'a*-'), 'xy|', 30_001],
    ['three errors, and then 30 s', times(3, 'a*-'), 'none', 30_002],
  ])('after %s', (_, steps, expected, nowMs) => expect(covered(steps, nowMs)).toBe(expected));

  it.each<[string, string, intervalMs: number, string]>([
    ['for a whole interval', `${times(7, 'aX-/x')}aY-/x`, 50, 'XY'],
    ['for less', `${times(7, 'aX-/x')}aY-/x`, 51, ''],
    ['for 128 requests', times(128, 'aX-/x'), 10_000, 'X'],
    ['for 127 requests', times(127, 'aX-/x'), 10_000, ''],
    ['at one endpoint', times(8, 'aZ+/y aX-/x'), 50, ''],
  ])('moves the writes of one or two clients if nobody is served %s', (_, steps, intervalMs, expected) => {
    // The first error is 50 ms before the eighth.
    const attempts = evidenceAfter(steps).attempts.map((one) => ({ ...one, at: one.at && one.at + 43 }));
    const { strict = [] } = trialOf('a', attempts, outlierSchema.parse({ intervalMs }), 1_000) ?? {};
    const clients = [...'XYZ'].filter((client) => covers(strict, keysOf(requestOf('/x', client))));
    expect(clients.join('')).toBe(expected);
  });

  it('does not move a lone client for a long run at one endpoint, while others are served', () => {
    const { attempts } = evidenceAfter(times(8, `${times(9, 'aZ+/y')}aX-/x`));
    expect(trialOf('a', attempts, outlierSchema.parse({ intervalMs: 50 }), 1_000)).toMatchObject({
      strict: [],
    });
  });

  it('counts errors that were logged without their keys', () => {
    const attempts = evidenceAfter(times(3, 'a*-')).attempts.map((one, i) =>
      i === 0 ? { ...one, keys: null } : one,
    );
    expect(trialOf('a', attempts, outlierSchema.parse({}), 1_000)?.free).toHaveLength(1);
  });

  it.each([{ deviation: 0 }, { maxEjectedRatio: 0 }])('is off with %j', (outlier) => {
    expect(covered(times(9, 'a*-'), 1_000, outlier)).toBe('none');
  });

  it('counts the requests that have taken part', () => {
    const detailAfter = (steps: string) => trialDetailOf('a', evidenceAfter(steps).attempts);
    expect(detailAfter('a*- b*+ A*- A*- A*+ B*+ B*+ C*+ B*- B*?')).toEqual({
      trial: { requests: 3, failed: 2, peerRequests: 4, peerFailed: 1 },
    });
    expect(['a*- b*+', 'B*+'].map((steps) => 'trial' in detailAfter(steps))).toEqual([false, true]);
  });
});

type Row = [name: string, steps: string, decision: string, more?: Partial<OutlierEvidence>, outlier?: object];
const WORSE = 'eject worse-than-peers';

it.each<Row>([
  ['its trial has 6 errors against 6 successes', times(6, 'A*-/x B*+/x'), WORSE],
  ['its trial has 5 against 5', times(5, 'A*-/x B*+/x'), 'none'],
  ['the peer fails in the trial too', times(7, 'B*-/x A*-/x'), 'none'],
  ['the peer only redirects', times(7, 'A*-/x B*?/x'), 'none'],
  ['the trial is of one session', times(6, 'AX-k/x BX+k/x'), WORSE],
  [
    'one peer fails in the trial, and another serves',
    times(12, 'C*-/x B*+/x A*-/x a*+'),
    WORSE,
    { peers: new Set('bc') },
  ],
  ['only a backend that is out has served', times(6, 'A*-/x C*+/x'), 'none'],
  ['ordinary traffic has 6 errors against 6 successes', times(6, 'a*- b*+'), WORSE],
  ['the peer has served only before its errors', `${times(20, 'b*+')}${times(7, 'a*-')}`, 'none'],
  [
    'neither its trial nor its ordinary traffic suffices alone',
    times(3, 'a*-') + times(3, 'B*+ B*+ A*-'),
    WORSE,
  ],
  ['those successes are only redirects', times(3, 'a*-') + times(3, 'B*? B*? A*-'), 'none'],
  ['the peer has failed once before its 6 successes', `b*- ${times(6, 'a*- b*+')}`, 'none'],
  ['it fails every other request', times(12, 'a*+ b*+ b*+ a*-'), WORSE],
  ['the peer fails every other request', times(7, 'b*- b*+ a*-'), 'none'],
  ['the errors share a path', times(7, 'b*+ a*-/x'), 'none'],
  ['the errors share a path that the peer serves', times(7, 'b*+/x a*-/x'), WORSE],
  ['the errors share a client', times(7, 'b*+ aX-'), 'none'],
  ['the errors share a client that the peer serves', times(7, 'bX+ aX-'), WORSE],
  ['the errors share a hash key', times(7, 'b*+ a*-k'), 'none'],
  ["the peer has failed only other backends' trials", `${times(9, 'B*-')}${times(6, 'a*- b*+')}`, WORSE],
  ['comparisons are off', times(7, 'b*+ a*-'), 'none', {}, { deviation: 0 }],
  ['a threshold is higher than its errors', times(7, 'b*+ a*-'), 'none', {}, { consecutiveLocalErrors: 8 }],
  ['a threshold equals its errors', times(7, 'b*+ a*-'), WORSE, {}, { consecutiveLocalErrors: 7 }],
  [
    'gateway errors are off',
    times(7, 'b*+ a*-'),
    'none',
    { trigger: { type: 'gateway-error' } },
    { consecutiveGatewayErrors: 0 },
  ],
  [
    'only gateway errors are off',
    times(7, 'b*+ a*-'),
    WORSE,
    { trigger: { type: 'local-error' } },
    { consecutiveGatewayErrors: 0 },
  ],
  [
    'local errors are off',
    times(7, 'b*+ a*-'),
    'none',
    { trigger: { type: 'local-error' } },
    { consecutiveLocalErrors: 0 },
  ],
  [
    'both are off, and it responds with 500',
    times(7, 'b*+ a*-'),
    WORSE,
    {},
    { consecutiveLocalErrors: 0, consecutiveGatewayErrors: 0 },
  ],
  ['ejections are off', times(7, 'b*+ a*-'), 'keep worse-than-peers', {}, { maxEjectedRatio: 0 }],
  ['one of three is ejected already', times(7, 'b*+ a*-'), WORSE, { poolSize: 3, ejected: 1 }],
  [
    'that is the limit',
    times(7, 'b*+ a*-'),
    'keep worse-than-peers',
    { poolSize: 3, ejected: 1 },
    { maxEjectedRatio: 0.5 },
  ],

  ['it fails 31 requests beside an idle peer', times(31, 'a*-'), 'none'],
  ['it fails 32', times(32, 'a*-'), 'eject consecutive-errors'],
  ['those are of five clients', `${times(28, 'aV-')}aW- aX- aY- aZ-`, 'eject consecutive-errors'],
  ['those are of four clients', `aU- a*+ ${times(29, 'aW-')}aX- aY- aZ-`, 'test consecutive-errors'],
  [
    'only another backend fails many clients',
    `${times(31, 'aX-')}${times(5, 'c*-')}aX-`,
    'test consecutive-errors',
  ],
  [
    'the peer has failed a tenth before',
    `b*- ${times(9, 'b*+')}${times(32, 'a*-')}`,
    'eject consecutive-errors',
  ],
  [
    'the peer has failed more',
    `b*- ${times(8, 'b*+')}${times(32, 'a*-')}`,
    'keep-last consecutive-errors-no-peer',
  ],
  ['those are at five paths', `${times(28, 'a*-/v')}${times(4, 'a*-')}`, 'eject consecutive-errors'],
  ['those are at four paths', `${times(29, 'a*-/v')}${times(3, 'a*-')}`, 'test consecutive-errors'],
  ['that backend fails its retest too', times(32, 'aX-/x'), 'eject consecutive-errors', DOWN],
  [
    'the peer redirects most requests of its trial',
    `a*- B*? B*? B*- ${times(31, 'a*-')}`,
    'eject consecutive-errors',
  ],
  ['that is after 31 errors', `a*- B*? B*? B*- ${times(30, 'a*-')}`, 'keep-last consecutive-errors-no-peer'],
  ['the peer fails half of them', `a*- B*? B*- ${times(31, 'a*-')}`, 'keep-last consecutive-errors-no-peer'],
  [
    'the peer has failed meanwhile',
    `a*- B*- ${times(31, 'a*-')}`,
    'keep-last consecutive-errors-no-peer',
    { nowMs: 20_000 },
  ],
  [
    'one of two peers has failed in its trial',
    `a*- C*- ${times(31, 'a*-')}`,
    'none',
    { peers: new Set('bc') },
  ],
  [
    'one of two peers has failed other requests',
    `a*- c*- ${times(31, 'a*-')}`,
    'eject consecutive-errors',
    { peers: new Set('bc') },
  ],
  [
    'that trial was long before',
    `C*- ${times(32, 'a*-')}`,
    'eject consecutive-errors',
    { peers: new Set('bc'), nowMs: 20_000 },
  ],
  ['the peer has served in its trial', `a*- B*+ ${times(31, 'a*-/x')}`, 'test consecutive-errors'],
  [
    'it loses its trial with gateway errors',
    times(6, 'A*- B*+'),
    'eject consecutive-gateway-errors',
    { counts: { ...NO_COUNTS, errors: 6, gatewayErrors: 6 } },
  ],
  [
    'the peer has failed long before',
    `b*- ${times(32, 'a*-')}`,
    'eject consecutive-errors',
    { nowMs: 20_000 },
  ],
  ['the peer has failed just before', `b*- ${times(32, 'a*-')}`, 'keep-last consecutive-errors-no-peer'],
  ['it is down after 8 errors of several kinds', times(8, 'a*-'), 'eject consecutive-errors', DOWN],
  [
    'only probes decide, and must hear of 8 errors',
    times(8, 'a*-'),
    'keep consecutive-errors',
    {},
    { maxEjectedRatio: 0 },
  ],

  ['7 errors leave only a fallback pool', times(7, 'a*-'), 'none', ALONE],
  ['8 errors do', times(8, 'aX-'), 'test consecutive-errors-no-peer', ALONE],
  ['its retest has failed too', times(8, 'aX-'), 'eject consecutive-errors-no-peer', { ...ALONE, ...DOWN }],
  [
    'the failure ratio is off',
    times(8, 'a*-'),
    'keep-last consecutive-errors-no-peer',
    ALONE,
    { failureRatio: 0 },
  ],
  [
    'it has no page for a retest',
    times(8, 'a*-'),
    'eject consecutive-errors-no-peer',
    { ...ALONE, trigger: { type: 'server-error', hasNoRetestPage: true } },
  ],
  [
    'it has no such page, and one client fails',
    times(8, 'aX-'),
    'none',
    { ...ALONE, trigger: { type: 'server-error', hasNoRetestPage: true } },
  ],
  ['nothing else is left, and one client fails', times(8, 'aX-'), 'none', { peers: new Set() }],
  [
    'nothing else is left, and it is down',
    times(8, 'aX-'),
    'keep-last consecutive-errors-no-peer',
    { peers: new Set(), ...DOWN },
  ],
])('decides if %s', (_, steps, decision, more, outlier) => {
  expect(decisionAfter(steps, more, outlier)).toBe(decision);
});

describe("Envoy's thresholds", () => {
  const at = (counts: Partial<OutlierEvidence['counts']>, more: Partial<OutlierEvidence>, outlier = {}) =>
    decisionAfter(times(5, 'a*-'), { counts: { ...NO_COUNTS, errors: 5, ...counts }, ...more }, outlier);

  it.each([
    [{ localErrors: 5 }, 'consecutive-local-errors'],
    [{ gatewayErrors: 5 }, 'consecutive-gateway-errors'],
    [{ requests: 100, failures: 85 }, 'failure-ratio'],
  ])('%j ejects a backend that is down, and otherwise awaits a trial or a retest', (counts, rule) => {
    expect([DOWN, {}, ALONE].map((more) => at(counts, more))).toEqual([
      `eject ${rule}`,
      'none',
      `test ${rule}`,
    ]);
  });

  it('eject without trials, but for few clients or before a fallback pool only after a retest', () => {
    const ofOneClient = { counts: { ...NO_COUNTS, errors: 5, gatewayErrors: 5 } };
    expect(decisionAfter(times(5, 'aX-'), ofOneClient, { deviation: 0 })).toBe(
      'test consecutive-gateway-errors',
    );
    const actions = [{}, ALONE].map((more) => at({ gatewayErrors: 5 }, more, { deviation: 0 }));
    expect(actions).toEqual(['eject consecutive-gateway-errors', 'test consecutive-gateway-errors']);
  });

  it.each([
    { localErrors: 4 },
    { gatewayErrors: 4 },
    { requests: 100, failures: 84 },
    { requests: 99, failures: 99 },
  ])('%j is too little', (counts) => expect(at(counts, DOWN)).toBe('none'));

  it.each<[Partial<OutlierEvidence>, object, string]>([
    [{ poolSize: 20, ejected: 1 }, {}, 'eject'],
    [{ poolSize: 19, ejected: 1 }, { deviation: 0 }, 'keep'],
    [{ peers: new Set() }, {}, 'keep-last'],
    [{}, { maxEjectedRatio: 0 }, 'keep'],
  ])('eject a tenth of the pool: %j with %j', (more, outlier, action) => {
    expect(at({ localErrors: 5 }, { ...DOWN, ...more }, outlier)).toBe(`${action} consecutive-local-errors`);
  });
});

it('the parameters can turn off the skipping of silent backends in three ways', () => {
  const given = [{}, { deviation: 0 }, { consecutiveGatewayErrors: 0 }, { maxEjectedRatio: 0 }];
  expect(given.map((one) => skipsSilent(outlierSchema.parse(one)))).toEqual([true, false, false, false]);
});
