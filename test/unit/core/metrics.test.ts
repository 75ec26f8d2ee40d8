// Prometheus's text format: names and labels whatever users call their things, and numbers that a histogram must keep.
import { describe, expect, it } from 'vitest';
import { parseConfig } from '../../../core/config/validate/parse-config.ts';
import { addSample, emptyBuckets } from '../../../core/metrics/duration-buckets.ts';
import { Exposition } from '../../../core/metrics/exposition.ts';
import { type CountedSeen, metricsText } from '../../../core/metrics/metrics.ts';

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
  it('are at most 5,000 series, however much was counted', () => {
    const many = (count: number) => Array.from({ length: count }, (_, i) => `n${i}`);
    const times = (name: string, count: number, labels: number) =>
      many(count).map((id) => ({
        name,
        labels: new Array<string>(labels).fill(id),
        numbers: emptyBuckets(),
      }));
    const counts = (name: string, count: number, labels: number) =>
      many(count).map((id) => ({ name, labels: new Array<string>(labels).fill(id), numbers: [1] }));
    // As many as the counters keep, and one more for all others.
    const counted: CountedSeen = {
      requests: many(2_501).map((id) => ({
        route: id,
        pool: '',
        backend: '',
        status: '200',
        cache: 'none',
        count: 1,
      })),
      measures: [
        ...times('requestDuration', 41, 1),
        ...times('originDuration', 51, 2),
        ...times('purgeDuration', 6, 1),
        ...counts('attempts', 401, 4),
        ...counts('refusals', 15, 1),
        ...counts('purges', 6, 1),
      ],
      shardWork: { operations: 1, objectCalls: 1, rowsWritten: 1 },
      inFlight: {},
    };
    const parsed = parseConfig({
      pools: { web: { backends: many(500).map((id) => ({ id, url: 'http://10.0.0.1' })) } },
      routes: [],
    });
    const members = many(3).map((id) => ({ id, role: 'backup', lagOps: 1 }));
    const text = metricsText({
      isDiskFull: false,
      version: '1',
      counted,
      config: { version: 1, pools: parsed.ok ? parsed.config.pools : {} },
      isDown: () => false,
      isEjected: () => false,
      shards: many(1_000).map((_, id) => ({ id, view: 1, entries: 1, bytes: 1, members })),
    });
    expect(text).toContain('backend="n99"');
    expect(text.split('\n').filter((line) => line !== '' && !line.startsWith('#')).length).toBeLessThan(
      5_000,
    );
  });
});
