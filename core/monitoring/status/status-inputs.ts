// The inputs of the status checks (evaluate-status.ts): the replies of the Durable Objects. A reply of type `silent`
// means that the object did not respond, and says why.

import type { Config } from '../../config/schema/schema.ts';
import type { HeldBackup, HeldBackups } from '../../control-plane/api/backup.ts';
import type { VersionSummary } from '../../control-plane/api/config.ts';
import type { ShardJobStatus } from '../../control-plane/api/shard-job.ts';
import type {
  BackendHealth,
  BackupStatus,
  ClusterStatus,
  PastProblem,
  Shard,
  ShardReplica,
  StatusProblem,
} from '../../control-plane/api/status.ts';
import type { DurationQuantiles, Stats, StatsSecond } from '../../control-plane/api/telemetry.ts';
import type { LookupStatus } from '../../control-plane/discovery/lookup-state.ts';
import type { EventType, StoredEvent } from '../../events/event.ts';
import type { EvictionSeries } from '../../events/evictions.ts';
import type { FailureContext, MissingPage } from '../problems/failure-context.ts';
import type { FailureRun } from '../problems/failure-runs.ts';
import type { Finding } from '../problems/problem.ts';
import type { ProblemLog } from '../problems/problem-log.ts';

export type StatusReply<T> =
  { readonly type: 'known'; readonly value: T } | { readonly type: 'silent'; readonly why: string };

export type BackendSeen = Pick<
  BackendHealth,
  'state' | 'since' | 'reason' | 'availability' | 'sharedEjection'
> & {
  readonly vantages: Readonly<
    Record<string, Pick<BackendHealth['vantages'][string], 'lastProbeAt' | 'lastError' | 'isTimeout'>>
  >;
};

export interface PoolsSeen {
  readonly config: Config;
  readonly pools: Readonly<
    Record<
      string,
      {
        readonly backends: Readonly<Record<string, BackendSeen>>;
        readonly discovery?: LookupStatus | undefined;
      }
    >
  >;
}

export type ShardSeen = Pick<Shard, 'id' | 'holds' | 'primary' | 'refusesWrites' | 'bytes'> & {
  readonly members: readonly Pick<ShardReplica, 'region' | 'state' | 'lagOps'>[];
  /** The part of `bytes` that is key-value data, if its primary reports it. */
  readonly pairBytes?: number | undefined;
};

export interface StatsSeen {
  readonly seconds: readonly Omit<StatsSecond, 'p50Ms' | 'p99Ms'>[];
  readonly durations: { readonly all: Pick<DurationQuantiles, 'p50Ms' | 'p99Ms'> };
  readonly since?: number;
  readonly backends?: Stats['backends'];
  readonly tens?: Stats['tens'];
  readonly failing?: Stats['failing'];
}

/** Consecutive events of one type and subject. */
export interface Incident {
  /** The incident's most recently received event. */
  readonly event: StoredEvent;
  /** Epoch ms. */
  readonly since: number;
  readonly receivedAt: number;
  /** Affected requests or keys, or else occurrences. */
  readonly count: number;
}

export interface Incidents {
  /** Counts by event type since the state was created. */
  readonly totals: Readonly<Record<string, number>>;
  readonly recent: readonly Incident[];
  /** Absent until a key is evicted. */
  readonly evictions?: readonly EvictionSeries[];
}

/** What Telemetry has recorded of problems. */
export interface Recorded extends Pick<ProblemLog, 'open' | 'changes'> {
  readonly runs: readonly FailureRun[];
  /** Absent unless the site or a pool has a run. */
  readonly context?: FailureContext | undefined;
  /** Absent unless a backend answers many requests with 404. */
  readonly missingPages?: readonly MissingPage[] | undefined;
  readonly history: readonly PastProblem[];
  /** Those whose next alert is being retried. */
  readonly failingWebhooks?: readonly { readonly host: string; readonly since: number }[];
}

export interface PurgeSeen {
  readonly purgeId: string;
  /** Epoch ms. */
  readonly createdAt: number;
  /** Shards that have not confirmed it. Empty if it is not known yet which ones are concerned. */
  readonly missing: readonly number[];
}

export interface StatusInputs {
  readonly nowMs: number;
  readonly version: StatusReply<VersionSummary>;
  readonly pools: StatusReply<PoolsSeen>;
  readonly shards: StatusReply<readonly ShardSeen[]>;
  readonly stats: StatusReply<StatsSeen>;
  /** The newest events, in any order. */
  readonly events: StatusReply<readonly StoredEvent[]>;
  /** The active incidents. */
  readonly incidents: readonly Incident[];
  /** Absent if Telemetry does not reply. */
  readonly recorded?: Recorded | undefined;
  /** The oldest purges that are not complete, and the number of all. */
  readonly purges: StatusReply<{ readonly oldest: readonly PurgeSeen[]; readonly total: number }>;
  /** The Worker's bindings. Default: none. */
  readonly env?: object;
  /** Names the Durable Object bindings that the Worker lacks. */
  readonly missingBindings?: string | null | undefined;
  /** What this server's supervisor sees of its cluster. */
  readonly cluster?: ClusterStatus | undefined;
  /** The cluster's bucket has lost the configuration, so the Directory's is empty. */
  readonly isConfigLost?: boolean;
  /** Id of the restore that is unfinished. */
  readonly restore?: string | undefined;
  /** The running resharding job. */
  readonly job?: ShardJobStatus | undefined;
  /** Absent unless `backup` is configured. */
  readonly backup?: StatusReply<BackupStatus> | undefined;
  /** The shard resets whose data is still to be restored. */
  readonly heldBackups?: readonly HeldBackup[] | undefined;
  readonly backupLosses?: HeldBackups['losses'] | undefined;
}

export type Problem = Omit<StatusProblem, 'sinceTime'> & {
  /** Where its record differs from what the status shows. It is not part of the API. */
  readonly record?: Partial<Finding>;
  /** It is recorded, but another problem stands for it in the status. */
  readonly isHidden?: boolean;
};

export function newestEvent(
  events: StatusReply<readonly StoredEvent[]>,
  types: readonly EventType[],
  matches: (event: StoredEvent) => boolean,
): StoredEvent | null {
  if (events.type === 'silent') return null;
  let newest: StoredEvent | null = null;
  for (const event of events.value) {
    if (!types.some((type) => type === event.type) || (newest !== null && newest.at >= event.at)) continue;
    if (matches(event)) newest = event;
  }
  return newest;
}
