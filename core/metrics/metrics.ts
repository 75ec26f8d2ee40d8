// What the product tells Prometheus: names, labels and meaning of every metric.
import type { BackupStatus } from '../api/status.ts';
import type { Config } from '../config/schema/schema.ts';
import type { EventType } from '../events/event.ts';
import type { Incidents } from '../status/known.ts';
import { Exposition, type HistogramSample, type Labels, type Sample } from './exposition.ts';

export interface MetricsSeen {
  readonly version: string;
  readonly counted: CountedSeen | null;
  readonly config: { readonly version: number; readonly pools: Config['pools'] };
  isDown(pool: string, backend: string): boolean;
  isEjected(pool: string, backend: string): boolean;
  readonly shards: readonly ShardSeen[];
  readonly isDiskFull: boolean;
  /** Absent unless `backup` is configured; null if its driver does not answer. */
  readonly backup?: BackupStatus | null | undefined;
}

/** Since the state was created. */
export interface CountedSeen {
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
}

export interface ShardSeen {
  readonly id: number;
  readonly view: number | null;
  readonly entries: number | null;
  readonly bytes: number | null;
  readonly members: readonly { readonly id: string; readonly role: string; readonly lagOps: number | null }[];
}

/** Of backends and members, which come and go by configuration; counters have bounds where they are counted. */
const GAUGES_MAX = 100;
/** How the counters call what is beyond their bounds. */
const OTHER = '(other)';

/** At most 5,000 series. O(series). */
export function metricsText(seen: MetricsSeen): string {
  const text = new Exposition();
  text.add('roundel_build_info', 'gauge', 'Version of the product.', [[{ version: seen.version }, 1]]);
  text.add(
    'roundel_config_version',
    'gauge',
    'Version of the configuration that the answering edge serves by.',
    [[{}, seen.config.version]],
  );
  addBackends(text, seen);
  addShards(text, seen.shards);
  addIncidents(text, seen);
  addBackup(text, seen.backup);
  if (seen.counted) addCounted(text, seen.counted);
  return text.text();
}

/** All that an edge knows if it started on a full disk and could not read a configuration. */
export function fullDiskMetricsText(): string {
  const text = new Exposition();
  addIncidents(text, { counted: null, isDiskFull: true });
  return text.text();
}

const INCIDENT_COUNTERS = [
  [
    'cache-bypassed',
    'roundel_cache_bypassed_total',
    'Requests that bypassed the cache because a shard was unavailable or the memory budget was full.',
  ],
  ['load-shed', 'roundel_load_shed_total', 'Requests that got 503 because a shard was overloaded.'],
  ['process-crashed', 'roundel_process_crashes_total', 'Processes that exited unexpectedly.'],
  ['process-hung', 'roundel_process_hangs_total', 'Processes that stopped responding and were killed.'],
  ['reload-failed', 'roundel_reload_failures_total', 'Failed reloads of the configuration file.'],
] as const satisfies readonly (readonly [type: EventType, name: string, help: string])[];

/** The counters have no labels and start at 0, because `increase()` misses the first sample of a new series. */
function addIncidents(
  text: Exposition,
  { counted, isDiskFull }: Pick<MetricsSeen, 'counted' | 'isDiskFull'>,
): void {
  text.add('roundel_disk_full', 'gauge', '1: the disk of the state directory or the access log is full.', [
    [{}, Number(isDiskFull)],
  ]);
  text.add(
    'roundel_telemetry_up',
    'gauge',
    '0: the Telemetry object does not answer, so all counters are missing.',
    [[{}, Number(counted !== null)]],
  );
  if (!counted?.incidents) return;
  for (const [type, name, help] of INCIDENT_COUNTERS) {
    text.add(name, 'counter', help, [[{}, counted.incidents.totals[type] ?? 0]]);
  }
}

