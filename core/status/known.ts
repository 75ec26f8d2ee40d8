// The information from which the status is derived: the answers of the product's objects, or the reason why one is
// missing.
import type { Config } from '../config/schema/schema.ts';
import type { EventType, StoredEvent } from '../events/event.ts';

export type Answer<T> =
  | { readonly type: 'known'; readonly value: T }
  | { readonly type: 'silent'; readonly why: string };

export interface BackendSeen {
  readonly state: 'healthy' | 'unhealthy' | 'unknown';
  /** Epoch ms. */
  readonly since: number | null;
  readonly reason: string;
  /** Epoch ms until which the edge that answers does not use it. */
  readonly ejectedUntil: number | null;
  readonly vantages: Readonly<
    Record<string, { readonly lastProbeAt: number | null; readonly lastError: string | null }>
  >;
}

export interface PoolsSeen {
  readonly config: Config;
  readonly pools: Readonly<Record<string, { readonly backends: Readonly<Record<string, BackendSeen>> }>>;
}

export interface ShardSeen {
  readonly id: number;
  readonly holds: 'responses' | 'pairs' | 'both';
  readonly primary: string | null;
  readonly refusesWrites: 'majority-lost' | null;
  readonly bytes: number | null;
  readonly members: readonly {
    readonly region: string;
    readonly state: string;
    readonly lagOps: number | null;
  }[];
}

export interface VersionSeen {
  readonly version: number;
  /** Epoch ms. */
  readonly createdAt: number;
  readonly createdBy: string;
}

export interface StatsSeen {
  readonly seconds: readonly {
    /** Epoch s. */
    readonly second: number;
    readonly requests: number;
    readonly statuses: Readonly<Record<string, number>>;
    readonly cache: Readonly<Record<string, number>>;
    /** Number of requests by pool. */
    readonly pools: Readonly<Record<string, number>>;
  }[];
  readonly durations: { readonly all: { readonly p50Ms: number | null; readonly p99Ms: number | null } };
}

/** Consecutive events of one type and subject. */
export interface Incident {
  /** The last to arrive. */
  readonly event: StoredEvent;
  /** Epoch ms. */
  readonly since: number;
  readonly receivedAt: number;
  /** Affected requests, or else occurrences. */
  readonly count: number;
}

export interface Incidents {
  /** Counts by event type since the state was created. */
  readonly totals: Readonly<Record<string, number>>;
  readonly recent: readonly Incident[];
}

export interface PurgeSeen {
  readonly purgeId: string;
  /** Epoch ms. */
  readonly createdAt: number;
  /** Shards that have not confirmed it. Empty if it is not known yet which ones are concerned. */
  readonly missing: readonly number[];
}

export interface Known {
  readonly nowMs: number;
  readonly version: Answer<VersionSeen>;
  readonly pools: Answer<PoolsSeen>;
  readonly shards: Answer<readonly ShardSeen[]>;
  readonly stats: Answer<StatsSeen>;
  /** The newest events, in any order. */
  readonly events: Answer<readonly StoredEvent[]>;
  /** The active ones. */
  readonly incidents: readonly Incident[];
  /** The oldest purges that are not complete, and the number of all. */
  readonly purges: Answer<{ readonly oldest: readonly PurgeSeen[]; readonly total: number }>;
}

export interface Problem {
  readonly severity: 'error' | 'warning';
  /** What it is about: "demo/b", "shard-1", "config". */
  readonly subject: string;
  /** Epoch ms; null if not known. */
  readonly since: number | null;
  /** What is wrong, and why. */
  readonly what: string;
  /** The next step. */
  readonly todo: string;
  /** Id of the event that reported it; null if there is none. */
  readonly event: number | null;
}

export function newestEvent(
  events: Answer<readonly StoredEvent[]>,
  types: readonly EventType[],
  isMeant: (event: StoredEvent) => boolean,
): StoredEvent | null {
  if (events.type === 'silent') return null;
  let newest: StoredEvent | null = null;
  for (const event of events.value) {
    if (!types.some((type) => type === event.type) || (newest !== null && newest.at >= event.at)) continue;
    if (isMeant(event)) newest = event;
  }
  return newest;
}
