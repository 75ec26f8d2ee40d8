// An isolate's access to the shards: a cache client and a key-value client over one caller and one router.
import { PROTOCOL_VERSION } from '../../core/replication/state/messages.ts';
import type { EdgeHeader } from '../../durable-objects/interfaces/shard-replica.ts';
import { CacheClient } from './cache-client.ts';
import type { BatcherDependencies } from './call-batcher.ts';
import { KvClient } from './kv-client.ts';
import { Router, type RouterDependencies } from './router.ts';
import { type ReplicaNamespace, type ShardCallDependencies, ShardCaller } from './shard-call.ts';
import type { GateDependencies } from './shard-gates.ts';
import type { TransactionDependencies } from './shard-transactions.ts';

/** Three replicas need about 60 ms of CPU time to prepare or finish this many writes. */
const WAVE_KEYS_MAX = 256;

export interface NewestAsOf {
  readonly mapEpoch: number;
  /** Epoch ms by this isolate's clock. */
  readonly at: number;
}

export interface ShardClientDependencies
  extends BatcherDependencies,
    GateDependencies,
    RouterDependencies,
    Pick<ShardCallDependencies, 'keysFailed'> {
  readonly namespace: ReplicaNamespace;
  newRequestId(): string;
  /** The shards run in one self-hosted process, whose thread also serves pages. */
  readonly sharesThread?: boolean;
  /** Receives the version numbers in a reply. `newest`: nothing newer existed at that time. */
  observeVersions(version: number, healthEpoch: number, newest?: NewestAsOf): void;
  /** What this isolate knows, for the objects to pass on. */
  header(): Omit<EdgeHeader, 'protocol'>;
  /** Counts what calls cost. */
  readonly costs?: Pick<ShardCallDependencies, 'operation' | 'worked'>;
}

export interface ShardClients {
  readonly cache: CacheClient;
  readonly kv: KvClient;
  readonly caller: ShardCaller;
  readonly router: Router;
  /** For shard-transactions.ts, which is loaded when it is first needed. */
  readonly transactionDeps: TransactionDependencies;
}

export function createShardClients({
  newRequestId,
  observeVersions,
  header,
  costs = {},
  sharesThread = false,
  ...deps
}: ShardClientDependencies): ShardClients {
  const caller = new ShardCaller({
    ...costs,
    ...deps,
    sharesThread,
    header: () => ({ protocol: PROTOCOL_VERSION, ...header() }),
    onReplyHeader({ configVersion, healthEpoch, mapEpoch, newestAgoMs }, sentAt) {
      // The age counts from when the call was sent, so only this isolate's clock is needed.
      const newest = newestAgoMs === undefined ? undefined : { mapEpoch, at: sentAt - newestAgoMs };
      observeVersions(configVersion, healthEpoch, newest);
    },
  });
  const router = new Router(deps);
  const shared = { ...deps, caller, router, newRequestId };
  return {
    cache: new CacheClient(shared),
    kv: new KvClient(shared),
    caller,
    router,
    transactionDeps: { ...shared, waveKeysMax: sharesThread ? WAVE_KEYS_MAX : undefined },
  };
}
