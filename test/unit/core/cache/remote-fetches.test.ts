// Which request of an isolate waits for a fetch made elsewhere, and which others may rely on it.
import { describe, expect, it } from 'vitest';
import {
  awaitsSame,
  readAwaitedVariant,
  variantAwaitedBy,
  type WaitingRequest,
} from '../../../../core/cache/coalescing/awaited-variant.ts';
import { FlightWaiter, noticePauseMs, WAIT_LIMITS } from '../../../../core/cache/coalescing/flight-waiter.ts';
import { Flights } from '../../../../core/cache/coalescing/flights.ts';
import { LocalFetch } from '../../../../core/cache/coalescing/local-fetch.ts';

const REQUEST: WaitingRequest = {
  routeId: 'all',
  fields: [['x-lang', 'de']],
  keyParts: [],
  isAlias: false,
  fallback: null,
};
const VARIANT = variantAwaitedBy(REQUEST, ['x-lang']);

function waiter(flights: Flights, nowMs: number): FlightWaiter {
  const wait = new FlightWaiter(flights, 'k', nowMs);
  wait.join(nowMs);
  wait.announceVariant(VARIANT);
  return wait;
}

describe('the leader of a fetch made elsewhere', () => {
  it('is the only one to call the shard while it is active, and is replaced when it is not', () => {
    const flights = new Flights();
    const [leader, other] = [waiter(flights, 0), waiter(flights, 0)];
    for (let nowMs = 0; nowMs <= 2_000; nowMs += 50) {
      expect(leader.mayWaitRemotely(nowMs)).toBe(true);
      leader.heartbeat(nowMs);
      expect(other.poll(nowMs, false)).toBe('sleep');
    }
    expect([flights.awaited('k', 2_299), flights.awaited('k', 2_300)]).toEqual([VARIANT, null]);
    expect([other.poll(2_300, false), other.mayWaitRemotely(2_300)]).toEqual(['lookup', true]);
    other.heartbeat(2_300);
    expect([leader.mayWaitRemotely(2_350), leader.poll(2_350, false)]).toEqual([false, 'sleep']);
  });

  it('stops waiting when its time is up, the response is there, or the fetch is made here', () => {
    const mayWait = (nowMs: number, happen: (flights: Flights) => void = () => {}) => {
      const flights = new Flights();
      const leader = waiter(flights, 0);
      happen(flights);
      return leader.mayWaitRemotely(nowMs);
    };
    expect([mayWait(WAIT_LIMITS.waitMs - 1), mayWait(WAIT_LIMITS.waitMs)]).toEqual([true, false]);
    expect(mayWait(1, (flights) => waiter(flights, 0).endFlight())).toBe(false);
    expect(mayWait(1, (flights) => flights.setLocalFetch('k', new LocalFetch('f', 0), 0))).toBe(false);
  });

  it('polls a notice twenty times, each time within a quarter of its wait or 50 ms', () => {
    let [polls, waitedMs] = [0, 0];
    for (let pauseMs = noticePauseMs(0); pauseMs !== null; pauseMs = noticePauseMs(++polls)) {
      expect(pauseMs).toBeLessThanOrEqual(Math.max(50, waitedMs / 4) + 0.001);
      waitedMs += pauseMs;
    }
    expect([polls, Math.round(waitedMs / 1_000)]).toEqual([20, 7]);
  });
});

describe('an awaited variant', () => {
  it.each<[Partial<WaitingRequest>, boolean]>([
    [{ fields: [...REQUEST.fields, ['user-agent', 'x']] }, true],
    [{ fields: [['x-lang', 'fr']] }, false],
    [{ keyParts: [['cookie', 'a']] }, false],
    [{ routeId: 'other' }, false],
    [{ isAlias: true }, false],
    [{ fallback: 'spare' }, false],
  ])('is that of a request with %j: %s', (other, isSame) => {
    expect(awaitsSame({ ...REQUEST, ...other }, VARIANT)).toBe(isSame);
  });

  it('is read from its own text only', () => {
    expect(readAwaitedVariant(JSON.stringify(VARIANT))).toEqual(VARIANT);
    const others = ['', 'null', '{"id":"x"}', '{"id":1,"vary":[]}', '{"id":"x","vary":[1]}'];
    expect(others.map(readAwaitedVariant)).toEqual(others.map(() => null));
  });
});
