// The traffic plots: error ratio, latency, throughput and hit ratio, always in this order.
import type { ComponentChildren } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { stats, status } from '../../api/feeds.ts';
import { useFeed, useNow } from '../../api/hooks.ts';
import { PAGE_KEEPS_S } from '../../api/join-stats.ts';
import { linkTo } from '../../browser/route.ts';
import { Plot } from '../../plots/plot.tsx';
import { PLOTTED_S, scaleOf, seriesOf } from '../../plots/series.ts';
import {
  compact,
  duration,
  formatDecimal,
  formatInteger,
  NARROW_SPACE,
  percent,
} from '../../words/numbers.ts';

/** Above this error ratio, the status reports a problem. */
const ERROR_LIMIT = 0.05;

export function TrafficPlots() {
  const { value } = useFeed(stats);
  const { problems = [], fiveMinutes, sinceFailures } = useFeed(status).value ?? {};
  const nowMs = useNow();
  const [spanS, setSpan] = useState(PLOTTED_S);
  const series = useMemo(() => seriesOf(value, value?.at ?? nowMs, spanS), [value, spanS]);
  const { seconds, errorRatio, requests, hitRatio, p50Ms, p99Ms } = series;
  const cause =
    sinceFailures ?? problems.find(({ since, severity }) => since !== null && severity === 'error');
  const problemSince = cause?.since == null ? null : cause.since / 1_000;
  const slow = scaleOf([p99Ms], 10);
  const busy = scaleOf([requests], 10);
  const errors = Math.max(0, ...errorRatio.map((ratio) => ratio ?? 0));
  const isFailing = problems.some(({ subject, severity }) => subject === 'traffic' && severity === 'error');
  return (
    <>
      <div class="plots">
        <Plot
          name="Error ratio"
          to={linkTo('traffic')}
          seconds={seconds}
          lines={[{ name: 'errors', points: errorRatio }]}
          scale={{ mark: ERROR_LIMIT, top: topOf(errors) }}
          marks={{
            reference: `5${NARROW_SPACE}%`,
            isLimit: true,
            problemSince,
          }}
          now={(sinceFailures ?? fiveMinutes)?.errorRatio ?? null}
          format={percent}
          isBad={isFailing}
        />
        <Plot
          name="Latency, p99"
          // A few long polls decide the p99, so the median stands beside it.
          note={fiveMinutes?.p50Ms == null ? '' : `median ${duration(fiveMinutes.p50Ms)}`}
          to={linkTo('traffic')}
          seconds={seconds}
          lines={[
            { name: 'p99', points: p99Ms },
            { name: 'p50', points: p50Ms },
          ]}
          scale={slow}
          marks={{ reference: duration(slow.mark), problemSince }}
          now={fiveMinutes?.p99Ms ?? null}
          format={(value) =>
            withUnit(value === null ? null : value < 10 ? formatDecimal(value) : formatInteger(value), 'ms')
          }
        />
        <Plot
          name="Throughput"
          seconds={seconds}
          lines={[{ name: 'requests/s', points: requests }]}
          scale={busy}
          marks={{ reference: compact(busy.mark), problemSince }}
          now={fiveMinutes?.requestsPerSecond ?? null}
          format={(value) => withUnit(value === null ? null : formatDecimal(value), 'req/s')}
        />
        <Plot
          name="Cache hit ratio"
          seconds={seconds}
          lines={[{ name: 'hits', points: hitRatio }]}
          scale={{ mark: 1, top: 1.05 }}
          marks={{ reference: `100${NARROW_SPACE}%`, problemSince }}
          now={fiveMinutes?.hitRatio ?? null}
          format={percent}
        />
      </div>
      <p class="range soft small">
        <select
          aria-label="Time range"
          value={spanS}
          onChange={(event) => setSpan(Number(event.currentTarget.value))}
        >
          <option value={PLOTTED_S}>Plot the last 5 minutes</option>
          <option value={PAGE_KEEPS_S}>Plot the last hour, while this page is open</option>
        </select>
        <span>
          {sinceFailures
            ? 'Errors count from the start of the problem, and the other figures cover five minutes.'
            : "These figures and the backends' cover the last five minutes."}{' '}
          Errors are 5xx and truncated responses.
          {problemSince !== null &&
            problemSince > (seconds[0] ?? 0) &&
            ' The dotted line marks the start of the problem.'}
        </span>
      </p>
    </>
  );
}

/** The top of the scale is chosen so that the limit stays visible. */
const topOf = (highest: number) => [0.08, 0.25, 0.55].find((top) => highest < 0.95 * top) ?? 1.05;

function withUnit(text: string | null, unit: string): ComponentChildren {
  if (text === null) return <span class="soft">–</span>;
  return (
    <>
      {text}
      <small>
        {NARROW_SPACE}
        {unit}
      </small>
    </>
  );
}
