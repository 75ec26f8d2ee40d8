// Prometheus's text format: names and labels whatever users call their things, and numbers that a histogram must keep.
import { describe, expect, it } from 'vitest';
import { parseConfig } from '../../../../core/config/validate/parse-config.ts';
import { evictionEvent } from '../../../../core/events/evictions.ts';
import { AlertTracker, newAlertState } from '../../../../core/monitoring/alerts/alert-tracker.ts';
import { openProblemsOf } from '../../../../core/monitoring/alerts/open-problems.ts';
import { addSample, emptyBuckets } from '../../../../core/monitoring/metrics/duration-buckets.ts';
import { Exposition } from '../../../../core/monitoring/metrics/exposition.ts';
import {
  type MetricsInputs,
  metricsText,
  type TelemetryCounts,
} from '../../../../core/monitoring/metrics/metrics.ts';
import type { ProblemRecord } from '../../../../core/monitoring/problems/problem.ts';
import { activeIncidents, NO_INCIDENTS, withEvent } from '../../../../core/monitoring/status/incidents.ts';

describe('the text format', () => {
  it('keeps what users named as text, and names every series once', () => {
    const text = new Exposition()
      .add('a_total', 'counter', 'Counts.', [
        [{ route: 'a"} 1\nb_total 7\\' }, 1],
        [{ route: 'x' }, 2],
        [{ route: 'x' }, 3],
        [{ route: '\ud800' }, 4],
      ])
      .add('nothing', 'gauge', 'None.', [])
      .text();
    expect(text).toBe(
      '# HELP a_total Counts.\n# TYPE a_total counter\n' +
        'a_total{route="a\\"} 1\\nb_total 7\\\\"} 1\na_total{route="x"} 5\na_total{route="\ufffd"} 4\n',
    );
  });

  it('has histograms whose buckets hold all that is below them', () => {
    const buckets = emptyBuckets();
    addSample(buckets, 4, [1, 20, 700, 60_000]);
    const lines = new Exposition()
      .addHistogram('t_seconds', 'Time.', [[{ route: 'r' }, buckets]])
      .text()
      .split('\n');
    expect(lines).toContain('t_seconds_bucket{route="r",le="0.005"} 1');
    expect(lines).toContain('t_seconds_bucket{route="r",le="1"} 3');
    expect(lines).toContain('t_seconds_bucket{route="r",le="+Inf"} 4');
    expect(lines).toContain('t_seconds_count{route="r"} 4');
    expect(lines).toContain('t_seconds_sum{route="r"} 60.721');
  });
});

