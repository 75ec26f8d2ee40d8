// Configuration at the Directory: versions, snapshots for edges, and the choice of shards.

import { evictDurableObject, runInDurableObject as runInObject } from 'cloudflare:test';
import { describe, expect, it } from 'vitest';
import type { ConfigDocument } from '../../core/config/schema/schema.ts';
import { VERSION } from '../../core/version.ts';
import { VERSIONS_MAX, VersionStore } from '../../durable-objects/directory/version-store.ts';
import type { DirectoryRpc } from '../../durable-objects/interfaces/directory.ts';
import { eventually } from '../support/eventually.ts';
import {
  breakMethod,
  directoryOf,
  directoryStub,
  env,
  eventsOf,
  freshDirectory,
  invalidPaths,
  KNOWS_NOTHING,
  replace,
  stubOf,
  versionAfter,
  web,
} from './stubs.ts';

describe('configuration versions', () => {
  it('begin with an empty one that the system creates', async () => {
    const { directory } = freshDirectory();
    expect(await directory.current()).toMatchObject({
      version: 1,
      createdBy: 'system',
      config: { pools: {}, routes: [] },
    });
  });

  it('are stored as their author wrote them, also across a restart', async () => {
    const { name, directory } = freshDirectory();
    expect(await versionAfter(replace(directory, web()))).toBe(2);
    await evictDurableObject(directoryStub(name));
    expect(await directory.current()).toMatchObject({ version: 2, createdBy: 'admin', config: web() });
    expect((await directory.current()).config).toEqual(web());
    expect(await directory.version(1)).toMatchObject({ version: 1, config: { pools: {}, routes: [] } });
    expect(await directory.version(3)).toBeNull();
    expect((await directory.versions()).map(({ version }) => version)).toEqual([2, 1]);
  });

  it('are not created for an unchanged document, whatever the order of its members', async () => {
    const { directory } = freshDirectory();
    await replace(directory, web());
    const { pools, routes } = web();
    expect(await replace(directory, { routes, pools })).toMatchObject({
      type: 'unchanged',
      version: { version: 2 },
    });
    expect((await directory.current()).version).toBe(2);
  });

  it('accept only one of two simultaneous changes to the same version', async () => {
    const { directory } = freshDirectory();
    const results = await Promise.all([
      replace(directory, web({ retry: { attemptsMax: 1 } }), [1]),
      replace(directory, web({ retry: { attemptsMax: 3 } }), [1]),
    ]);
    expect(results.map(({ type }) => type).sort()).toEqual(['changed', 'version-conflict']);
    expect(results.find(({ type }) => type === 'version-conflict')).toMatchObject({ current: 2 });
    expect((await directory.versions()).length).toBe(2);
  });

  it('contain all simultaneous changes to different fields', async () => {
    const { directory } = freshDirectory();
    await replace(directory, { pools: {} });
    await Promise.all(
      Array.from({ length: 20 }, (_, index) =>
        directory.change({
          edit: { type: 'putPool', pool: `pool-${index}`, value: {} },
          by: 'admin',
          ifMatch: null,
          dryRun: false,
        }),
      ),
    );
    const { version, config } = await directory.current();
    expect([version, Object.keys(config.pools ?? {}).length]).toEqual([22, 20]);
  });

  it('are not created for an invalid or too large document, and the error names every invalid field', async () => {
    const { directory } = freshDirectory();
    const bad = web({ backends: [{ id: 'a', url: 'http://u:p@a.example', weight: -1 }] });
    expect(invalidPaths(await replace(directory, bad))).toEqual([
      'pools.web.backends[0].url',
      'pools.web.backends[0].weight',
    ]);
    const backends = Array.from({ length: 4_000 }, (_, index) => ({
      id: `b${index}`,
      url: `http://b.example/${'x'.repeat(300)}`,
    }));
    expect(await replace(directory, web({ backends }))).toMatchObject({
      type: 'invalid',
      errors: [{ path: '', message: expect.stringContaining('1048576 bytes') }],
    });
    expect((await directory.current()).version).toBe(1);
  });

  it('are not created by a dry run, which reports the differences and how many keys would move', async () => {
    const { directory } = freshDirectory();
    await replace(directory, web({ strategy: { type: 'consistent-hash' } }));
    const result = await directory.change({
      edit: {
        type: 'putBackend',
        pool: 'web',
        backend: 'b',
        value: { url: 'http://b.example' },
      },
      by: 'admin',
      ifMatch: [2],
      dryRun: true,
    });
    if (result.type !== 'dry-run') throw new Error(JSON.stringify(result));
    expect(result.diff).toEqual([
      { path: 'pools.web.backends[b]', after: { id: 'b', url: 'http://b.example' } },
    ]);
    // The second of two equal backends takes half of the keys, within the ring's largest share of 1.10.
    const ratio = result.preview.pools.web?.keysMovedRatio ?? 0;
    expect(Math.abs(ratio - 0.5)).toBeLessThan(0.055);
    expect(result.preview.pools.web?.maxShareBefore).toBeCloseTo(1);
    expect((await directory.current()).version).toBe(2);
  });

  it('can be rolled back, which creates a new version with the old content', async () => {
    const { directory } = freshDirectory();
    await replace(directory, web());
    await replace(directory, { pools: {} });
    const rollback = (version: number) =>
      directory.change({ edit: { type: 'rollback', version }, by: 'admin', ifMatch: null, dryRun: false });
    expect(await versionAfter(rollback(2))).toBe(4);
    expect((await directory.current()).config).toEqual(web());
    expect(await rollback(99)).toEqual({ type: 'not-found', what: 'configuration version 99' });
  });

  it('can be replaced even if the stored one belongs to another release and cannot be used', async () => {
    const { name, directory } = freshDirectory();
    await runInObject(directoryStub(name), (_, state) => {
      const future = JSON.stringify({ pools: {}, hologram: true });
      state.storage.sql.exec("INSERT INTO config_versions VALUES (2, 0, 'admin', ?)", future);
    });
    await evictDurableObject(directoryStub(name));
    const why = await runInObject(directoryStub(name), (instance) =>
      (instance as unknown as DirectoryRpc).snapshot(KNOWS_NOTHING).then(JSON.stringify, String),
    );
    expect(why).toContain('Cannot use configuration version 2: hologram unknown field');
    const edit = { type: 'rollback', version: 1 } as const;
    expect(await versionAfter(directory.change({ edit, by: 'admin', ifMatch: [2], dryRun: false }))).toBe(3);
    expect(await directory.snapshot(KNOWS_NOTHING)).toMatchObject({ version: 3, config: { pools: {} } });
  });

  it('are created only after checks of the pool, the expected version and the document, in this order', async () => {
    const { directory } = freshDirectory();
    const edit = { type: 'deletePool', pool: 'none' } as const;
    expect(await directory.change({ edit, by: 'admin', ifMatch: [99], dryRun: false })).toEqual({
      type: 'not-found',
      what: 'pool "none"',
    });
    expect(await replace(directory, { nonsense: true }, [99])).toEqual({
      type: 'version-conflict',
      current: 1,
    });
  });

  it(`are deleted if they are older than the newest ${VERSIONS_MAX}, except for the last file`, async () => {
    const { name } = freshDirectory();
    const kept = await runInObject(directoryStub(name), (_, state) => {
      const store = new VersionStore(state.storage.sql, 0);
      state.storage.transactionSync(() => {
        for (let i = 0; i < VERSIONS_MAX + 4; i++)
          store.append({ pools: { [`p${i}`]: {} } }, i < 2 ? 'file' : 'admin', i);
      });
      return store.list().map(({ version }) => version);
    });
    expect([kept.length, kept[0], kept.slice(-2)]).toEqual([VERSIONS_MAX + 1, VERSIONS_MAX + 5, [6, 3]]);
  });

  it('are created from a file only if the file has changed', async () => {
    const { name, directory } = freshDirectory();
    expect(await versionAfter(directory.adoptFile(web(), 'digest-1'))).toBe(2);
    expect((await directory.current()).createdBy).toBe('file');
    await replace(directory, { pools: {} });
    await evictDurableObject(directoryStub(name));
    expect(await directory.adoptFile(web(), 'digest-1')).toMatchObject({
      type: 'unchanged',
      version: { version: 3 },
    });
    expect((await directory.current()).config).toEqual({ pools: {} });
    expect(invalidPaths(await directory.adoptFile({ pools: 1 }, 'digest-2'))).toEqual(['pools']);
    expect(await versionAfter(directory.adoptFile({ ...web(), routes: [] }, 'digest-2'))).toBe(4);
  });

  it('cause events, and are created even if an event cannot be recorded', async () => {
    const { directory } = freshDirectory();
    await replace(directory, web());
    await eventually(async () => {
      const [event] = await eventsOf('config-changed');
      expect(event).toMatchObject({ subject: 'v2', detail: { version: 2, by: 'admin', edit: 'replace' } });
    });
    const { failing, restore } = await breakMethod(stubOf(env.TELEMETRY, 'telemetry'), 'record');
    expect(await versionAfter(replace(directory, { pools: {} }))).toBe(3);
    await eventually(() => expect(failing).toHaveBeenCalled());
    restore();
  });
});

