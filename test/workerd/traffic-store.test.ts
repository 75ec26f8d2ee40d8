// The stored summaries of traffic, in the real runtime: over passing time, a clock correction and hibernation.
import { evictDurableObject, runInDurableObject } from 'cloudflare:test';
import { expect, it } from 'vitest';
import { TrafficStore } from '../../durable-objects/telemetry/traffic-store.ts';
import { batch, freshTelemetry, NOW_MS } from './telemetry-batches.ts';

const MINUTE = 60_000;

it('covers the minutes asked for, forgets after an hour, and ignores the future', () =>
  runInDurableObject(freshTelemetry().stub, (_, { storage }) => {
    // A new instance has only what is stored, as after hibernation.
    const store = () => new TrafficStore(storage.sql);
    const add = (minute: number, count: number) =>
      store().add([batch(1, { count })], NOW_MS + minute * MINUTE);
    const requests = (minute: number, minutes: number) =>
      store().recent(NOW_MS + minute * MINUTE, minutes).summary.routes[0]?.requests ?? 0;
    add(0, 1);
    add(4, 2);
    add(6, 4);
    expect([requests(9, 5), requests(10, 5), requests(64, 60), requests(65, 60), requests(70, 60)]).toEqual([
      7, 4, 7, 4, 0,
    ]);
    add(65, 8);
    expect([requests(65, 60), requests(6, 60)]).toEqual([12, 4]);
    add(1, 16);
    expect(requests(6, 60)).toBe(20);
  }));

it('counts a repeated batch once, and the routes of an isolate of an earlier release', async () => {
  const { telemetry, stub } = freshTelemetry();
  for (const sequence of [1, 1, 2]) await telemetry.append(batch(sequence, { count: 5 }));
  await evictDurableObject(stub);
  expect((await telemetry.traffic(5, 10)).routes).toMatchObject([{ route: 'main', requests: 10, failed: 0 }]);
});
