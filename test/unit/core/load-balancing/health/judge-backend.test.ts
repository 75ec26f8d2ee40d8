// The decision to eject a backend, from evidence that is written out.
import { describe, expect, it } from 'vitest';
import { outlierSchema } from '../../../../../core/config/schema/outlier-schema.ts';
import { AttemptLog } from '../../../../../core/load-balancing/health/attempt-log.ts';
import {
  NO_COUNTS,
  type OutlierEvidence,
  skipsSilent,
} from '../../../../../core/load-balancing/health/evidence.ts';
import { judgeBackend } from '../../../../../core/load-balancing/health/judge-backend.ts';

const requestOf = (url: string, client = '', pin = '') => ({
  method: 'GET',
  target: { path: url, canonicalUrl: url },
  client,
  pin,
});

/**
 * The evidence on backend "a". Each step is a backend, a client ("*" is a new one), "+" or "-", and perhaps a pin and a
 * path. By default each has a path of its own. A step takes a millisecond.
 */
function evidenceAfter(steps: string, more: Partial<OutlierEvidence> = {}): OutlierEvidence {
  const log = new AttemptLog();
  let errors = 0;
  for (const [at, step] of steps.trim().split(' ').entries()) {
    const [backend = '', client = '', sign, pin = ''] = step.replace(/\/.*/, '');
    const fresh = `/${String(at).replace(/\d/g, (digit) => 'ghijklmnop'.charAt(Number(digit)))}`;
    const requested = requestOf(/\/.*/.exec(step)?.[0] ?? fresh, client.replace('*', `client ${at}`), pin);
    log.add(backend, sign === '-' ? 'failed' : 'served', at, () => requested, 2);
    if (backend === 'a') errors = sign === '-' ? errors + 1 : 0;
  }
  // It must survive being sent from another isolate.
  return structuredClone({
    backend: 'a',
    trigger: { type: 'server-error' },
    counts: { ...NO_COUNTS, errors },
    attempts: log.attempts,
    peers: new Set('b'),
    ranks: new Map(),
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
const SILENT = { trigger: { type: 'gateway-error', isSilent: true } } as const;
const withRanks = (ranks: Record<string, number>) => ({ ranks: new Map(Object.entries(ranks)) });

type Row = [name: string, steps: string, decision: string, more?: Partial<OutlierEvidence>, outlier?: object];
const WORSE = 'eject worse-than-peers';

it.each<Row>([
  ['it has 6 errors against 6 successes', times(6, 'a*- b*+'), WORSE],
  ['it has 5 against 5', times(5, 'a*- b*+'), 'none'],
  ['only a backend that is out has served', times(6, 'a*- c*+'), 'none'],
  ['only its standby has served', times(7, 'a*- b*+'), 'none', withRanks({ a: 0, b: 1 })],
  ['it is the standby, and its primary has served', times(7, 'a*- b*+'), WORSE, withRanks({ a: 1, b: 0 })],
  ['both are standbys', times(7, 'a*- b*+'), WORSE, withRanks({ a: 1, b: 1 })],
  ['the peer has served only before its errors', `${times(20, 'b*+')}${times(7, 'a*-')}`, 'none'],
  ['the peer has failed once before its 6 successes', `b*- ${times(6, 'a*- b*+')}`, 'none'],
  ['it fails every other request', times(12, 'a*+ b*+ b*+ a*-'), WORSE],
  ['the peer fails every other request', times(7, 'b*- b*+ a*-'), 'none'],
  ['the errors share a path', times(7, 'b*+ a*-/x'), 'none'],
  ['the errors share a path that the peer serves', times(7, 'b*+/x a*-/x'), WORSE],
  ['the errors share a client', times(7, 'b*+ aX-'), 'none'],
  ['the errors share a client that the peer serves', times(7, 'bX+ aX-'), WORSE],
  ['the errors share a hash key', times(7, 'b*+ a*-k'), 'none'],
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

  ['it fails 7 requests beside an idle peer', times(7, 'a*-'), 'none'],
  ['it fails 8', times(8, 'a*-'), 'test consecutive-errors'],
  ['it fails 31', times(31, 'a*-'), 'test consecutive-errors'],
  ['it fails 32 beside a standby', times(32, 'a*-'), 'eject consecutive-errors', withRanks({ a: 0, b: 1 })],
  ['it fails 32 beside only a fallback pool', times(32, 'a*-'), 'test consecutive-errors-no-peer', ALONE],
  ["a retest times out after one client's errors", times(40, 'aX-'), 'none', SILENT],
  [
    "a retest times out after two clients' errors",
    `${times(7, 'aX-')}aY-`,
    'eject consecutive-errors',
    SILENT,
  ],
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
  ['those have one hash key', times(32, 'a*-k'), 'test consecutive-errors'],
  ['that backend fails its retest too', times(32, 'aX-/x'), 'eject consecutive-errors', DOWN],
  [
    'the peer has failed meanwhile',
    `a*- b*- ${times(31, 'a*-')}`,
    'keep-last consecutive-errors-no-peer',
    { nowMs: 20_000 },
  ],
  [
    'one of two peers has failed other requests',
    `a*- c*- ${times(31, 'a*-')}`,
    'eject consecutive-errors',
    { peers: new Set('bc') },
  ],
  [
    'it does worse with gateway errors',
    times(6, 'a*- b*+'),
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
    'nothing else is left, and five clients fail',
    `${times(4, 'aV-')}aW- aX- aY- aZ-`,
    'keep-last consecutive-errors-no-peer',
    { peers: new Set() },
  ],
  [
    'the failure ratio is off, and it has reached another threshold',
    times(5, 'a*-'),
    'test consecutive-gateway-errors',
    { ...ALONE, counts: { ...NO_COUNTS, errors: 5, gatewayErrors: 5 } },
    { failureRatio: 0 },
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
  ])('%j ejects a backend that is down, and otherwise awaits a retest', (counts, rule) => {
    expect([DOWN, {}, ALONE].map((more) => at(counts, more))).toEqual([
      `eject ${rule}`,
      `test ${rule}`,
      `test ${rule}`,
    ]);
  });

  it('need a retest without comparisons too', () => {
    const actions = [{}, ALONE].map((more) => at({ gatewayErrors: 5 }, more, { deviation: 0 }));
    expect(actions).toEqual(['test consecutive-gateway-errors', 'test consecutive-gateway-errors']);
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
