// When an isolate asks for the clients that have closed, and what it makes of the list.
import { expect, it, onTestFinished, vi } from 'vitest';
import { ClosedClients } from '../../../worker/isolate/closed-clients.ts';

function setUp(respond = async () => Response.json(['192.0.2.1:7', '::1:7'])) {
  const fetch = vi.fn(respond);
  const clients = new ClosedClients({ fetch }, Date.now);
  const work: Promise<unknown>[] = [];
  const has = (nowMs: number, clientIp = '192.0.2.1:7', startedAt = 0) =>
    clients.has({ cf: { clientIp } }, startedAt, { waitUntil: (lookup) => work.push(lookup) }, nowMs);
  return { fetch, has, settled: () => Promise.all(work) };
}

it('looks up one list at a time, and only for TCP clients that have waited', async () => {
  const { fetch, has, settled } = setUp();
  expect([has(99), has(100, ''), fetch.mock.calls.length]).toEqual([false, false, 0]);
  expect([has(100), has(900), fetch.mock.calls.length]).toEqual([false, false, 1]);
  await settled();
  expect([has(199), fetch.mock.calls.length]).toEqual([true, 1]);
  expect([has(200), fetch.mock.calls.length]).toEqual([true, 2]);
});

it('matches the address and port, but not for a request that is newer than the list', async () => {
  const { has, settled } = setUp();
  has(100);
  await settled();
  expect(['[::1]:7', '[::ffff:192.0.2.1]:7', '192.0.2.1:8'].map((peer) => has(150, peer))).toEqual([
    true,
    true,
    false,
  ]);
  expect(has(300, '192.0.2.1:7', 150)).toBe(false);
});

it('keeps every request if the service fails, and tries again later', async () => {
  const { fetch, has, settled } = setUp(() => Promise.reject(new Error('refused')));
  has(100);
  await settled();
  expect([has(1_000), has(5_100), fetch.mock.calls.length]).toEqual([false, false, 2]);
});

it('tells each of a crowd within seconds that its client has closed, with few lookups', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  let closed: string[] = [];
  const fetch = vi.fn(async () => ({ json: async () => closed }));
  const clients = new ClosedClients({ fetch }, Date.now);
  const told: number[] = [];
  const stops = Array.from({ length: 1_000 }, (_, port) =>
    clients.watch({ cf: { clientIp: `192.0.2.1:${port}` } }, Date.now(), { waitUntil() {} }, () =>
      told.push(port),
    ),
  );
  await vi.advanceTimersByTimeAsync(10_000);
  expect([told, fetch.mock.calls.length <= 20]).toEqual([[], true]);
  closed = [0, 500, 998, 999].map((port) => `192.0.2.1:${port}`);
  stops[998]?.();
  await vi.advanceTimersByTimeAsync(3_000);
  expect(told.toSorted()).toEqual([0, 500, 999]);
});
