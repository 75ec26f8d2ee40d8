// Renders the Prometheus metrics of a deployment from the Telemetry object's counters and the state of backends, shards
// and backups. The name, labels and help text of every metric are defined here.

import type { Config } from '../../config/schema/schema.ts';
import type { ShardJobStatus } from '../../control-plane/api/shard-job.ts';
import type { BackupStatus, ClusterStatus } from '../../control-plane/api/status.ts';
import type { EventType } from '../../events/event.ts';
import { isInRotation } from '../../http/origins/in-rotation.ts';
import { isSame, type OpenProblem, severityOf } from '../problems/problem.ts';
import { unusablePools } from '../status/check-config.ts';
import { isFullDisk } from '../status/incidents.ts';
import type { Incident, Incidents } from '../status/status-inputs.ts';
import { ConfiguredNames, OTHER } from './configured-names.ts';
import { BOUNDS_SECONDS } from './duration-buckets.ts';
import { Exposition, type HistogramSample, type Labels, type Sample } from './exposition.ts';
import type { PassiveHealth } from './passive-health.ts';
import { type ReportedHealth, reportedHealth } from './reported-health.ts';

export interface MetricsInputs {
  readonly version: string;
  readonly counted: TelemetryCounts | null;
  readonly nowMs: number;
  readonly config: { readonly version: number } & Pick<Config, 'pools' | 'routes'>;
  /** Whether active health checks have marked the backend unhealthy. */
  probedHealthOf(pool: string, backend: string): ReportedHealth | null;
  readonly shards: readonly ShardMetrics[];
  /** Null if no job runs; absent if the Directory does not reply. */
  readonly job?: Pick<ShardJobStatus, 'copiedBytes' | 'totalBytes' | 'waitsFor'> | null | undefined;
  /** The active ones, including those that this edge holds because Telemetry has not stored them. */
  readonly incidents: readonly Incident[];
  /** Absent unless `backup` is configured; null if its driver does not reply. */
  readonly backup?: BackupStatus | null | undefined;
  readonly cluster?: ClusterStatus | undefined;
}

/** Counts since the deployment's state was created. */
export interface TelemetryCounts {
  readonly incidents?: Incidents;
  readonly requests: readonly {
    readonly route: string;
    readonly pool: string;
    readonly backend: string;
    readonly status: string;
    readonly cache: string;
    readonly count: number;
  }[];
  readonly measures: readonly {
    readonly name: string;
    readonly labels: readonly string[];
    readonly numbers: readonly number[];
  }[];
  readonly shardWork: {
    readonly operations: number;
    readonly objectCalls: number;
    readonly rowsWritten: number;
  };
  readonly inFlight: Readonly<Record<string, Readonly<Record<string, number>>>>;
  readonly passiveHealth?: readonly (readonly [string, PassiveHealth])[];
  readonly alertsDropped?: number;
  readonly problems?: readonly OpenProblem[];
}

export interface ShardMetrics {
  readonly id: number;
  readonly view: number | null;
  readonly entries: number | null;
  readonly bytes: number | null;
  readonly members: readonly { readonly id: string; readonly role: string; readonly lagOps: number | null }[];
}

/** Every backend and replica has its gauges; counters are limited where they are counted. O(series). */
export function metricsText(inputs: MetricsInputs): string {
  const text = new Exposition();
  text.add('roundel_build_info', 'gauge', 'Version of Roundel.', [[{ version: inputs.version }, 1]]);
  text.add('roundel_config_version', 'gauge', 'Version of the configuration in use.', [
    [{}, inputs.config.version],
  ]);
  addBackends(text, inputs);
  addShards(text, inputs.shards);
  addJob(text, inputs.job);
  addProblems(text, inputs);
  addIncidents(text, inputs);
  addBackup(text, inputs.backup);
  if (inputs.cluster) addCluster(text, inputs.cluster);
  if (inputs.counted) addTelemetryCounts(text, inputs.counted, new ConfiguredNames(inputs.config));
  return text.text();
}

/** Returns the few metrics that an edge can report if it started on a full disk and could not read a configuration. */
export function fullDiskMetricsText(incidents: readonly Incident[]): string {
  const text = new Exposition();
  addProblems(text, { counted: null, incidents });
  addIncidents(text, { counted: null, incidents });
  return text.text();
}

