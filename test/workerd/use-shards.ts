// The shards as tests use them: the edges' client, the replicas, and faults between them.

import { evictDurableObject, runInDurableObject } from 'cloudflare:test';
import { waitUntil as goOn, env as untypedEnv } from 'cloudflare:workers';
import { afterEach, beforeAll } from 'vitest';
import { encodeStored } from '../../core/cache/stored-response.ts';
import { decideStorable } from '../../core/cache/storing/storable.ts';
import type { PurgeSelection } from '../../core/control-plane/purging/purge-selection.ts';
import type { Fields } from '../../core/http/fields.ts';
import { LINEARIZABLE } from '../../core/replication/client/read-level.ts';
import type { ReadLevel } from '../../core/replication/state/client-requests.ts';
import type { CommandResult, FillToken } from '../../core/replication/state/commands.ts';
import { PROTOCOL_VERSION } from '../../core/replication/state/messages.ts';
import { httpEntryKey, kvEntryKey } from '../../core/sharding/entry-key.ts';
import { shardOfKey } from '../../core/sharding/key-owners.ts';
// The Directory imports this while it blocks its calls, which ends after 30 s: too soon to compile it on a busy machine.
import '../../durable-objects/directory/config-rules.ts';
import type { DirectoryRpc, ShardGroup, ShardMap } from '../../durable-objects/interfaces/directory.ts';
import type { PurgeCoordinatorRpc, PurgeReply } from '../../durable-objects/interfaces/purge-coordinator.ts';
import type { ReplicaStatus, ShardReplicaRpc } from '../../durable-objects/interfaces/shard-replica.ts';
import { sleep } from '../../runtime/waiting.ts';
import type { Lookup } from '../../worker/shards/cache-client.ts';
import { createShardClients } from '../../worker/shards/shard-clients.ts';
import type { UnstagedCommand } from '../../worker/shards/staging.ts';
import { DEFAULT_CACHE_POLICY } from '../support/cache/default-cache-policy.ts';
import { clearFaults, setFault } from '../support/faults/fault-table.ts';
import { waitUntil } from '../support/wait-until.ts';

export const env = untypedEnv as unknown as Record<
  'DIRECTORY' | 'SHARD_REPLICA' | 'PURGE_COORDINATOR' | 'TELEMETRY',
  DurableObjectNamespace
>;

export const stubOf = (namespace: DurableObjectNamespace, name: string) =>
  namespace.get(namespace.idFromName(name));

export const idOf = (namespace: DurableObjectNamespace, name: string) =>
  namespace.idFromName(name).toString();

const directory = () => stubOf(env.DIRECTORY, 'directory') as unknown as DirectoryRpc;

export const purges = () => stubOf(env.PURGE_COORDINATOR, 'purge-coordinator');

export const purge = (purgeId: string, keys: readonly string[], all = false): Promise<PurgeReply> =>
  purgeOf(purgeId, { keys, all });

/** Retries while the purge is pending, as its callers do. */
export const purgeOf = (purgeId: string, selection: Partial<PurgeSelection>): Promise<PurgeReply> =>
  waitUntil(async () => {
    const reply = await requestPurge(purgeId, selection);
    return reply.type === 'pending' ? null : reply;
  });

export const requestPurge = (purgeId: string, selection: Partial<PurgeSelection>): Promise<PurgeReply> =>
  (purges() as unknown as PurgeCoordinatorRpc).purge({
    purgeId,
    by: 'test',
    keys: [],
    tags: [],
    prefixes: [],
    all: false,
    namespaces: [],
    soft: false,
    ...selection,
  });

export const UTF8 = new TextEncoder();

export const text = (bytes: Uint8Array | null) => (bytes === null ? null : new TextDecoder().decode(bytes));

export let map: ShardMap;

export const seenVersions: [version: number, healthEpoch: number][] = [];

export let requests = 0;

export const newRequestId = () => `test-${++requests}`;

export const nextTurn = () => sleep(0);

export const clientWith = (configVersion: number, now = () => Date.now(), configured = {}) =>
  createShardClients({
    random: { next: () => 0 },
    namespace: env.SHARD_REPLICA,
    now,
    newRequestId,
    waitUntil: goOn,
    nextTurn,
    observeVersions: (version, healthEpoch) => seenVersions.push([version, healthEpoch]),
    header: () => ({ mapEpoch: map.epoch, configVersion, healthEpoch: 1, ...configured }),
  });

export const client = clientWith(1);

/** As version 0.1.0 creates them: each shard holds both cached responses and key-value entries. */
const SHARDS = { count: 4, replicas: 3, regions: ['enam', 'wnam', 'weur'] };

/** Call it in each file that uses the shards: it makes them before the first test, and clears faults after each. */
export function useShards(): void {
  beforeAll(async () => {
    const stub = stubOf(env.DIRECTORY, 'directory');
    await runInDurableObject(stub, (_, { storage }) => {
      storage.sql.exec("INSERT INTO meta VALUES ('shards', ?)", JSON.stringify(SHARDS));
    });
    await evictDurableObject(stub);
    map = await directory().shardMap();
  });

  afterEach(() => clearFaults());
}

/** The nth key-value key (or URL key) of a shard. */
export function keyIn(shard: number, n = 0, make = (i: number) => kvEntryKey('test', `key-${i}`)): string {
  let left = n;
  for (let i = 0; ; i++) {
    const key = make(i);
    if (shardOfKey(map, key) === shard && left-- === 0) return key;
  }
}