function addBackup(text: Exposition, backup: MetricsSeen['backup']): void {
  const gauge = (name: string, help: string, value: number | undefined) =>
    text.add(`roundel_backup_${name}`, 'gauge', help, value === undefined ? [] : [[{}, value]]);
  const { last, isOverdue = false, failure = null } = backup ?? {};
  gauge(
    'failing',
    '1: the last attempt failed, there is no destination, or the backup driver does not answer.',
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

function addCounted(text: Exposition, { requests, measures, shardWork }: CountedSeen): void {
  text.add(
    'roundel_requests_total',
    'counter',
    'Requests of clients, by the cache outcome and the backend that answered.',
    requests.map(({ count, route, pool, backend, status, cache }) => [
      named({ route, pool, backend, status, cache }),
      count,
    ]),
  );
  const counts = (name: string, labels: readonly string[]): Sample[] =>
    measures.flatMap((one) =>
      one.name === name ? [[labelled(labels, one.labels), one.numbers[0] ?? 0]] : [],
    );
  const times = (name: string, labels: readonly string[]): HistogramSample[] =>
    measures.flatMap((one) => (one.name === name ? [[labelled(labels, one.labels), one.numbers]] : []));
  const isMerged = [
    ...requests.map(({ route }) => route),
    ...measures.flatMap(({ labels }) => labels),
  ].includes(OTHER);
  text
    .add(
      'roundel_labels_merged',
      'gauge',
      '1: there are too many series, and further label values are called "other".',
      [[{}, isMerged ? 1 : 0]],
    )
    .addHistogram(
      'roundel_request_duration_seconds',
      'Time until the head of the response went to the client; from samples.',
      times('requestDuration', ['route']),
    )
    .add(
      'roundel_origin_attempts_total',
      'counter',
      'Requests to backends, by what each was for and how it ended.',
      counts('attempts', ['pool', 'backend', 'kind', 'outcome']),
    )
    .addHistogram(
      'roundel_origin_duration_seconds',
      "Time until the head of a backend's response, or until the attempt failed; from samples.",
      times('originDuration', ['pool', 'backend']),
    )
    .add(
      'roundel_refusals_total',
      'counter',
      'Requests that the edge answered with an error of its own, by its code.',
      counts('refusals', ['reason']),
    )
    .add('roundel_purges_total', 'counter', 'Purges that are complete.', counts('purges', ['kind']))
    .addHistogram(
      'roundel_purge_duration_seconds',
      'Time until a purge was complete.',
      times('purgeDuration', ['kind']),
    )
    .add(
      'roundel_shard_operations_total',
      'counter',
      'Lookups, reads and writes that edges asked of shards.',
      [[{}, shardWork.operations]],
    )
    .add('roundel_object_calls_total', 'counter', 'Calls of Durable Objects that these took.', [
      [{}, shardWork.objectCalls],
    ])
    .add('roundel_rows_written_total', 'counter', 'Rows that these wrote, on all members.', [
      [{}, shardWork.rowsWritten],
    ]);
}

function addBackends(text: Exposition, { config, counted, isDown, isEjected }: MetricsSeen): void {
  const all = Object.entries(config.pools)
    .flatMap(([pool, { backends }]) => backends.map(({ id }) => ({ pool, backend: id })))
    .slice(0, GAUGES_MAX);
  const gauge = (name: string, help: string, value: (pool: string, backend: string) => number): void => {
    text.add(
      name,
      'gauge',
      help,
      all.map((labels) => [labels, value(labels.pool, labels.backend)]),
    );
  };
  gauge('roundel_backend_up', '0: the health checks found the backend down.', (pool, id) =>
    isDown(pool, id) ? 0 : 1,
  );
  gauge(
    'roundel_backend_ejected',
    '1: the answering edge keeps the backend out after failures.',
    (pool, id) => (isEjected(pool, id) ? 1 : 0),
  );
  if (counted === null) return;
  const { inFlight } = counted;
  gauge(
    'roundel_backend_in_flight',
    'Requests that the backend has at this moment, from all edges.',
    (pool, id) => {
      const ofPool = Object.hasOwn(inFlight, pool) ? inFlight[pool] : undefined;
      return ofPool !== undefined && Object.hasOwn(ofPool, id) ? (ofPool[id] ?? 0) : 0;
    },
  );
}

function addShards(text: Exposition, all: readonly ShardSeen[]): void {
  const shards = all.slice(0, GAUGES_MAX / 2);
  const ofShard = (name: string, help: string, value: (shard: ShardSeen) => number | null): void => {
    const samples = shards.flatMap((shard): Sample[] => {
      const known = value(shard);
      return known === null ? [] : [[{ shard: shard.id }, known]];
    });
    text.add(name, 'gauge', help, samples);
  };
  const members = shards
    .flatMap((shard) =>
      shard.members.map((member) => ({ labels: { shard: shard.id, member: member.id }, member })),
    )
    .slice(0, GAUGES_MAX);
  text.add(
    'roundel_shard_primary',
    'gauge',
    '1: the member orders the writes of its shard. A shard without any takes none.',
    members.map(({ labels, member }) => [labels, member.role === 'primary' ? 1 : 0]),
  );
  text.add(
    'roundel_shard_lag_ops',
    'gauge',
    'Committed operations that the member does not know yet.',
    members.flatMap(({ labels, member }): Sample[] =>
      member.lagOps === null ? [] : [[labels, member.lagOps]],
    ),
  );
  ofShard(
    'roundel_shard_view',
    'Number of the view: it grows when another member becomes the primary.',
    ({ view }) => view,
  );
  ofShard('roundel_shard_entries', 'Responses and key-value pairs stored.', ({ entries }) => entries);
  ofShard('roundel_shard_bytes', 'What they take.', ({ bytes }) => bytes);
}

const labelled = (names: readonly string[], values: readonly string[]): Labels =>
  named(Object.fromEntries(names.map((name, i) => [name, values[i] ?? ''])));

const named = (labels: Readonly<Record<string, string>>): Labels =>
  Object.fromEntries(
    Object.entries(labels).map(([name, value]) => [name, value === OTHER ? 'other' : value]),
  );
