// Health statuses of backends at the Directory, from one vantage and from several.
// @module-tag slow
import { evictDurableObject, runInDurableObject as runInObject } from 'cloudflare:test';
import { describe, expect, it } from 'vitest';
import type { Config } from '../../core/config/schema/schema.ts';
import { parseConfig } from '../../core/config/validate/parse-config.ts';
import { seededRandom } from '../../core/random.ts';
import { eventOfStatusChange } from '../../durable-objects/directory/health-event.ts';
import { HealthStatusStore } from '../../durable-objects/directory/health-status-store.ts';
import { MetaStore } from '../../durable-objects/directory/meta-store.ts';
import type { DirectoryRpc, HealthStatus } from '../../durable-objects/interfaces/directory.ts';
import { directoryStub, freshDirectory, KNOWS_NOTHING, replace, web } from './stubs.ts';

describe('health statuses at the Directory', () => {
  const healthStatus = (state: HealthStatus['state'], epoch: number): HealthStatus => ({
    state,
    since: epoch * 1_000,
    epoch,
    reason: `of epoch ${epoch}`,
  });
  const probed = (backends: string[]) =>
    web({
      backends: backends.map((id) => ({ id, url: `http://${id}.invalid` })),
      health: { path: '/', intervalMs: 3_600_000 },
    });
  const healthOf = async (directory: DirectoryRpc) => {
    const { health, healthEpoch } = await directory.snapshot(KNOWS_NOTHING);
    return {
      epoch: healthEpoch,
      states: Object.entries(health?.web ?? {}).map(([id, v]) => `${id}=${v.state}`),
    };
  };

  it('raise the epoch if they change something, and a late status never replaces a newer one', async () => {
    const { name, directory } = freshDirectory();
    await replace(directory, probed(['a', 'b']));
    await directory.reportVerdicts('web', 'default', { a: healthStatus('unhealthy', 5) });
    expect(await healthOf(directory)).toEqual({ epoch: 2, states: ['a=unhealthy'] });
    await directory.reportVerdicts('web', 'default', { a: healthStatus('healthy', 4) });
    await directory.reportVerdicts('web', 'default', { a: healthStatus('unhealthy', 5) });
    expect(await healthOf(directory)).toEqual({ epoch: 2, states: ['a=unhealthy'] });
    await directory.reportVerdicts('web', 'default', {
      a: healthStatus('healthy', 6),
      b: healthStatus('healthy', 7),
    });
    await evictDurableObject(directoryStub(name));
    expect(await healthOf(directory)).toEqual({ epoch: 3, states: ['a=healthy', 'b=healthy'] });
  });

  it('are ignored for pools and backends that the configuration does not probe', async () => {
    const { directory } = freshDirectory();
    await replace(directory, web());
    await directory.reportVerdicts('web', 'default', { a: healthStatus('unhealthy', 1) });
    await directory.reportVerdicts('constructor', 'default', { a: healthStatus('unhealthy', 1) });
    await replace(directory, probed(['a']));
    await directory.reportVerdicts('web', 'default', { z: healthStatus('unhealthy', 1) });
    expect(await healthOf(directory)).toEqual({ epoch: 1, states: [] });
  });

  it('stay with a backend across configuration versions, and are deleted together with it', async () => {
    const { directory } = freshDirectory();
    await replace(directory, probed(['a', 'b']));
    await directory.reportVerdicts('web', 'default', {
      a: healthStatus('unhealthy', 3),
      b: healthStatus('unhealthy', 4),
    });
    await replace(directory, probed(['a', 'c']));
    expect((await healthOf(directory)).states).toEqual(['a=unhealthy']);
    // Another backend gets the id "b" while a message about the first one is still on its way.
    await replace(directory, probed(['a', 'b']));
    await directory.reportVerdicts('web', 'default', { b: healthStatus('unhealthy', 4) });
    expect((await healthOf(directory)).states).toEqual(['a=unhealthy']);
    await directory.reportVerdicts('web', 'default', { b: healthStatus('healthy', 5) });
    expect((await healthOf(directory)).states).toEqual(['a=unhealthy', 'b=healthy']);
    await replace(directory, web({ backends: [{ id: 'a', url: 'http://a.invalid' }] }));
    expect((await healthOf(directory)).states).toEqual([]);
  });
});