function addProblems(
  text: Exposition,
  {
    counted,
    incidents,
    config,
  }: Pick<MetricsInputs, 'counted' | 'incidents'> & Partial<Pick<MetricsInputs, 'config'>>,
): void {
  const recorded = counted?.problems ?? [];
  // What this edge knows before Telemetry does: the events that it could not store, which have negative ids, and the
  // pools that discovery has emptied, which no event announces.
  const own = [
    ...incidents.flatMap(({ event: { id, type, subject } }) => (id < 0 ? { type, subject, pool: '' } : [])),
    ...(config ? unusablePools(config) : []).map(([pool]) => ({
      type: 'config-unusable',
      subject: pool,
      pool,
    })),
  ]
    .filter((one) => !recorded.some((other) => isSame(one, other)))
    .map(({ type, subject, pool }): OpenProblem => ({ type, subject, severity: severityOf(type), pool }));
  text.add(
    'roundel_problem',
    'gauge',
    '1 for each open problem. One that was worth an alert stays for a minute after its end.',
    [...recorded, ...own].map((labels) => [{ ...labels }, 1]),
  );
}

const INCIDENT_COUNTERS = [
  [
    'cache-bypassed',
    'roundel_cache_bypassed_total',
    'Requests that bypassed the cache because a shard or the store for slices was unavailable, or the memory budget was full.',
  ],
  ['load-shed', 'roundel_load_shed_total', 'Requests that got 503 because a shard was overloaded.'],
  [
    'connections-refused',
    'roundel_connections_refused_total',
    'New connections that were refused because a process was full.',
  ],
  ['process-crashed', 'roundel_process_crashes_total', 'Processes that exited unexpectedly.'],
  ['process-hung', 'roundel_process_hangs_total', 'Processes that stopped responding and were killed.'],
  ['reload-failed', 'roundel_reload_failures_total', 'Failed reloads of the configuration file.'],
] as const satisfies readonly (readonly [type: EventType, name: string, help: string])[];

/** The counters have no labels and start at 0, because `increase()` misses the first sample of a new series. */
function addIncidents(
  text: Exposition,
  { counted, incidents }: Pick<MetricsInputs, 'counted' | 'incidents'>,
): void {
  text.add(
    'roundel_disk_full',
    'gauge',
    '1: the disk of the state directory or the access log is full, or keys are refused for lack of space.',
    [[{}, Number(incidents.some(isFullDisk))]],
  );
  text.add(
    'roundel_telemetry_up',
    'gauge',
    '0: the Telemetry object does not respond, so all counters are missing.',
    [[{}, Number(counted !== null)]],
  );
  if (!counted?.incidents) return;
  for (const [type, name, help] of INCIDENT_COUNTERS) {
    text.add(name, 'counter', help, [[{}, counted.incidents.totals[type] ?? 0]]);
  }
  text.add(
    'roundel_evicted_keys_total',
    'counter',
    'Keys that a full shard evicted before the end of their TTL.',
    (counted.incidents.evictions ?? []).map(([shard, namespace, count]) => [{ shard, namespace }, count]),
  );
}

function addCluster(text: Exposition, { server, servers, bucket }: ClusterStatus): void {
  text.add('roundel_cluster_bucket_up', 'gauge', "0: this server cannot reach the cluster's bucket.", [
    [{ server }, Number(bucket.isReachable)],
  ]);
  text.add(
    'roundel_cluster_peer_up',
    'gauge',
    '0: this server cannot reach that server of the cluster.',
    servers.map(({ address, isReachable }) => [{ server, peer: address }, Number(isReachable)]),
  );
}

function addBackup(text: Exposition, backup: MetricsInputs['backup']): void {
  const gauge = (name: string, help: string, value: number | undefined) =>
    text.add(`roundel_backup_${name}`, 'gauge', help, value === undefined ? [] : [[{}, value]]);
  const { last, isOverdue = false, failure = null } = backup ?? {};
  gauge(
    'failing',
    '1: the last attempt failed, there is no destination, or the backup driver does not respond.',
    Number(backup === null || failure !== null),
  );
  gauge('overdue', '1: a scheduled backup is overdue.', backup === null ? undefined : Number(isOverdue));
  gauge(
    'last_success_timestamp_seconds',
    'When the newest backup was completed.',
    last ? last.completedAt / 1_000 : undefined,
  );
  gauge('last_size_bytes', 'Size of the newest backup.', last?.bytes);
}

