// The steps of waiting requests in one isolate: who calls the shard, and who may use a response before it is stored.
// What visitors see of it is in test/scenarios.
import { describe, expect, it } from 'vitest';
import { LocalFetch } from '../../../../core/cache/coalescing/local-fetch.ts';
import { SharedBody } from '../../../../core/cache/coalescing/shared-body.ts';
import { RETRY_DELAY_MS, UrlState, UrlStates } from '../../../../core/cache/coalescing/url-state.ts';
import { SIGNED_IN, verdictOn } from '../../../../core/cache/coalescing/verdicts.ts';
import {
  endFlight,
  newWaiter,
  pauseMs,
  step,
  type Waiter,
  type WaitingRequest,
} from '../../../../core/cache/coalescing/wait.ts';
import type { StoredResponse } from '../../../../core/cache/stored-response.ts';
import { PATIENCE_MS } from '../../../../core/leases/overtaking.ts';
import type { Lease } from '../../../../core/replication/state/client-requests.ts';

const REQUEST = { form: 'full', kind: 0, fields: [], keyParts: [], fallback: null, isAlias: false } as const;
const RESPONSE = { stored: {} as StoredResponse, body: new Uint8Array(1), tags: ['t'] };
const timing = { ageMs: 0, overdueInMs: PATIENCE_MS, overtakeInMs: PATIENCE_MS };
const taken = (op = 1): Lease => ({ type: 'taken', token: { groupId: 'g', view: 0, op, t: 0 }, timing });
const GRANTED: Lease = { ...taken(), type: 'granted' };

function arrive(urls: UrlStates, more: Partial<WaitingRequest> = {}): Waiter {
  const waiting = {
    urls,
    key: 'k',
    ticket: ++urls.lastTicket,
    arrivedAt: 0,
    request: REQUEST,
    acceptsAfter: Infinity,
  };
  return newWaiter({ ...waiting, fit: () => 'now', ...more }, true);
}
const poll = (waiter: Waiter, nowMs = 0) => step(waiter, { type: 'poll' }, nowMs);
const types = (waiters: Waiter[], nowMs = 0) => waiters.map((waiter) => poll(waiter, nowMs).type);
const miss = (
  waiter: Waiter,
  lease: Lease | null,
  stale: 'none' | 'forbidden' | 'permitted' = 'none',
  nowMs = 0,
) => step(waiter, { type: 'miss', lease, position: null, stale }, nowMs);

function fetchBy(...args: Parameters<typeof miss>): LocalFetch {
  const action = miss(...args);
  if (action.type !== 'fetch' || !action.fetch) throw new Error(`No fetch, but ${action.type}`);
  return action.fetch;
}

function crowd(more: Partial<WaitingRequest> = {}, stale: Parameters<typeof miss>[2] = 'none') {
  const urls = new UrlStates();
  const leader = arrive(urls, more);
  miss(leader, taken(), stale);
  const followers = [arrive(urls, more), arrive(urls, more)];
  return { urls, leader, followers, all: [leader, ...followers] };
}

describe("requests that wait for another isolate's fetch", () => {
  it('have one leader, and another if that one is cancelled', () => {
    const { all, followers } = crowd();
    expect(types(all)).toEqual(['watch', 'sleep', 'sleep']);
    expect(types(followers, 299)).toEqual(['sleep', 'sleep']);
    expect(types(followers, 300)).toEqual(['watch', 'sleep']);
  });

  it.each([
    ['anonymous', {}, 'none', 'sleep'],
    ['signed in', { request: { ...REQUEST, kind: SIGNED_IN } }, 'none', 'look-up'],
    ['anonymous, with a stale response', {}, 'permitted', 'look-up'],
  ] as const)('act when it is overdue: %s', (_, more, stale, ofFollowers) => {
    const { all } = crowd(more, stale);
    expect(types(all, PATIENCE_MS - 1)).toEqual(['watch', 'sleep', 'sleep']);
    expect(types(all, PATIENCE_MS)).toEqual(['look-up', ofFollowers, ofFollowers]);
  });

  it('all look up once the response is stored', () => {
    const { leader, followers } = crowd();
    endFlight(leader);
    expect(types(followers)).toEqual(['look-up', 'look-up']);
  });

  it('all fetch once it is known to be private', () => {
    const { leader, all } = crowd();
    leader.url.remember(verdictOn(REQUEST, 'uncacheable', 0), 0);
    expect(types(all)).toEqual(['look-up', 'look-up', 'look-up']);
    expect([miss(leader, taken()), leader.outcome]).toEqual([{ type: 'fetch' }, 'uncacheable']);
  });

  it('wait for two fetches and not for a third, even if the shard is of an earlier release', () => {
    const { leader } = crowd();
    expect(miss(leader, taken(2)).type).toBe('watch');
    expect(miss(leader, taken(3))).toMatchObject({ type: 'look-up', terms: { skips: 'all' } });
    expect(miss(leader, { ...taken(3), timing: undefined })).toEqual({ type: 'fetch' });
  });

  it('poll less often the more they are, but at least once a second', () => {
    const { urls, leader } = crowd();
    const pauses = Array.from({ length: 20_000 }, () => pauseMs(arrive(urls), 1_000));
    expect([pauses[0], pauses[2_996], pauses.at(-1), pauseMs(leader, 1_000)]).toEqual([50, 200, 1_000, 50]);
  });
});