describe('a long configuration', () => {
  const document: ConfigDocument = {
    ...web(),
    routes: Array.from({ length: 5_000 }, (_, i) => ({
      id: `route ${i} – ü`,
      match: { hosts: [`h${i}.test`] },
      pool: 'web',
    })),
  };
  const configOf = async (directory: DirectoryRpc) => (await directory.snapshot(KNOWS_NOTHING)).config;
  /** The configuration after a restart, with its stored parsed form changed in between. */
  const afterRestart = async (name: string, statement: string) => {
    await runInObject(directoryStub(name), (_, { storage }) => storage.sql.exec(statement));
    await evictDurableObject(directoryStub(name));
    return configOf(directoryOf(name));
  };

  it('is not parsed again after a restart, unless different code had parsed it', async () => {
    const { name, directory } = freshDirectory();
    await replace(directory, document);
    const config = await configOf(directory);
    expect(config?.routes[4_999]).toMatchObject({ id: 'route 4999 – ü', cache: { enabled: false } });
    expect(await afterRestart(name, 'SELECT 1')).toEqual(config);
    const planted = await afterRestart(
      name,
      `UPDATE parsed_config SET text = CAST(replace(CAST(text AS TEXT), '"weight":1,', '"weight":7,') AS BLOB)`,
    );
    expect(planted?.pools.web?.backends[0]?.weight).toBe(7);
    expect(await afterRestart(name, `UPDATE parsed_config SET parser = 'of another version'`)).toEqual(
      config,
    );
    // The form that this code has parsed is stored again.
    expect(await afterRestart(name, 'UPDATE parsed_config SET parts = parts + 1')).toEqual(config);
  });

  it('is not confused with another version', async () => {
    const { name, directory } = freshDirectory();
    await replace(directory, document);
    await replace(directory, { ...document, routes: [] });
    expect((await afterRestart(name, 'SELECT 1'))?.routes).toEqual([]);
    await replace(directory, document);
    expect((await afterRestart(name, 'UPDATE parsed_config SET version = version - 1'))?.routes).toHaveLength(
      5_000,
    );
  });
});