describe('the metrics', () => {
  const many = (count: number) => Array.from({ length: count }, (_, i) => i.toString(36));
  const backends = (ids: string[]) => ids.map((id) => ({ id, url: 'http://a' }));
  const WEB = { pools: { web: { backends: backends(['a']) } }, routes: [{ id: 'other', pool: 'web' }] };

  function linesOf(document: object, counted: Partial<TelemetryCounts>, seen: Partial<MetricsInputs> = {}) {
    const parsed = parseConfig(document);
    if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
    const shardWork = { operations: 0, objectCalls: 0, rowsWritten: 0 };
    const lines = metricsText({
      version: '1',
      nowMs: 0,
      incidents: [],
      counted: { requests: [], measures: [], shardWork, inFlight: {}, ...counted },
      config: { ...parsed.config, version: 1 },
      probedHealthOf: () => null,
      shards: [],
      ...seen,
    }).split('\n');
    return (name: string) =>
      lines.flatMap((line) =>
        line.startsWith(`roundel_${name}`) ? line.slice(`roundel_${name}`.length) : [],
      );
  }

  const problemsIn = (lines: (name: string) => string[]) => lines('problem');

  it.each([
    ['a restart only while it lasts', 15_000, [1, 0, 0, 0]],
    ['an alerted problem until a minute after its end', 31_000, [1, 1, 1, 0]],
  ])('have %s, without any webhook', (_, healthyAt, counts) => {
    const tracker = new AlertTracker(newAlertState());
    const ended: ProblemRecord[] = [];
    const line = '{type="backend-unhealthy",subject="web/a",severity="error",pool="web"} 1';
    tracker.record({ at: 0, type: 'backend-unhealthy', subject: 'web/a', detail: { reason: 'refused' } });
    const seen = [10_000, 30_000, 80_000, 100_000].map((nowMs) => {
      if (nowMs > healthyAt)
        tracker.record({ at: healthyAt, type: 'backend-healthy', subject: 'web/a', detail: {} });
      ended.push(...tracker.announce(nowMs));
      return problemsIn(linesOf(WEB, { problems: openProblemsOf(tracker.state, ended, nowMs) }));
    });
    expect(seen).toEqual(counts.map((count) => Array(count).fill(line)));
  });

  it('have no burst of errors, which stays open for longer than the example rule waits', () => {
    const tracker = new AlertTracker(newAlertState());
    const countAfter = (lastingAt: number) => {
      const findings = [
        { type: 'high-error-ratio', subject: 'traffic', what: '', since: 0, lastAt: lastingAt, lastingAt },
      ];
      tracker.observe({ type: 'check', at: 40_000, findings, rulesOut: () => false });
      tracker.announce(40_000);
      return openProblemsOf(tracker.state, [], 40_000).length;
    };
    expect([countAfter(1_000), countAfter(20_000)]).toEqual([0, 1]);
  });

  it('have a pool that discovery has emptied, once, before and after a check has found it', () => {
    const emptied = { ...WEB, pools: { web: { discovery: { type: 'dns', name: 'a.test', port: 80 } } } };
    const found = { type: 'config-unusable', subject: 'web', severity: 'error', pool: 'web' } as const;
    for (const problems of [[], [found]])
      expect(problemsIn(linesOf(emptied, { problems }))).toEqual([
        '{type="config-unusable",subject="web",severity="error",pool="web"} 1',
      ]);
  });

  it('have the problems that only the edge knows, because Telemetry is down', () => {
    const event = { id: -1, at: 0, type: 'bucket-unreachable', subject: 'bucket', detail: {} };
    const incidents = activeIncidents(withEvent(NO_INCIDENTS, event, 0), 0);
    expect(problemsIn(linesOf(WEB, {}, { counted: null, incidents }))).toEqual([
      '{type="bucket-unreachable",subject="bucket",severity="error",pool=""} 1',
    ]);
  });

  it('have every backend and replica of the largest configuration', { tags: 'slow' }, () => {
    const pools = Object.fromEntries(many(7).map((name) => [name, { backends: backends(many(4_990)) }]));
    expect(Math.round(JSON.stringify({ pools }).length / 10_486)).toBe(99);
    const replicas = many(5).map((id) => ({ id, role: 'backup', lagOps: 1 }));
    const shards = many(512).map((_, id) => ({ id, view: 1, entries: 1, bytes: 1, members: replicas }));
    const of = linesOf({ pools }, {}, { shards });
    for (const gauge of ['up', 'active', 'ejected', 'in_flight'])
      expect(of(`backend_${gauge}`).length).toBe(34_930);
    expect([of('shard_primary').length, of('shard_bytes').length]).toEqual([2_560, 512]);
  });

  it("have a server's view of its cluster, and nothing of it on a single server", () => {
    const servers = [
      { address: 'a:1', isReachable: true },
      { address: 'b:1', isReachable: false },
    ];
    const cluster = { server: 'a:1', bucket: { url: 's3://b/p', isReachable: false }, servers };
    expect(linesOf(WEB, {}, { cluster })('cluster_')).toEqual([
      'bucket_up{server="a:1"} 0',
      'peer_up{server="a:1",peer="a:1"} 1',
      'peer_up{server="a:1",peer="b:1"} 0',
    ]);
    expect(linesOf(WEB, {})('cluster_')).toEqual([]);
  });

  it.each([
    ['healthy', '1'],
    ['unhealthy', '0'],
  ] as const)('take `up` from an initial state of %s', (initial, up) => {
    const pools = { web: { backends: backends(['a']), health: { path: '/', initial } } };
    expect(linesOf({ pools }, {}, {})('backend_up').map((line) => line.at(-1))).toEqual([up]);
  });

  it('take `up` from active health checks, and from passive ones only in a pool without', () => {
    const pools = {
      probed: { backends: backends(['a', 'b']), health: { path: '/' } },
      web: { backends: backends(['a', 'b']) },
    };
    const ejected = { failures: 1, failedAt: 0, ejectedUntil: 1 };
    const passiveHealth = ['probed/a', 'web/a'].map((name) => [name, ejected] as const);
    const of = linesOf(
      { pools },
      { passiveHealth },
      { probedHealthOf: (_, id) => (id === 'b' ? { state: 'unhealthy', since: 0, reason: '' } : null) },
    );
    const values = (name: string) =>
      of(name)
        .map((line) => line.at(-1))
        .join('');
    expect([values('backend_up'), values('backend_ejected')]).toEqual(['1001', '1010']);
  });

  it('leave out removed backends, and count what was merged', () => {
    const request = { route: 'other', pool: 'web', backend: 'a', status: '200', cache: 'none', count: 1 };
    const merged = {
      route: '(other)',
      pool: '(other)',
      backend: '(other)',
      status: '502',
      cache: 'none',
      count: 7,
    };
    const numbers = emptyBuckets();
    addSample(numbers, 3, [20]);
    const of = linesOf(WEB, {
      requests: [request, { ...request, backend: 'gone' }, { ...request, route: 'gone' }, merged],
      measures: [
        ...['a', 'gone'].map((id) => ({ name: 'originDuration', labels: ['web', id], numbers })),
        ...['other', '(other)'].map((id) => ({ name: 'requestDuration', labels: [id], numbers })),
      ],
    });
    expect(of('requests_total')).toEqual([
      '{route="other",pool="web",backend="a",status="200",cache="none"} 1',
      '{route="other",pool="other",backend="other",status="502",cache="none"} 7',
    ]);
    expect(of('origin_duration_seconds_count')).toEqual(['{pool="web",backend="a"} 3']);
    expect(of('request_duration_seconds_count')).toEqual(['{route="other"} 6']);
    expect(of('merged_total')).toEqual([
      '{metric="requests_total"} 7',
      '{metric="request_duration_seconds"} 3',
      '{metric="origin_attempts_total"} 0',
      '{metric="origin_duration_seconds"} 0',
      '{metric="truncated_responses_total"} 0',
      '{metric="not_cached_total"} 0',
    ]);
    expect([of('labels_merged'), linesOf(WEB, {})('labels_merged')]).toEqual([[' 1'], [' 0']]);
  });

  it('count evicted keys by shard and namespace', () => {
    const event = { ...evictionEvent(2, new Map([['sessions', 3]]), 0), id: 1 };
    const later = [event, event, { ...event, type: 'load-shed' }];
    const incidents = later.reduce((sum, one) => withEvent(sum, one, 0), NO_INCIDENTS);
    expect(linesOf(WEB, { incidents })('evicted_keys_total')).toEqual(['{shard="2",namespace="sessions"} 6']);
  });

  it('show a shard job', () => {
    const job = { copiedBytes: 30, totalBytes: 100, waitsFor: 'shard 1' };
    expect(linesOf(WEB, {}, { job })('shard_job_')).toEqual(['running 1', 'blocked 1', 'remaining_bytes 70']);
    expect(linesOf(WEB, {}, { job: null })('shard_job_')).toEqual([
      'running 0',
      'blocked 0',
      'remaining_bytes 0',
    ]);
  });
});
