// Requests in flight at a backend: each is released once, whether it ends, its client disconnects, or the runtime
// cancels it.
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { parseConfig } from '../../../../core/config/validate/parse-config.ts';
import { seededRandom } from '../../../../core/random.ts';
import { Heartbeats } from '../../../../runtime/heartbeats.ts';
import { Waits } from '../../../../runtime/waits.ts';
import { trackInFlight } from '../../../../worker/data-plane/pools/in-flight.ts';
import { RENEW_EVERY_MS } from '../../../../worker/isolate/edge.ts';
import { PoolRegistry } from '../../../../worker/isolate/pool-registry.ts';

const AN_HOUR = 3_600_000;

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => void vi.useRealTimers());

function backendWith(settings: { readonly maxInFlight?: number; readonly strategy?: object }) {
  const { maxInFlight = 0, strategy = {} } = settings;
  const backends = [{ id: 'a', url: 'http://a.example', maxInFlight }];
  const parsed = parseConfig({ pools: { web: { backends, strategy } } });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
  const shardMap = { epoch: 1, slots: [], groups: [] };
  const known = { version: 1, healthEpoch: 1, boundSince: 0, health: {}, shardMap };
  const registry = new PoolRegistry({ random: seededRandom(1), now: Date.now, region: null });
  const pool = registry.get({ ...known, config: parsed.config }, 'web');
  const backend = pool?.backends[0];
  const edge = {
    now: Date.now,
    waits: new Waits(Date.now),
    renewals: new Heartbeats(Date.now, RENEW_EVERY_MS),
  };
  if (!pool || !backend) throw new Error('There is no backend');
  return {
    queue: () => edge.waits.join(pool.state.permits).pause(AN_HOUR),
    enter(mayPurge = false) {
      const client = new AbortController();
      return {
        ...trackInFlight(
          { edge, request: client, executionCtx: { waitUntil() {} }, mayPurge },
          pool,
          backend,
          0,
        ),
        client,
      };
    },
    async countAt(atMs: number): Promise<number> {
      await vi.advanceTimersByTimeAsync(atMs - Date.now());
      return registry.inFlight()[0]?.[2] ?? 0;
    },
  };
}

it('are released automatically if the runtime cancels them', async () => {
  const { enter, countAt } = backendWith({});
  const request = enter();
  enter();
  expect(vi.getTimerCount()).toBe(0);
  expect(await countAt(1_000)).toBe(2);
  request.release();
  request.release();
  expect(await countAt(1_000)).toBe(1);
  expect(await countAt(7_000)).toBe(0);
  request.markLongRunning();
  expect(await countAt(9_000)).toBe(0);
});

it('wake one queued request when they end', async () => {
  const { enter, queue, countAt } = backendWith({ maxInFlight: 1 });
  const request = enter();
  const woken: number[] = [];
  for (const place of [0, 1]) void queue().then(() => woken.push(place));
  request.release();
  expect([await countAt(0), woken]).toEqual([0, [0]]);
});

const SETTINGS = [
  ['where nothing depends on the count', {}, 1_500],
  ['at a backend with a limit', { maxInFlight: 5 }, 0],
  ['in a pool that chooses by load', { strategy: { type: 'least-requests' } }, 0],
  ['in a pool that bounds the load', { strategy: { type: 'rendezvous', boundedLoad: 1.25 } }, 0],
] as const;

it.each(SETTINGS)('count until they end or their client leaves: %s', async (_, settings, delayMs) => {
  const { enter, countAt } = backendWith(settings);
  const [one, other] = [enter(), enter()];
  for (const { markLongRunning } of [one, other, other]) markLongRunning();
  expect(await countAt(AN_HOUR)).toBe(2);
  one.client.abort();
  expect(await countAt(AN_HOUR + delayMs)).toBe(1);
  one.release();
  other.release();
  expect([await countAt(AN_HOUR + delayMs), vi.getTimerCount()]).toEqual([0, 0]);
});

it.each(SETTINGS)('count without their client if they may purge: %s', async (_, settings) => {
  const { enter, countAt } = backendWith(settings);
  const write = enter(true);
  write.markLongRunning();
  write.client.abort();
  expect(await countAt(AN_HOUR)).toBe(1);
  write.release();
  expect([await countAt(AN_HOUR), vi.getTimerCount()]).toEqual([0, 0]);
});

it.each(SETTINGS)('expire if a long one is cancelled without a signal: %s', async (_, settings) => {
  const { enter, countAt } = backendWith(settings);
  enter().markLongRunning();
  expect(await countAt(30_000)).toBe(1);
  vi.clearAllTimers();
  vi.setSystemTime(30_000);
  expect(await countAt(37_000)).toBe(0);
});
