// What the Directory makes of the isolates' reports about backends, while it hibernates between them.
import { evictDurableObject, runInDurableObject } from 'cloudflare:test';
import { expect, it } from 'vitest';
import { CREDIT_MAX } from '../../core/load-balancing/shared/poll-budget.ts';
import type { BackendReport } from '../../core/load-balancing/shared/protocol.ts';
import { directoryStub, freshDirectory, KNOWS_NOTHING, replace, versionAfter, web } from './stubs.ts';

const HOUR_MS = 3_600_000;
const [a, b] = ['a', 'b'].map((id) => ({ id, url: `http://${id}.example` }));
const configWith = (first: object = {}, outlier: object = {}) =>
  web({
    backends: [{ ...a, ...first }, b],
    outlier: { baseEjectionMs: HOUR_MS, maxEjectionMs: HOUR_MS, ...outlier },
  });

async function start() {
  const { name, directory } = freshDirectory();
  const current = await versionAfter(replace(directory, configWith()));
  const poll = async (report: Partial<BackendReport>, version = current) => {
    await directory.snapshot({
      ...KNOWS_NOTHING,
      version,
      report: { isolate: 0, attempts: [], latencies: [], isExtra: true, ...report },
    });
    await evictDurableObject(directoryStub(name));
  };
  const fail = async (version = current) => {
    for (let n = 0; n < 5; n++) {
      const keys = {
        path: n,
        request: 20 + n,
        client: 30 + n,
        pin: null,
        isOwnError: false,
        isDown: true,
        dataCenter: `DC${n}`,
      };
      await poll(
        { isolate: n, attempts: [{ pool: 'web', backend: 'a', outcome: 'gateway-error', keys, ageMs: 0 }] },
        version,
      );
    }
  };
  const rows = () =>
    runInDurableObject(
      directoryStub(name),
      (_, { storage }) => storage.sql.exec('SELECT 1 FROM reports').toArray().length,
    );
  return { directory, current, poll, fail, rows, read: () => directory.snapshot(KNOWS_NOTHING) };
}

it('publishes an ejection with the health, for reports about the current configuration', async () => {
  const { current, fail, read } = await start();
  await fail(current - 1);
  const before = await read();
  expect([before.ejections, before.advice?.watched ?? []]).toEqual([undefined, []]);
  await fail();
  expect(await read()).toMatchObject({
    healthEpoch: before.healthEpoch + 1,
    ejections: { 'web/a': { evidence: { failures: 5, clients: 5, urls: 5, isolates: 5, dataCenters: 5 } } },
    advice: { watched: ['web/a'] },
  });
});

it.each([
  ['a new URL', configWith({ url: 'http://new.example' })],
  ['disabling the backend', configWith({ state: 'disabled' })],
  ['turning ejections off', configWith({}, { maxEjectedRatio: 0 })],
  ['removing the pool', {}],
])('ends an ejection after %s, and not after another change', async (_, document) => {
  const { directory, fail, read, rows } = await start();
  await fail();
  await versionAfter(replace(directory, configWith({ weight: 2 })));
  const before = await read();
  expect([Object.keys(before.ejections ?? {}), await rows()]).toEqual([['web/a'], 1]);
  await versionAfter(replace(directory, document));
  const after = await read();
  expect([after.ejections, after.healthEpoch, await rows()]).toEqual([undefined, before.healthEpoch + 1, 0]);
});

it('tells a new isolate which backend is slow, without a new health epoch', async () => {
  const { poll, read } = await start();
  const { healthEpoch } = await read();
  for (const [backend, ms] of [
    ['a', 1_000],
    ['b', 100],
  ] as const)
    await poll({ latencies: [{ pool: 'web', backend, ms, count: 1, ageMs: 0 }] });
  const reply = await read();
  expect(reply.advice?.latencies?.get('web')?.slowness.get('a')).toBeCloseTo(10, 0);
  expect(reply.healthEpoch).toBe(healthEpoch);
});

it('stops inviting extra polls once they have spent its budget', async () => {
  const { directory, current, read } = await start();
  expect((await read()).advice).toBeUndefined();
  const report = { isolate: 0, attempts: [], latencies: [], isExtra: true };
  const poll = () => directory.snapshot({ ...KNOWS_NOTHING, version: current, report });
  await Promise.all(Array.from({ length: 1.5 * CREDIT_MAX }, poll));
  expect(['pause', 'none']).toContain((await read()).advice?.extraPolls);
});
