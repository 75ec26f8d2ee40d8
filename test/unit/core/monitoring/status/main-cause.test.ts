// Which failures the status names as the cause of an outage. test/scenarios/alerts has whole sites.
import { expect, it } from 'vitest';
import type { FailureRun } from '../../../../../core/monitoring/problems/failure-runs.ts';
import { largestGroup, mainCauseOf, ownCauseIn } from '../../../../../core/monitoring/status/main-cause.ts';
import type { StatusInputs } from '../../../../../core/monitoring/status/status-inputs.ts';

const NOW = 1_000_000;
const OUTAGE = { scope: 'site', subject: '', since: NOW - 300_000, lastAt: NOW } as FailureRun;
const CHECKOUT = { ...OUTAGE, scope: 'url', subject: 'shop', url: '/checkout' } as FailureRun;

const failure = (detail: string, more: object = {}) => ({
  at: NOW,
  route: 'shop',
  pool: 'web',
  url: '/',
  code: 'origin-unreachable',
  detail,
  ...more,
});
const event = (detail: string, { at = NOW, subject = 'shop', code = 'origin-unreachable' } = {}) => ({
  type: 'request-failed',
  at,
  subject,
  detail: { code, detail },
});

function causeOf(failures: object[], events: object[] = [], url: FailureRun | null = null, outage = OUTAGE) {
  const inputs = { events: { type: 'replied', value: events }, recorded: { context: { failures } } };
  return mainCauseOf(outage, url, inputs as unknown as StatusInputs);
}

it('the largest group is that of the greatest weight, or the first of equal ones', () => {
  const initial = (word: string) => word.slice(0, 1);
  expect(largestGroup(['beet', 'ash', 'ant'], initial)).toEqual(['ash', 'ant']);
  expect(largestGroup(['beet', 'ash'], initial)).toEqual(['beet']);
  expect(largestGroup(['ash', 'ant', 'beetroot'], initial, ({ length }) => length)).toEqual(['beetroot']);
  expect(largestGroup([], initial)).toEqual([]);
});

it('the backends of one pool that fail alike outweigh the newest failures of another pool', () => {
  const strays = [1, 2, 3].map(() => failure('search refuses', { pool: 'search' }));
  const own = ['a refuses', 'b refuses', 'b refuses', 'c refuses'].map((detail) => failure(detail));
  expect(causeOf([...strays, ...own])?.detail).toBe('b refuses');
});

it('only the last minute of the outage counts, and only the URL that is named', () => {
  const twice = (more: object) => [failure('wrong', more), failure('wrong', more)];
  const right = failure('right', { url: '/checkout', at: NOW - 60_000 });
  expect(causeOf([...twice({ at: NOW - 60_001 }), right])?.detail).toBe('right');
  expect(causeOf([...twice({}), right], [], CHECKOUT)?.detail).toBe('right');
  expect(causeOf([...twice({}), right])?.detail).toBe('wrong');
  expect(causeOf([right], [], null, { ...OUTAGE, since: NOW - 1_000 })).toBeNull();
});

it("the backends' own responses are no cause, but those of a route or the cache are", () => {
  const of = (code: string) =>
    causeOf([failure('500', { code }), failure('500', { code }), failure('refuses')]);
  expect(['origin-error', 'fixed-response', 'cached-error'].map(of)).toEqual([
    null,
    { detail: expect.stringContaining('route shop'), event: null, source: 'route' },
    { detail: expect.stringContaining('cache'), event: null, source: 'cache' },
  ]);
});

it("a pool's errors are its backends', unless most are Roundel's own", () => {
  const of = (code: string, pool = 'web') => {
    const inputs = { recorded: { context: { failures: [failure('the queue is full', { code, pool })] } } };
    return ownCauseIn({ ...OUTAGE, scope: 'origin', subject: 'web' }, inputs as unknown as StatusInputs);
  };
  expect([of('overloaded'), of('overloaded', 'api'), of('origin-error')]).toEqual([
    'the queue is full',
    null,
    null,
  ]);
});

it('the cause comes with an event of its route and code', () => {
  const events = [
    event('', { subject: 'blog' }),
    event('', { code: 'origin-timeout' }),
    event('', { at: 1 }),
  ];
  expect(causeOf([failure('refuses')], events)).toEqual({ detail: 'refuses', event: events[2] });
});

it('without the failed requests, the newest event of the outage names the cause', () => {
  const events = [event('blog', { subject: 'blog' }), event('shop', { at: NOW - 60_000 })];
  expect([causeOf([], events)?.detail, causeOf([], events, CHECKOUT)?.detail]).toEqual(['blog', 'shop']);
  expect(causeOf([], [event('old', { at: NOW - 60_001 })])).toBeNull();
});
