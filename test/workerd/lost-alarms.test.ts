// An object replaces an alarm that is long overdue, and keeps one that is only late.
import { runInDurableObject } from 'cloudflare:test';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { Purges } from '../../durable-objects/purge-coordinator/purges.ts';
import { RateCounter } from '../../durable-objects/shard-replica/rate-counter.ts';
import { ProblemWatcher } from '../../durable-objects/telemetry/problem-watcher.ts';
import { freshTelemetry } from './telemetry-batches.ts';

afterEach(() => void vi.restoreAllMocks());

/** Prepares an object's role on `ctx`, and returns a call that needs an alarm. */
type Role = (ctx: DurableObjectState) => () => unknown;

const senderOn = ({ storage }: DurableObjectState) =>
  new ProblemWatcher({
    storage,
    env: {} as never,
    storeEvents: vi.fn(),
    figures: vi.fn(),
    runs: () => [],
    context: () => ({ failures: [], shares: [] }),
    missingPages: () => undefined,
    recentUrls: () => [],
    passiveHealth: () => [],
  });
const crash = (watcher: ProblemWatcher) =>
  watcher.observe([{ at: Date.now(), type: 'process-crashed', subject: `${Date.now()}`, detail: {} }]);

const ROLES: Record<string, Role> = {
  'a purge that is repeated': (ctx) => {
    // Without a Directory the purge stays open.
    const purges = new Purges(ctx, {} as never, {} as never);
    return () =>
      purges.purge({
        purgeId: 'p',
        by: 'test',
        tags: ['a'],
        prefixes: [],
        all: false,
        keys: [],
        namespaces: [],
        soft: false,
      });
  },
  'a rate counter that starts': ({ storage }) => {
    const rule = { requests: 5, windowMs: 1_000, version: 1 };
    return () => new RateCounter(storage.sql, storage).spend({ key: 'r\na', wanted: 1, needed: 1, rule });
  },
  'an alert': (ctx) => {
    const sender = senderOn(ctx);
    return () => crash(sender);
  },
  'Telemetry that starts with an unsent alert': (ctx) => {
    crash(senderOn(ctx));
    return () => senderOn(ctx).adjustToClock(Date.now());
  },
};

describe.for(Object.entries(ROLES))('%s', ([, role]) => {
  it.for([
    [30_000, false],
    [120_000, true],
  ] as const)('replaces an alarm that is %i ms overdue: %s', ([overdueMs, isReplaced]) =>
    runInDurableObject(freshTelemetry().stub, async (_, ctx) => {
      const alarms: number[] = [];
      Object.assign(ctx.storage, {
        getAlarm: async () => alarms.at(-1) ?? null,
        setAlarm: async (atMs: number) => void alarms.push(atMs),
      });
      vi.spyOn(console, 'warn').mockImplementation(() => {});
      const call = role(ctx);
      await call();
      vi.spyOn(Date, 'now').mockReturnValue((alarms[0] ?? 0) + overdueMs);
      await call();
      expect(alarms).toHaveLength(isReplaced ? 2 : 1);
    }),
  );
});