function addJob(text: Exposition, job: MetricsInputs['job']): void {
  if (job === undefined) return;
  const gauge = (name: string, help: string, value: number) =>
    text.add(`roundel_shard_job_${name}`, 'gauge', help, [[{}, value]]);
  const { copiedBytes = 0, totalBytes = 0, waitsFor = null } = job ?? {};
  gauge('running', '1: a resize, restore or shard reset is in progress.', Number(job !== null));
  gauge('blocked', '1: the job is waiting. `roundel status` says for what.', Number(waitsFor !== null));
  gauge(
    'remaining_bytes',
    'Estimate of what the job has yet to copy.',
    Math.max(0, totalBytes - copiedBytes),
  );
}

function addTelemetryCounts(text: Exposition, counted: TelemetryCounts, names: ConfiguredNames): void {
  const { shardWork, alertsDropped = 0 } = counted;
  const requests = counted.requests.filter((one) => names.hasRequestSeries(one));
  const measures = counted.measures.filter((one) => names.hasMetricSeries(one));
  const counts = (name: string, labels: readonly string[]): Sample[] =>
    measures.flatMap((one) =>
      one.name === name ? [[labelled(labels, one.labels), one.numbers[0] ?? 0]] : [],
    );
  const times = (name: string, labels: readonly string[]): HistogramSample[] =>
    measures.flatMap((one) => (one.name === name ? [[labelled(labels, one.labels), one.numbers]] : []));
  const counter = (name: string, help: string, samples: readonly Sample[]) =>
    text.add(`roundel_${name}_total`, 'counter', help, samples);
  counter(
    'requests',
    'Client requests, by cache outcome and by the backend that responded.',
    requests.map(({ count, route, pool, backend, status, cache }) => [
      withExportedLabels({ route, pool, backend, status, cache }),
      count,
    ]),
  );
  text.addHistogram(
    'roundel_request_duration_seconds',
    'Latency until the response headers were sent to the client; sampled.',
    times('requestDuration', ['route']),
  );
  counter(
    'origin_attempts',
    'Requests to backends, by kind and outcome.',
    counts('attempts', ['pool', 'backend', 'kind', 'outcome']),
  );
  text.addHistogram(
    'roundel_origin_duration_seconds',
    "Latency until a backend's response headers, or until the attempt failed; sampled.",
    times('originDuration', ['pool', 'backend']),
  );
  counter(
    'truncated_responses',
    'Responses with a status below 500 whose body broke off, other than by the client.',
    counts('truncated', ['route', 'pool', 'backend', 'reason']),
  );
  counter(
    'not_cached',
    'Requests on cached routes whose responses were not cached, by reason.',
    counts('notCached', ['route', 'reason', 'cache']),
  );
  counter(
    'slices',
    'Slices of large responses, read from the store (hit) or an origin (miss).',
    counts('slices', ['result']),
  );
  counter('refusals', 'Error responses generated by Roundel, by error code.', counts('refusals', ['reason']));
  counter('purges', 'Completed purges.', counts('purges', ['kind']));
  text.addHistogram('roundel_purge_duration_seconds', 'Latency of purges.', times('purgeDuration', ['kind']));
  counter('shard_operations', 'Lookups, reads and writes sent to shards.', [[{}, shardWork.operations]]);
  counter('object_calls', 'Durable Object calls made for shard operations.', [[{}, shardWork.objectCalls]]);
  counter('rows_written', 'Rows written for shard operations, on all replicas.', [
    [{}, shardWork.rowsWritten],
  ]);
  counter('alerts_dropped', 'Webhook alerts that were rejected, timed out or did not fit the queue.', [
    [{}, alertsDropped],
  ]);
  addOverflowCounts(text, counted);
}

const sum = (numbers: readonly number[]): number => numbers.reduce((all, one) => all + one, 0);

