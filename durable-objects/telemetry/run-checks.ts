// Runs the status checks inside Telemetry, so that problems are found while nobody polls. The `site` check calls only the
// Directory. It is loaded on demand, since a healthy site's requests never need it.

import { homeOf, singleObject } from '../../core/config/named-objects.ts';
import type { Config } from '../../core/config/schema/schema.ts';
import { awaitingRestore } from '../../core/control-plane/backup/retention.ts';
import { missingBindingsOf } from '../../core/control-plane/directory/missing-bindings.ts';
import { probeStatusOf } from '../../core/control-plane/discovery/discovered-backends.ts';
import type { Check } from '../../core/events/catalogue.ts';
import type { StoredEvent } from '../../core/events/event.ts';
import { NEW_RECORD } from '../../core/load-balancing/backend/record.ts';
import type { PassiveHealth } from '../../core/monitoring/metrics/passive-health.ts';
import { reportedHealth } from '../../core/monitoring/metrics/reported-health.ts';
import { describeShard } from '../../core/monitoring/status/describe-shard.ts';
import { observationOf } from '../../core/monitoring/status/findings.ts';
import { eventsSinceStart, reportAvailability } from '../../core/monitoring/status/report-availability.ts';
import type {
  BackendSeen,
  Incident,
  PoolsSeen,
  Recorded,
  StatsSeen,
  StatusInputs,
  StatusReply,
} from '../../core/monitoring/status/status-inputs.ts';
import { getOwn } from '../../core/support/collections/get-own.ts';
import { within } from '../../runtime/waiting.ts';
import type { ShardGroup, SnapshotReply } from '../interfaces/directory.ts';
import type { PurgeCoordinatorRpc } from '../interfaces/purge-coordinator.ts';
import type { ShardReplicaRpc } from '../interfaces/shard-replica.ts';
import { bound, directoryOf, type EnvWith } from '../shared/other-objects.ts';

export type ChecksEnv = EnvWith<'DIRECTORY' | 'SHARD_REPLICA' | 'PURGE_COORDINATOR'>;

/** What Telemetry itself knows. */
export interface OwnInputs {
  readonly stats: StatsSeen;
  readonly events: readonly StoredEvent[];
  readonly incidents: readonly Incident[];
  readonly passiveHealth: ReadonlyMap<string, PassiveHealth>;
  readonly recorded: Recorded;
}

type Snapshot = SnapshotReply & { readonly config: Config };
type StorageInputs = Pick<StatusInputs, 'shards' | 'purges' | 'restore' | 'heldBackups'>;

const TIMEOUT_MS = 3_000;

const known = <T>(value: T): StatusReply<T> => ({ type: 'known', value });

const UNCHECKED: StorageInputs = { shards: known([]), purges: known({ oldest: [], total: 0 }) };

/** The snapshot is null if the Directory does not respond. */
export async function runChecks(env: ChecksEnv, withStorage: boolean, readOwn: () => OwnInputs) {
  const startedAt = Date.now();
  const reply = await tryCall(async (): Promise<Snapshot> => {
    const { config, ...rest } = await directoryOf(env).snapshot({
      version: -1,
      healthEpoch: -1,
      mapEpoch: -1,
    });
    if (config === null) throw new Error('the Directory sent no configuration');
    return { ...rest, config };
  });
  const snapshot = reply.type === 'known' ? reply.value : null;
  const storage = withStorage && snapshot ? await storageInputs(env, snapshot) : null;
  const own = readOwn();
  const nowMs = Date.now();
  const { at = nowMs, by = '' } =
    own.recorded.changes.find(({ version }) => version === snapshot?.version) ?? {};
  const inputs = {
    ...own,
    ...(storage ?? UNCHECKED),
    nowMs,
    env,
    missingBindings: missingBindingsOf(env),
    version:
      reply.type === 'known' ? known({ version: reply.value.version, createdAt: at, createdBy: by }) : reply,
    pools: reply.type === 'known' ? known(poolsOf(reply.value, own, nowMs)) : reply,
    stats: known(own.stats),
    events: known(own.events),
  };
  const checks: Check[] = storage ? ['site', 'storage'] : ['site'];
  return { snapshot, observation: observationOf(inputs, checks, startedAt) };
}

function poolsOf(
  { config, health, ejections }: Snapshot,
  { events, passiveHealth }: OwnInputs,
  nowMs: number,
): PoolsSeen {
  const eventsOf = eventsSinceStart(events);
  const pools = Object.entries(config.pools).map(([name, pool]) => {
    const backends = pool.backends.map((backend): [string, BackendSeen] => {
      const subject = `${name}/${backend.id}`;
      const status = getOwn(getOwn(health ?? {}, name) ?? {}, backend.id);
      const shared = ejections?.[subject];
      const circumstances = { config: backend, shared, probes: probeStatusOf(pool, backend, status) };
      const seen: BackendSeen = {
        ...reportedHealth(pool, backend, status, passiveHealth.get(subject)),
        // `health.initial` is a precaution, not a finding, so it wakes nobody.
        ...(pool.health && !status && { state: 'unknown' }),
        ...(shared && shared.until > nowMs && { sharedEjection: shared }),
        availability: reportAvailability(NEW_RECORD, circumstances, eventsOf.get(subject) ?? [], nowMs),
        vantages: {},
      };
      return [backend.id, seen];
    });
    return [name, { backends: Object.fromEntries(backends) }];
  });
  return { config, pools: Object.fromEntries(pools) };
}

/** Null if the Directory has stopped responding meanwhile. */
async function storageInputs(env: ChecksEnv, { config, shardMap }: Snapshot): Promise<StorageInputs | null> {
  const home = homeOf(env.ROUNDEL_HOME, config.shards.regions);
  const [shards, purges, held] = await Promise.all([
    Promise.all((shardMap?.groups ?? []).map((group) => statusOf(env, group))),
    tryCall(() =>
      singleObject<PurgeCoordinatorRpc>(bound(env, 'PURGE_COORDINATOR'), 'purge-coordinator', home).waiting(
        1,
      ),
    ),
    tryCall(() => directoryOf(env).retention({ type: 'read' })),
  ]);
  if (held.type === 'silent') return null;
  return {
    shards: known(
      shards.map((shard) => ({
        ...describeShard(shard),
        pairBytes: shard.members.find(({ status }) => status?.role === 'primary')?.status?.pairBytes,
      })),
    ),
    restore: shards.flatMap(({ members }) => members).find(({ status }) => status?.restore)?.status?.restore,
    purges,
    heldBackups: awaitingRestore(held.value.retention),
  };
}

async function statusOf(env: ChecksEnv, group: ShardGroup) {
  const members = group.members.map(async ({ name, region }, member) => {
    const reply = await tryCall(() => {
      const namespace = bound(env, 'SHARD_REPLICA');
      const stub = namespace.get(namespace.idFromName(name), {
        locationHint: region as DurableObjectLocationHint,
      });
      return (stub as unknown as ShardReplicaRpc).status({
        shard: group.shard,
        member,
        name,
        newestPurge: group.newestPurge,
      });
    });
    return { name, region, status: reply.type === 'known' ? reply.value : null };
  });
  return { ...group, members: await Promise.all(members) };
}

async function tryCall<T>(call: () => Promise<T>): Promise<StatusReply<T>> {
  try {
    const value = await within(call(), TIMEOUT_MS);
    return value === null ? { type: 'silent', why: `no response within ${TIMEOUT_MS} ms` } : known(value);
  } catch (error) {
    return { type: 'silent', why: error instanceof Error ? error.message : String(error) };
  }
}