export const urlKeyIn = (shard: number, n = 0, name = 'page') =>
  keyIn(shard, n, (i) => httpEntryKey(`http://www.example/${name}-${i}`));

export function groupOf(shard: number): ShardGroup {
  const group = map.groups[shard];
  if (group === undefined) throw new Error(`There is no shard ${shard}`);
  return group;
}

export const nameOf = (shard: number, replica: number) => groupOf(shard).members[replica]?.name ?? '';

export const replicaId = (shard: number, replica: number) => idOf(env.SHARD_REPLICA, nameOf(shard, replica));

export const replicaStub = (shard: number, replica: number) =>
  stubOf(env.SHARD_REPLICA, nameOf(shard, replica));

export const replicaRpc = (shard: number, index: number) =>
  replicaStub(shard, index) as unknown as ShardReplicaRpc;

export const address = (shard: number, index: number) => ({
  shard,
  member: index,
  name: nameOf(shard, index),
});

export const statusOf = (shard: number, index: number): Promise<ReplicaStatus> =>
  replicaRpc(shard, index).status(address(shard, index));

export const cutOff = (shard: number, ...replicas: number[]) => {
  for (const index of replicas) setFault(replicaId(shard, index), { type: 'unreachable' });
};

export const backupsOf = async (shard: number): Promise<number[]> => {
  const primary = await primaryOf(shard);
  return [0, 1, 2].filter((index) => index !== primary);
};

/** The present primary. */
export async function primaryOf(shard: number): Promise<number> {
  const statuses = await Promise.all([0, 1, 2].map((index) => statusOf(shard, index)));
  const newest = statuses.reduce((a, b) => (b.view > a.view ? b : a));
  return newest.view % 3;
}

export const HEADER = { protocol: PROTOCOL_VERSION, mapEpoch: 1, configVersion: 1, healthEpoch: 1 };

export const put = (key: string, value: string | Uint8Array, more: object = {}): UnstagedCommand => ({
  type: 'put',
  key,
  meta: '{"contentType":"text/plain"}',
  body: typeof value === 'string' ? UTF8.encode(value) : value,
  condition: null,
  ttlMs: null,
  tags: [],
  ...more,
});

/** Repeated with the same id while the outcome is unknown: a new primary may take its time. */
export function write(key: string, command: UnstagedCommand, reqId = newRequestId()): Promise<CommandResult> {
  return waitUntil(async () => {
    const writer = command.type === 'fill' || command.type === 'purge' ? client.cache : client.kv;
    const outcome = await writer.write(map, key, reqId, command);
    if (outcome.type !== 'result') throw new Error(`Not written: ${JSON.stringify(outcome)}`);
    return outcome.result;
  });
}

/** Retries while no replica can serve the read. */
export async function read(key: string) {
  const reply = await waitUntil(async () => {
    const reply = await client.kv.read(map, key, LINEARIZABLE, true);
    if (reply.type === 'unavailable' || reply.type === 'outcome-unknown') throw new Error(reply.detail);
    return reply;
  });
  return reply.type === 'found' ? new Response(reply.body).text() : null;
}

/** Linearizable by default, so it shows all earlier writes. A bounded read may not if the primary is slow to reply. */
export async function lookUp(
  key: string,
  {
    method = 'GET',
    fields = [] as Fields,
    wantLease = true,
    level = 'linearizable' as ReadLevel,
    crawlThreshold = 0,
  } = {},
): Promise<Lookup> {
  const reply = await client.cache.lookup(map, {
    key,
    method,
    fields,
    keyParts: [],
    policy: { ...DEFAULT_CACHE_POLICY, requestDirectives: true },
    readOptions: { level, bookmark: {} },
    wantLease,
    crawlThreshold,
  });
  if (reply.type !== 'decision') throw new Error(reply.detail);
  return reply;
}

export function fill(
  key: string,
  token: FillToken,
  body: string | Uint8Array,
  more: Fields = [],
  nowMs = Date.now(),
): UnstagedCommand {
  const storable = decideStorable(
    {
      request: { method: 'GET', fields: [] },
      response: { status: 200, fields: [['cache-control', 'max-age=60'], ...more] },
      keyParts: [],
      requestedAt: nowMs,
      receivedAt: nowMs,
    },
    DEFAULT_CACHE_POLICY,
  );
  if (storable.type !== 'storable') throw new Error(`Not storable: ${storable.reason}`);
  const bytes = typeof body === 'string' ? UTF8.encode(body) : body;
  const { stored, variant, keepMs } = storable;
  return {
    type: 'fill',
    key,
    variant,
    meta: encodeStored({ ...stored, sentAt: nowMs }),
    body: bytes,
    token,
    ttlMs: keepMs,
    tags: [],
  };
}

export function tokenOf({ lease }: Lookup): FillToken {
  if (lease === null) throw new Error('No lease was given');
  return lease;
}

export async function bytesOf(body: Lookup['body']): Promise<Uint8Array> {
  return body === null ? new Uint8Array() : new Uint8Array(await new Response(body).arrayBuffer());
}

/** Bytes without short repetitions, so that a misplaced chunk is noticed. */
export function pattern(length: number): Uint8Array {
  const words = new Uint32Array(Math.ceil(length / 4)).map((_, i) => Math.imul(i + 1, 0x9e3779b1));
  return new Uint8Array(words.buffer, 0, length);
}