describe('a fetch of this isolate', () => {
  it.each([
    ['none', 'join'],
    ['forbidden', 'look-up'],
  ] as const)(
    'serves those that arrived before it began, or before its stale response was read: %s',
    (stale, ofEarly) => {
      const urls = new UrlStates();
      const [first, early] = [arrive(urls), arrive(urls)];
      fetchBy(first, GRANTED, stale).response = RESPONSE;
      expect(types([early, arrive(urls)])).toEqual([ofEarly, 'look-up']);
    },
  );

  it.each([
    [1, 'join'],
    [2, 'watch'],
  ])('serves a later request if the shard confirms its lease, 1, and not another: %i', (op, type) => {
    const urls = new UrlStates();
    fetchBy(arrive(urls), GRANTED).response = RESPONSE;
    const [leader, follower] = [arrive(urls), arrive(urls)];
    expect(types([leader, follower])).toEqual(['look-up', 'sleep']);
    const tooLate = arrive(urls);
    expect(miss(leader, taken(op)).type).toBe(type);
    expect(types([follower, tooLate])).toEqual(op === 1 ? ['join', 'look-up'] : ['sleep', 'sleep']);
  });

  it('is named in the lookup of a request that it can serve only later, which would otherwise get a lease', () => {
    const urls = new UrlStates();
    const fetch = Object.assign(fetchBy(arrive(urls), GRANTED), { response: RESPONSE });
    urls.peek('k')?.learnVary(['accept-language']);
    expect(poll(arrive(urls, { fit: () => 'later' }))).toMatchObject({
      terms: { confirms: { fetchId: fetch.leaseId } },
    });
  });

  it('is confirmed by its tags after a purge', () => {
    const urls = new UrlStates();
    const fetch = fetchBy(arrive(urls), GRANTED);
    const late = arrive(urls);
    poll(late);
    expect(miss(late, { ...taken(), mayBePurged: true }).type).toBe('watch');
    fetch.response = RESPONSE;
    expect(poll(late)).toMatchObject({ type: 'look-up', terms: { confirms: { tags: ['t'] } } });
    expect(miss(late, taken()).type).toBe('join');
  });

  it('without a shard serves a later request only within its staleness bound', () => {
    const urls = new UrlStates();
    fetchBy(arrive(urls), null).response = RESPONSE;
    expect([-1, 0, Infinity].map((acceptsAfter) => miss(arrive(urls, { acceptsAfter }), null).type)).toEqual([
      'join',
      'sleep',
      'sleep',
    ]);
  });

  it('is not waited for once it is silent, or its body is cut, too large or silent', () => {
    const isAlive = (nowMs: number, happen?: (body: SharedBody) => void) => {
      const [fetch, body] = [new LocalFetch(REQUEST, 0, 0), new SharedBody(null, 1, 0)];
      if (happen) fetch.response = { ...RESPONSE, body };
      happen?.(body);
      return fetch.isAlive(nowMs);
    };
    expect([isAlive(3_999), isAlive(4_000), isAlive(4_999, () => {}), isAlive(5_000, () => {})]).toEqual([
      true,
      false,
      true,
      false,
    ]);
    expect([
      isAlive(0, (body) => body.truncate()),
      isAlive(0, (body) => body.add(new Uint8Array(2))),
    ]).toEqual([false, false]);
  });
});

describe('the record of a URL', () => {
  it('is evicted by others, unless a fetch is running', () => {
    const urls = new UrlStates();
    urls.open('idle', 0);
    urls.beginFetch('busy', REQUEST, null, 0);
    for (let i = 0; i < 5_000; i++) urls.open(`${i}`, 0);
    expect(['idle', 'busy', '4999'].map((key) => urls.peek(key) !== undefined)).toEqual([false, true, true]);
  });

  it('allows one task at a time, and after a failure or a silent end only after a pause', () => {
    const url = new UrlState();
    const mayBegin = (name: string, ...times: number[]) =>
      times.map((at) => url.beginTask(name, at) !== null);
    url.beginTask('done', 0)?.(true, 0);
    url.beginTask('failed', 0)?.(false, 0);
    expect(mayBegin('done', 0, 59_999, 60_000)).toEqual([true, false, true]);
    expect(mayBegin('failed', RETRY_DELAY_MS - 1, RETRY_DELAY_MS)).toEqual([false, true]);
  });
});
