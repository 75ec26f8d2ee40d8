// The Prometheus metrics endpoint. Counters come from the Telemetry object, and backends from this edge's snapshot. The
// shards are queried only once a minute, since each query would keep their objects awake.

import {
  fullDiskMetricsText,
  type MetricsInputs,
  metricsText,
} from '../../../core/monitoring/metrics/metrics.ts';
import { isFullDisk } from '../../../core/monitoring/status/incidents.ts';
import { VERSION } from '../../../core/version.ts';
import { callObject, readTelemetry, snapshotOf } from '../../api/call-object.ts';
import { type Call, type Operation, operation } from '../../api/operation.ts';
import { Problem } from '../../api/problem.ts';
import { healthStatusOf } from '../../isolate/backend-condition.ts';
import type { Edge } from '../../isolate/edge.ts';
import { clusterStatusOf } from '../host/cluster-status.ts';
import { hostStateOf } from '../host/host-state.ts';
import { shardJobOf, shardsOf } from './shards-call.ts';

const SHARDS_EVERY_MS = 60_000;
const BACKUP_TIMEOUT_MS = 4_000;
const JOB_TIMEOUT_MS = 4_000;
const HEADERS = { 'content-type': 'text/plain; version=0.0.4; charset=utf-8' };

type Shards = Pick<MetricsInputs, 'shards' | 'job'>;

/** This isolate's cache of the shards' status. */
const shardsSeen = new WeakMap<Edge['identity'], { readonly at: number; readonly shards: Shards }>();

export const METRICS_CALL: Operation = operation({
  method: 'GET',
  path: '/metrics',
  allowed: ['read'],
  summary: 'All metrics, in the Prometheus text format.',
  responses: {
    200: { description: 'Text format 0.0.4. Shard metrics are up to a minute old.', mediaType: 'text/plain' },
  },
  async handle(call) {
    const { edge } = call;
    const { held } = hostStateOf(edge);
    const own = held.mergeWith(null, edge.now()).active;
    if (edge.snapshots.peek() === null && own.some(isFullDisk)) {
      return new Response(fullDiskMetricsText(own), { headers: HEADERS });
    }
    const snapshot = await snapshotOf(call);
    const { backup: settings } = snapshot.config;
    const [counted, shards, backup, cluster] = await Promise.all([
      readTelemetry(call, 'read the counters', (telemetry) => telemetry.counted()).catch(fallBackTo(null)),
      recentShards(call).catch(fallBackTo({ shards: [] })),
      settings &&
        callObject('internal', 'read the backup status', BACKUP_TIMEOUT_MS, () =>
          edge.backupDriver().backupStatus(settings.everyHours, snapshot.version),
        ).catch(fallBackTo(null)),
      clusterStatusOf(edge.env),
    ]);
    const nowMs = edge.now();
    const { active } = held.mergeWith(counted?.incidents ?? null, nowMs);
    const text = metricsText({
      version: VERSION,
      counted,
      incidents: active,
      nowMs,
      config: { ...snapshot.config, version: snapshot.version },
      probedHealthOf: (pool, backend) => healthStatusOf(snapshot, pool, backend),
      ...shards,
      backup,
      cluster,
    });
    return new Response(text, { headers: HEADERS });
  },
});

/** Omits the metrics of an object that does not respond: the others are needed most when something is wrong. */
function fallBackTo<T>(instead: T): (error: unknown) => T {
  return (error) => {
    if (error instanceof Problem) return instead;
    throw error;
  };
}

async function recentShards(call: Call): Promise<Shards> {
  const { edge } = call;
  const known = shardsSeen.get(edge.identity);
  const nowMs = edge.now();
  if (known && nowMs - known.at < SHARDS_EVERY_MS) return known.shards;
  const [all, state] = await Promise.all([shardsOf(call), shardJobOf(call, JOB_TIMEOUT_MS)]);
  const shards = { shards: all, job: state?.job };
  shardsSeen.set(edge.identity, { at: nowMs, shards });
  return shards;
}