describe('a configuration with vantages that may be in the same location', () => {
  const world = (more: object = {}) =>
    web({ health: { path: '/', vantages: ['enam', 'sam', 'weur'] }, ...more });
  const warnings = [{ path: 'pools.web.health.vantages', message: expect.stringMatching(/^enam and sam /) }];

  it('is accepted with a warning each time, and causes one event', async () => {
    const { directory } = freshDirectory();
    const edit = { type: 'replace', document: world() } as const;
    const tried = await directory.change({ edit, by: 'admin', ifMatch: null, dryRun: true });
    expect(tried).toMatchObject({ type: 'dry-run', warnings });
    expect(await replace(directory, world())).toMatchObject({ type: 'changed', warnings });
    expect(await replace(directory, world())).toMatchObject({ type: 'unchanged', warnings });
    expect(await replace(directory, world({ passHost: true }))).toMatchObject({
      type: 'changed',
      warnings,
    });
    const good = await replace(directory, web());
    expect([good.type, 'warnings' in good]).toEqual(['changed', false]);
    await eventually(async () => {
      const events = await eventsOf('config-changed');
      expect(events.filter(({ detail }) => detail.version === 4)).not.toEqual([]);
    });
    const events = await eventsOf('config-doubtful');
    const warningEvents = events.filter(({ subject }) => subject === warnings[0]?.path);
    expect(warningEvents).toMatchObject([{ detail: { version: 2 } }]);
  });
});

