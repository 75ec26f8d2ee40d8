// Which replica an edge calls first, by its region, and whether that replica should relay the read.
import { expect, it } from 'vitest';
import { seededRandom } from '../../../../core/random.ts';
import type { ShardMap } from '../../../../durable-objects/interfaces/directory.ts';
import type { EdgeHeader } from '../../../../durable-objects/interfaces/shard-replica.ts';
import { sleep } from '../../../../runtime/waiting.ts';
import type { LookupOptions } from '../../../../worker/shards/cache-client.ts';
import { createShardClients } from '../../../../worker/shards/shard-clients.ts';
import type { UnstagedCommand } from '../../../../worker/shards/staging.ts';

const FILL = {
  type: 'fill',
  key: 'page',
  variant: '',
  meta: '{}',
  body: new Uint8Array(1),
  tags: [],
} as unknown as UnstagedCommand;
const STORED = { type: 'result', result: { type: 'done' }, bookmark: { view: 0, op: 1 } };

function edgeIn(region: string | null, regions = ['enam', 'wnam', 'weur']) {
  const replicas = regions.map((name) => ({ name, region: name }));
  const map = {
    epoch: 1,
    groups: [{ shard: 0, groupId: 'g', members: replicas }],
    slots: Array(1024).fill(0),
  };
  const world = { nowMs: 0, down: '' };
  const called: string[] = [];
  const replicaOf = (name: string) => ({
    async lookup({ header }: { header: EdgeHeader }) {
      called.push(header.relay ? `${name}, relay` : name);
      if (name === world.down) throw new Error('unreachable');
      return { type: 'decision' };
    },
    gathered: async () => ({ type: 'gathered', outcomes: [STORED] }),
  });
  const client = createShardClients({
    namespace: { idFromName: replicaOf, get: (replica) => replica },
    now: () => world.nowMs,
    random: seededRandom(1),
    waitUntil: () => {},
    nextTurn: () => sleep(0),
    newRequestId: () => 'r',
    observeVersions: () => {},
    header: () => ({ mapEpoch: 1, configVersion: 1, healthEpoch: 1 }),
  });
  client.caller.locate(region);
  return {
    world,
    fill: (key: string) => client.cache.write(map as unknown as ShardMap, key, '', FILL),
    async read(key = 'page', level = 'bounded'): Promise<string[]> {
      const wish = { key, fields: [], readOptions: { level, bookmark: {} } } as unknown as LookupOptions;
      expect(await client.cache.lookup(map as unknown as ShardMap, wish)).toMatchObject({ type: 'decision' });
      return called.splice(0);
    },
  };
}

it.each([
  ['enam', 'enam'],
  ['sam', 'enam'],
  ['wnam', 'wnam, relay'],
  ['oc', 'wnam, relay'],
  ['eeur', 'weur, relay'],
  ['apac-se', 'weur, relay'],
  ['eu', 'weur, relay'],
  ['atlantis', 'enam'],
  [null, 'enam'],
])('the first read of an edge in %s goes to %s', async (region, replica) => {
  expect(await edgeIn(region).read()).toEqual([replica]);
});

it('a replica is located where it runs, not where its hint pointed', async () => {
  expect(await edgeIn('sam', ['enam', 'sam', 'weur']).read()).toEqual(['enam']);
});

it('linearizable reads go to the primary', async () => {
  expect(await edgeIn('weur').read('page', 'linearizable')).toEqual(['enam']);
});

it('what an edge has just stored is read at the primary, until the backups have it', async () => {
  const { world, fill, read } = edgeIn('weur');
  expect(await fill('page')).toMatchObject({ type: 'result' });
  expect([await read('page'), await read('other')]).toEqual([['enam'], ['weur, relay']]);
  world.nowMs += 2_000;
  expect(await read('page')).toEqual(['weur, relay']);
});

it('an edge without a region samples the backups too, but not with what it has just stored', async () => {
  const { fill, read } = edgeIn(null);
  const replicasOf = async (key: string) => {
    const called = new Set<string>();
    for (let i = 0; i < 200; i++) for (const name of await read(key)) called.add(name);
    return [...called];
  };
  await fill('page');
  expect([await replicasOf('page'), await replicasOf('other')]).toEqual([['enam'], ['enam', 'wnam', 'weur']]);
});

it('a near replica that is down costs a detour at first, and is then left out', async () => {
  const { world, read } = edgeIn('weur');
  world.down = 'weur';
  expect(await read()).toEqual(['weur, relay', 'enam']);
  for (let i = 0; i < 8; i++) await read();
  expect(await read()).toEqual(['enam']);
});