describe('health statuses from several vantages', () => {
  const INTERVAL_MS = 10_000;
  const joint = (ids: string[], vantages: string[]): Config => {
    const backends = ids.map((id) => ({ id, url: `http://${id}.invalid` }));
    const parsed = parseConfig({
      pools: { web: { backends, health: { path: '/', intervalMs: INTERVAL_MS, vantages } } },
    });
    if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
    return parsed.config;
  };

  /** A store of health statuses alone. The test decides what is reported about "a", and at which time. */
  const withStore = <T>(body: (store: ReturnType<typeof reporterFor>) => T): Promise<T> =>
    runInObject(directoryStub(freshDirectory().name), (_, { storage: { sql } }) =>
      body(reporterFor(new HealthStatusStore(sql, new MetaStore(sql)))),
    );

  const reporterFor = (store: HealthStatusStore) => {
    let config = joint(['a'], []);
    return {
      configure(next: Config, nowMs = 0) {
        config = next;
        store.keepOnly(next, nowMs);
      },
      /** Reports a health status, and returns the types of the events that it causes. */
      report(vantage: string, state: HealthStatus['state'] | null, epoch = 0, nowMs = 0) {
        const { web } = config.pools;
        if (!web) throw new Error('There is no pool');
        const reason = `as ${vantage} says`;
        const statuses = state === null ? {} : { a: { state, since: nowMs, epoch, reason } };
        return store
          .recordReport('web', web, vantage, statuses, nowMs)
          .flatMap((change) => eventOfStatusChange('web', change, nowMs)?.type ?? []);
      },
      shown() {
        const { state, reason } = store.all().web?.a ?? {};
        return state === undefined ? null : `${state}: ${reason}`;
      },
      store,
    };
  };

  it('follow the majority, and a single region only causes an event', async () => {
    await withStore(({ configure, report, shown, store }) => {
      configure(joint(['a'], ['weur', 'enam', 'oc']));
      expect(report('weur', 'healthy', 1)).toEqual(['backend-healthy']);
      expect(report('enam', 'healthy', 1)).toEqual([]);
      expect(report('oc', 'healthy', 1)).toEqual([]);
      expect(shown()).toBe('healthy: up from all 3 vantage points');
      const before = store.epoch();
      expect(report('weur', 'unhealthy', 2)).toEqual(['backend-down-from-some']);
      expect(shown()).toBe('healthy: down from weur only (1 of 3 vantage points): as weur says');
      expect(store.epoch()).toBe(before + 1);
      expect(report('oc', 'unhealthy', 2)).toEqual(['backend-unhealthy']);
      expect(shown()).toBe('unhealthy: down from weur, oc (2 of 3 vantage points): as weur says');
      expect(report('oc', 'healthy', 3)).toEqual(['backend-healthy']);
      expect(report('weur', 'healthy', 3)).toEqual(['backend-up-from-all']);
    });
  });

  it('are never changed by a late message', async () => {
    await withStore(({ configure, report, shown, store }) => {
      configure(joint(['a'], ['weur', 'enam', 'oc']));
      for (const vantage of ['weur', 'enam', 'oc']) report(vantage, 'unhealthy', 7);
      const epoch = store.epoch();
      for (const vantage of ['weur', 'enam', 'oc']) expect(report(vantage, 'healthy', 6)).toEqual([]);
      expect([shown(), store.epoch()]).toEqual([
        'unhealthy: down from all 3 vantage points: as weur says',
        epoch,
      ]);
      // The epochs of different vantages are independent.
      report('weur', 'healthy', 8);
      expect(report('oc', 'healthy', 100)).toEqual(['backend-healthy']);
    });
  });

  it('are the same in whatever order the messages come, and however often', async () => {
    const random = seededRandom(5);
    const messages = ['weur', 'enam', 'oc'].flatMap((vantage, index) =>
      [1, 2, 3].map((epoch) => ({ vantage, epoch, up: (index + epoch) % 2 === 0 })),
    );
    for (let run = 0; run < 20; run++) {
      const order = [...messages, ...messages]
        .map((message) => ({ message, at: random.next() }))
        .sort((a, b) => a.at - b.at);
      await withStore(({ configure, report, shown }) => {
        configure(joint(['a'], ['weur', 'enam', 'oc']));
        for (const { message } of order) {
          report(message.vantage, message.up ? 'healthy' : 'unhealthy', message.epoch);
        }
        expect(shown()).toBe('unhealthy: down from weur, oc (2 of 3 vantage points): as weur says');
      });
    }
  });

  it('do not count a vantage that has fallen silent until it reports again', async () => {
    await withStore(({ configure, report, shown }) => {
      configure(joint(['a'], ['weur', 'enam', 'oc']));
      for (const vantage of ['weur', 'enam']) report(vantage, 'unhealthy', 1, 0);
      report('oc', 'healthy', 1, 0);
      expect(shown()).toMatch(/^unhealthy/);
      // Enam has stopped probing. The others report that they still probe.
      for (const nowMs of [30_000, 60_000, 89_999]) {
        expect([report('weur', null, 0, nowMs), report('oc', null, 0, nowMs)]).toEqual([[], []]);
      }
      // In a tie, the previous status stays.
      expect(report('oc', null, 0, 90_000)).toEqual([]);
      expect(shown()).toBe('unhealthy: down from weur (1 of 3 vantage points): as weur says');
      expect(report('weur', 'healthy', 2, 91_000)).toEqual(['backend-healthy']);
      expect(shown()).toBe('healthy: up from 2 of 3 vantage points');
      expect(report('enam', null, 0, 92_000)).toEqual(['backend-down-from-some']);
      expect(shown()).toBe('healthy: down from enam only (1 of 3 vantage points): as enam says');
    });
  });

  it('stay unchanged while all vantages are silent, and until new ones have reported', async () => {
    await withStore(({ configure, report, shown }) => {
      configure(joint(['a'], []));
      report('default', 'unhealthy', 1);
      configure(joint(['a'], ['weur', 'enam']), 1_000);
      expect(shown()).toBe('unhealthy: as default says');
      expect(report('default', 'healthy', 2, 2_000)).toEqual([]);
      report('weur', 'healthy', 1, 500_000);
      expect(shown()).toBe('healthy: up from 1 of 2 vantage points');
    });
  });

  it('lose the vote of a removed vantage, and keep the votes of the others', async () => {
    await withStore(({ configure, report, shown, store }) => {
      configure(joint(['a'], ['weur', 'enam', 'oc']));
      for (const vantage of ['weur', 'enam']) report(vantage, 'unhealthy', 4);
      report('oc', 'healthy', 4);
      const epoch = store.epoch();
      configure(joint(['a'], ['weur', 'oc', 'me']));
      expect(shown()).toBe('unhealthy: down from weur (1 of 3 vantage points): as weur says');
      expect(store.epoch()).toBe(epoch + 1);
      configure(joint(['a'], ['oc']));
      expect(shown()).toBe('healthy: as oc says');
      // A vantage that returns has no vote until it reports something newer than before.
      configure(joint(['a'], ['oc', 'enam', 'me']));
      expect(report('enam', 'unhealthy', 4)).toEqual([]);
      expect(report('enam', 'unhealthy', 5)).toEqual(['backend-down-from-some']);
      configure(joint(['b'], ['oc', 'enam', 'me']));
      expect(shown()).toBeNull();
    });
  });
});