describe('a snapshot for an edge', () => {
  it('contains the configuration with its defaults, the health statuses and the shard map, or only what is new', async () => {
    const { directory } = freshDirectory();
    await replace(directory, web());
    const all = await directory.snapshot(KNOWS_NOTHING);
    expect(all).toMatchObject({ version: 2, healthEpoch: 1, health: {}, shardMap: { epoch: 1 } });
    expect(all.config?.pools.web?.backends[0]).toMatchObject({ id: 'a', weight: 1, state: 'active' });
    const known = { version: 2, healthEpoch: all.healthEpoch, mapEpoch: all.shardMap?.epoch ?? 0 };
    expect(await directory.snapshot(known)).toEqual({
      version: 2,
      healthEpoch: 1,
      boundSince: 0,
      config: null,
      health: null,
      shardMap: null,
      deployment: all.deployment,
    });
    expect(await directory.snapshot({ ...known, version: 1 })).toMatchObject({
      config: all.config,
      routedSince: expect.any(Array),
      health: null,
      shardMap: null,
    });
  });

  it('contains the same version again if another release has given it its defaults', async () => {
    const { directory } = freshDirectory();
    const known = { ...KNOWS_NOTHING, version: await versionAfter(replace(directory, web())) };
    const sent = async (parsedBy: string | null) => {
      const reply = await directory.snapshot({ ...known, parsedBy });
      return reply.config && reply.parsedBy;
    };
    expect([await sent(null), await sent('0.1.0'), await sent(VERSION)]).toEqual([VERSION, VERSION, null]);
  });

  it('names the deployment by a unique id that never changes', async () => {
    const { name, directory } = freshDirectory();
    const { deployment } = await directory.snapshot(KNOWS_NOTHING);
    expect(deployment).toMatch(/^[0-9a-f]{16}$/);
    await evictDurableObject(directoryStub(name));
    expect((await directory.snapshot(KNOWS_NOTHING)).deployment).toBe(deployment);
    expect((await freshDirectory().directory.snapshot(KNOWS_NOTHING)).deployment).not.toBe(deployment);
  });

  it('states since which version the staleness bound has its present value', async () => {
    const { directory } = freshDirectory();
    const since = async (document: object) => {
      await replace(directory, document);
      return (await directory.snapshot(KNOWS_NOTHING)).boundSince;
    };
    expect(await since({ staleness: { boundMs: 5_000 } })).toBe(0);
    expect(await since({ staleness: { boundMs: 1_000 } })).toBe(3);
    expect(await since({ ...web(), staleness: { boundMs: 1_000 } })).toBe(3);
    expect(await since({})).toBe(5);
  });

  it('assigns each of the 1,024 slots to a shard whose replicas have unique names', async () => {
    const { name, directory } = freshDirectory();
    await replace(directory, { shards: { count: 4 } });
    const map = await directory.shardMap();
    expect(map.slots).toHaveLength(1_024);
    expect(new Set(map.slots)).toEqual(new Set([0, 1, 2, 3]));
    expect(map.responseSlots).toHaveLength(1_024);
    expect(new Set(map.responseSlots)).toEqual(new Set([4, 5, 6, 7]));
    expect(map.groups.map(({ shard, holds }) => [shard, holds])).toEqual(
      [0, 1, 2, 3, 4, 5, 6, 7].map((shard) => [shard, shard < 4 ? 'pairs' : 'responses']),
    );
    const names = map.groups.flatMap(({ members }) => members.map((replica) => replica.name));
    expect(new Set(names).size).toBe(24);
    const [group] = map.groups;
    expect(group?.members[1]).toEqual({ name: `shard-0/member-1/wnam/${group?.groupId}`, region: 'wnam' });
    await evictDurableObject(directoryStub(name));
    expect(await directory.shardMap()).toEqual(map);
  });
});