function addOverflowCounts(text: Exposition, { requests, measures }: TelemetryCounts): void {
  // The last number of a histogram is its sum.
  const of = (name: string): number =>
    sum(
      measures
        .filter((one) => one.name === name && one.labels[0] === OTHER)
        .flatMap(({ numbers }) => numbers.slice(0, BOUNDS_SECONDS.length + 1)),
    );
  const merged = {
    requests_total: sum(requests.flatMap(({ route, count }) => (route === OTHER ? count : []))),
    request_duration_seconds: of('requestDuration'),
    origin_attempts_total: of('attempts'),
    origin_duration_seconds: of('originDuration'),
    truncated_responses_total: of('truncated'),
    not_cached_total: of('notCached'),
  };
  text
    .add(
      'roundel_merged_total',
      'counter',
      'Observations counted under the label value "other" because the metric had reached its series limit.',
      Object.entries(merged).map(([metric, count]) => [{ metric }, count]),
    )
    .add('roundel_labels_merged', 'gauge', '1: roundel_merged_total is above 0.', [
      [{}, Number(sum(Object.values(merged)) > 0)],
    ]);
}

function addBackends(text: Exposition, { config, counted, probedHealthOf, nowMs }: MetricsInputs): void {
  const passiveHealth = new Map(counted?.passiveHealth);
  const all = Object.entries(config.pools).flatMap(([pool, { backends, health }]) =>
    backends.map((backend) => {
      const { id } = backend;
      const passive = passiveHealth.get(`${pool}/${id}`);
      return {
        labels: { pool, backend: id },
        isUp: reportedHealth({ health }, backend, probedHealthOf(pool, id), passive).state !== 'unhealthy',
        isActive: isInRotation(backend),
        isEjected: (passive?.ejectedUntil ?? 0) > nowMs,
      };
    }),
  );
  const gauge = (name: string, help: string, value: (backend: (typeof all)[number]) => number | boolean) =>
    text.add(
      `roundel_backend_${name}`,
      'gauge',
      help,
      all.map((backend) => [backend.labels, Number(value(backend))]),
    );
  gauge(
    'up',
    '0: down by active health checks, or by passive ones in a pool without `health`.',
    (one) => one.isUp,
  );
  gauge('active', '0: disabled, draining, or of weight 0.', (one) => one.isActive);
  if (counted === null) return;
  gauge(
    'ejected',
    '1: an isolate has ejected the backend, and no request has succeeded since.',
    (one) => one.isEjected,
  );
  const { inFlight } = counted;
  gauge(
    'in_flight',
    'Requests in flight to the backend, from all isolates.',
    ({ labels: { pool, backend } }) => {
      const ofPool = Object.hasOwn(inFlight, pool) ? inFlight[pool] : undefined;
      return ofPool !== undefined && Object.hasOwn(ofPool, backend) ? (ofPool[backend] ?? 0) : 0;
    },
  );
}

function addShards(text: Exposition, shards: readonly ShardMetrics[]): void {
  const ofShard = (name: string, help: string, value: (shard: ShardMetrics) => number | null): void => {
    const samples = shards.flatMap((shard): Sample[] => {
      const known = value(shard);
      return known === null ? [] : [[{ shard: shard.id }, known]];
    });
    text.add(name, 'gauge', help, samples);
  };
  const replicas = shards.flatMap((shard) =>
    shard.members.map((member) => ({ labels: { shard: shard.id, member: member.id }, member })),
  );
  text.add(
    'roundel_shard_primary',
    'gauge',
    '1: the replica is the primary. A shard without one accepts no writes.',
    replicas.map(({ labels, member }) => [labels, member.role === 'primary' ? 1 : 0]),
  );
  text.add(
    'roundel_shard_lag_ops',
    'gauge',
    'Replication lag, in committed operations.',
    replicas.flatMap(({ labels, member }): Sample[] =>
      member.lagOps === null ? [] : [[labels, member.lagOps]],
    ),
  );
  ofShard('roundel_shard_view', 'View number. It grows with each failover.', ({ view }) => view);
  ofShard(
    'roundel_shard_entries',
    'Cached responses and key-value entries stored.',
    ({ entries }) => entries,
  );
  ofShard('roundel_shard_bytes', 'Size of the stored entries.', ({ bytes }) => bytes);
}

const labelled = (names: readonly string[], values: readonly string[]): Labels =>
  withExportedLabels(Object.fromEntries(names.map((name, i) => [name, values[i] ?? ''])));

const withExportedLabels = (labels: Readonly<Record<string, string>>): Labels =>
  Object.fromEntries(
    Object.entries(labels).map(([name, value]) => [name, value === OTHER ? 'other' : value]),
  );
