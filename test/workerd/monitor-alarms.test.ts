// The alarms of a health monitor: what an idle round costs, and what happens when one is lost. The interval is an hour,
// and the tests move the clock, so no alarm comes by itself.
import { evictDurableObject, runDurableObjectAlarm, runInDurableObject } from 'cloudflare:test';
import { afterEach, expect, it, vi } from 'vitest';
import { eventually } from '../support/eventually.ts';
import { down, HEALTH, scriptOrigins, up } from './scripted-origins.ts';
import { directoryOf, KNOWS_NOTHING, monitorOf, monitorStub, replace } from './stubs.ts';

afterEach(() => vi.useRealTimers());

const healthOf = async (pool: string) =>
  (await directoryOf('directory').snapshot(KNOWS_NOTHING)).health?.[pool];
const alarmOf = async (pool: string) =>
  (await runInDurableObject(monitorStub(pool), (_, { storage }) => storage.getAlarm())) ?? 0;
const storedOf = (pool: string) =>
  runInDurableObject(
    monitorStub(pool),
    (_, { storage }) =>
      storage.sql.exec<{ value: string }>("SELECT value FROM monitor WHERE name = 'state'").one().value,
  );

async function start(pool: string, third: typeof up) {
  const script = { 'a.example': up, 'b.example': up, 'c.example': third };
  const requests = scriptOrigins(script);
  const backends = ['a', 'b', 'c'].map((id) => ({ id, url: `http://${id}.example` }));
  await replace(directoryOf('directory'), { pools: { [pool]: { backends, health: HEALTH } } });
  await eventually(async () => {
    expect(Object.keys((await healthOf(pool)) ?? {})).toHaveLength(3);
    expect(await alarmOf(pool)).toBeGreaterThan(Date.now() + HEALTH.intervalMs / 2);
  });
  return { script, requests };
}

const setClock = (now: number) =>
  vi.useFakeTimers({ toFake: ['Date'], shouldAdvanceTime: true }).setSystemTime(now);

it('probes a pool in one alarm, and stores only a result that has changed', async () => {
  const { script, requests } = await start('idle', up);
  const stored = await storedOf('idle');
  const round = async () => {
    const [dueAt, before] = [await alarmOf('idle'), requests.length];
    setClock(dueAt);
    await runDurableObjectAlarm(monitorStub('idle'));
    await evictDurableObject(monitorStub('idle'));
    const { a } = await monitorOf('idle').status();
    expect(a?.lastProbeAt).toBeGreaterThanOrEqual(dueAt - 0.1 * HEALTH.intervalMs);
    expect(requests.length - before).toBe(3);
  };
  for (let i = 0; i < 3; i++) await round();
  expect(await storedOf('idle')).toBe(stored);
  script['c.example'] = down;
  await round();
  expect(await storedOf('idle')).toContain('"unhealthy"');
});

it.each([
  ['recovers', down, up, 3, 'healthy'],
  ['fails', up, down, 30, 'unhealthy'],
] as const)(
  'sees that a backend %s although the alarm was lost',
  async (pool, before, after, intervals, state) => {
    const { script } = await start(pool, before);
    setClock(Date.now() + 60_000);
    await healthOf(pool);
    script['c.example'] = after;
    setClock(Date.now() + intervals * HEALTH.intervalMs);
    await evictDurableObject(monitorStub(pool));
    expect(await alarmOf(pool)).toBeLessThan(Date.now());
    await eventually(async () => expect((await healthOf(pool))?.c?.state).toBe(state));
    await eventually(async () => expect(await alarmOf(pool)).toBeGreaterThan(Date.now()));
  },
);