describe('the shards of a state', () => {
  const two = { count: 2, replicas: 1, regions: ['weur'] };

  it('stay unchanged if a document does not mention them', async () => {
    const { directory } = freshDirectory();
    await replace(directory, { shards: two });
    const { shardMap } = await directory.snapshot(KNOWS_NOTHING);
    await versionAfter(replace(directory, { pools: {} }));
    const after = await directory.snapshot({ ...KNOWS_NOTHING, mapEpoch: shardMap?.epoch ?? 0 });
    expect(after).toMatchObject({ config: { shards: two }, shardMap: null });
  });

  it('are one for each kind of data, with three replicas each, by default', async () => {
    const { groups } = await freshDirectory().directory.shardMap();
    const regions = ['enam', 'wnam', 'wnam'];
    expect(groups.map(({ holds, members }) => [holds, members.map(({ region }) => region)])).toEqual([
      ['pairs', regions],
      ['responses', regions],
    ]);
  });

  it('can be chosen separately for cached responses', async () => {
    const { name, directory } = freshDirectory();
    const cache = { count: 2, replicas: 1, region: 'oc' } as const;
    await versionAfter(replace(directory, { shards: { cache } }));
    const { groups } = await directory.shardMap();
    expect(groups.map(({ holds, members }) => [holds, members.length, members[0]?.region])).toEqual([
      ['pairs', 3, 'enam'],
      ['responses', 1, 'oc'],
      ['responses', 1, 'oc'],
    ]);
    await evictDurableObject(directoryStub(name));
    for (const shards of [{}, { cache }, { cache: { count: 2 } }, { count: 1, cache: {} }] as const) {
      expect((await replace(directory, { shards })).type).toBe('changed');
    }
    const reset = await directory.rebirth(2, groups[2]?.groupId ?? '', 'admin');
    expect(reset).toMatchObject({ after: { shard: 2, holds: 'responses', members: [{ region: 'oc' }] } });
  });

  it('hold both kinds of data if version 0.1 created them', async () => {
    const { name, directory } = freshDirectory();
    const shards = { count: 1, replicas: 1, regions: ['weur'] };
    const members = [{ name: 'shard-0/member-0/weur/old', region: 'weur' }];
    const map = { epoch: 1, slots: Array(1_024).fill(0), groups: [{ shard: 0, groupId: 'old', members }] };
    await runInObject(directoryStub(name), (_, { storage }) => {
      for (const [key, value] of Object.entries({ shards, shardMap: map })) {
        storage.sql.exec('INSERT INTO meta VALUES (?, ?)', key, JSON.stringify(value));
      }
    });
    await evictDurableObject(directoryStub(name));
    expect(await directory.shardMap()).toEqual(map);
    for (const requested of [{}, shards, { cache: {} }]) {
      expect((await replace(directory, { shards: requested })).type).toMatch(/changed/);
    }
    expect(await directory.shardMap()).toEqual(map);
    const { after } = (await directory.rebirth(0, 'old', 'admin')) as { after: object };
    expect(after).not.toHaveProperty('holds');
  });

  it('may be stated in part by a document if what it states is right', async () => {
    const { directory } = freshDirectory();
    await replace(directory, { shards: { count: 4, replicas: 1, regions: ['oc'] } });
    const { epoch } = await directory.shardMap();
    for (const shards of [{}, { count: 4 }, { replicas: 1 }, { regions: ['oc'], replicas: 1 }] as const) {
      expect((await replace(directory, { shards })).type).toBe('changed');
    }
    expect((await directory.shardMap()).epoch).toBe(epoch);
  });

  it('are replaced at once until the first replica has registered, and by a job from then on', async () => {
    const { directory } = freshDirectory();
    const before = await directory.shardMap();
    await versionAfter(replace(directory, { shards: two }));
    const after = await directory.shardMap();
    expect([after.epoch, after.groups.length]).toEqual([before.epoch + 1, 4]);
    expect(after.groups[0]?.groupId).not.toBe(before.groups[0]?.groupId);

    // A replica of the abandoned map is unknown.
    const abandoned = before.groups[0]?.members[0]?.name ?? '';
    expect(await directory.registerBirth(0, 0, 'nonce', abandoned)).toEqual({ type: 'unknown-member' });
    const name = after.groups[0]?.members[0]?.name ?? '';
    expect(await directory.registerBirth(0, 0, 'nonce', name)).toMatchObject({ type: 'born' });
    expect(await replace(directory, { shards: { count: 3 } })).toMatchObject({ job: { to: { count: 3 } } });
    expect(await directory.shardMap()).toEqual(after);
  });

  it('have replicas whose registered nonces reveal lost storage', async () => {
    const { name, directory } = freshDirectory();
    await replace(directory, { shards: { count: 4 } });
    const { groups } = await directory.shardMap();
    const register = (nonce: string) => directory.registerBirth(1, 2, nonce);
    const registered = await register('first');
    expect(registered).toEqual({
      type: 'born',
      groupId: groups[1]?.groupId,
      incarnation: 1,
      epoch: 1,
      members: groups[1]?.members,
    });
    await evictDurableObject(directoryStub(name));
    expect(await register('first')).toEqual(registered);
    // Another nonce means another storage, which gets a number of its own.
    const reregistered = { ...registered, incarnation: 2 };
    expect(await register('second')).toEqual(reregistered);
    expect(await register('second')).toEqual(reregistered);
    expect(await register('first')).toEqual({ type: 'superseded' });
    expect(await register('third')).toEqual({ ...registered, incarnation: 3 });
    expect(await directory.registerBirth(1, 1, 'other')).toMatchObject({ type: 'born', incarnation: 1 });
    expect(await directory.registerBirth(8, 0, 'x')).toEqual({ type: 'unknown-member' });
    expect(await directory.registerBirth(0, 3, 'x')).toEqual({ type: 'unknown-member' });
  });
});
