// The decision to eject a backend, from evidence that is written out: whose failures they are, and what silence means.
import { describe, expect, it } from 'vitest';
import { outlierSchema } from '../../../../../core/config/schema/outlier-schema.ts';
import { AttemptLog } from '../../../../../core/load-balancing/health/attempt-log.ts';
import type { Evidence } from '../../../../../core/load-balancing/health/evidence.ts';
import { judgeBackend } from '../../../../../core/load-balancing/health/judge-backend.ts';

const RESULTS = { '+': 'served', '-': 'failed', '?': 'stalled', '~': 'late' } as const;

/**
 * Judges backend "a". Each step is a backend, a client ("*" is a new one), a result, and perhaps a pin. Each has a path
 * of its own, and takes a millisecond.
 */
function actionAfter(steps: string, more: Partial<Evidence> = {}, outlier = {}) {
  const log = new AttemptLog();
  let errors = 0;
  for (const [at, [backend = '', client = '', sign, pin = '']] of steps.trim().split(' ').entries()) {
    const path = `/${String(at).replace(/\d/g, (digit) => 'ghijklmnop'.charAt(Number(digit)))}`;
    const requested = {
      method: 'GET',
      target: { path, canonicalUrl: path },
      client: client.replace('*', path),
      pin,
    };
    log.add(backend, RESULTS[sign as keyof typeof RESULTS], at, () => requested, 2);
    if (backend === 'a') errors = sign === '-' ? errors + 1 : 0;
  }
  const evidence: Evidence = {
    backend: 'a',
    occasion: { type: 'gateway-error' },
    tally: { errors, gatewayErrors: errors, localErrors: 0, requests: 0, failures: 0 },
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
  return judgeBackend(structuredClone(evidence), outlierSchema.parse(outlier))?.action ?? 'none';
}

type Row = [name: string, steps: string, action: string, more?: Partial<Evidence>];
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
    ['the peer has failed long ago', `b*- ${run}`, 'eject', { nowMs: 20_000 }],
    ['the peer fails too, and there is a fallback pool', `b*- ${run}`, 'eject', { hasFallback: true }],
  ])('if %s', (_, steps, action, more) => {
    const off = { consecutiveGatewayErrors: 0 };
    expect(actionAfter(steps, { occasion: { type: 'server-error' }, ...more }, off)).toBe(action);
  });
});

it("does not take a stray failure beside one key's for a high failure ratio", () => {
  const tally = { errors: 1, gatewayErrors: 0, localErrors: 0, requests: 100, failures: 91 };
  const after = (others: string) => actionAfter(`aV+j ${'a*-k '.repeat(90)}${others}`, { tally });
  expect([`${'a*+j '.repeat(9)}a*-j`, 'a*+j a*-j '.repeat(5)].map(after)).toEqual(['spare', 'eject']);
});

describe('silence', () => {
  const frozen = 'a*? b*+ '.repeat(7);
  it.each<Row>([
    ['the peer responds promptly', frozen, 'eject'],
    ['only a few requests wait', 'a*? b*+ b*+ b*+ '.repeat(4), 'none'],
    ['the backend has responded since', frozen, 'none', { occasion: { type: 'silence', since: 6 } }],
    ['the peer is as slow', `${'b*? '.repeat(30)}${'a*? b*~ '.repeat(30)}`, 'none'],
    ['the peer is idle', 'a*? '.repeat(30), 'none'],
    ["they are one session's long polls", 'a*?k b*+j '.repeat(30), 'none'],
  ])('if %s', (_, steps, action, more) => {
    expect(actionAfter(steps, { occasion: { type: 'silence', since: -1 }, ...more })).toBe(action);
  });

  it('does not count as errors', () => {
    expect([frozen, frozen.replaceAll('?', '-')].map((steps) => actionAfter(`${steps}a*-`))).toEqual([
      'none',
      'eject',
    ]);
  });
});
