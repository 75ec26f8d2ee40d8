// A time series chart of up to four lines, with their legend and current value as text. uPlot draws it, and the cursor
// is synchronized across all charts.
import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import { useStore } from '../api/hooks.ts';
import { theme } from '../browser/theme.ts';
import { clock } from '../words/times.ts';
import { colourOf } from './colours.ts';
import { type ColourOf, drawMarks, MARGINS, type Marks } from './draw-marks.ts';
import { isolatedPoints, type Line, type Scale } from './series.ts';

export interface NamedLine {
  readonly name: string;
  readonly points: Line;
}

export interface PlotProps {
  readonly name: string;
  /** It follows the name while no cursor is over the chart. */
  readonly note?: string;
  /** A link from the name to the view that has the details. */
  readonly to?: string;
  /** Epoch s, ascending. */
  readonly seconds: readonly number[];
  /** The order decides the colours. */
  readonly lines: readonly NamedLine[];
  /** For the legend, which then shows each line's value. */
  readonly formatEach?: (value: number | null) => string;
  readonly scale: Scale;
  readonly marks: Marks;
  /** The value shown above the line while no cursor is over it. */
  readonly now: number | null;
  readonly format: (value: number | null) => ComponentChildren;
  /** The line is itself a problem. */
  readonly isBad?: boolean;
  readonly class?: string;
}

const CURSORS = 'roundel';

export function Plot(props: PlotProps) {
  const { name, to, seconds, lines, scale, now, format, formatEach, isBad = false } = props;
  const container = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | null>(null);
  /** The draw hooks read the latest props through this ref. */
  const current = useRef(props);
  current.current = props;
  const [at, setAt] = useState<number | null>(null);
  const currentTheme = useStore(theme);

  useEffect(() => {
    const box = container.current;
    if (box === null) return;
    const chart = new uPlot(optionsOf(box, current, setAt), [[], ...lines.map(() => [])], box);
    plot.current = chart;
    const observer = new ResizeObserver(() => {
      chart.setSize({ width: box.clientWidth, height: box.clientHeight });
    });
    observer.observe(box);
    return () => {
      observer.disconnect();
      chart.destroy();
      plot.current = null;
    };
  }, [lines.length]);

  useEffect(() => {
    const chart = plot.current;
    if (chart === null) return;
    chart.batch(() => {
      chart.setData([seconds, ...lines.map(({ points }) => points)] as uPlot.AlignedData, false);
      chart.setScale('x', { min: seconds[0] ?? 0, max: seconds.at(-1) ?? 1 });
      chart.setScale('y', { min: 0, max: scale.top });
    });
  }, [seconds, lines, scale.top, currentTheme]);

  const moment = at === null ? undefined : seconds[at];
  const shown = at === null ? now : (lines[0]?.points[at] ?? null);
  const title = props.note && moment === undefined ? `${name} (${props.note})` : name;
  return (
    <section class={`plot ${isBad ? 'is-bad' : ''} ${props.class ?? ''}`}>
      <h2>
        {to === undefined ? title : <a href={to}>{title}</a>}
        {moment !== undefined && ` at ${clock.time(moment * 1_000)}`}
      </h2>
      <p class="value">{format(shown)}</p>
      {lines.length > 1 && (
        <ul class="legend">
          {lines.map((line, index) => (
            <li key={line.name}>
              <i style={{ background: `var(--series-${index + 1})` }} />
              {line.name}
              {formatEach && <b>{formatEach(line.points.at(at ?? -1) ?? null)}</b>}
            </li>
          ))}
        </ul>
      )}
      <div class="canvas" ref={container} role="img" aria-label={`${name} over time`} />
    </section>
  );
}

function optionsOf(
  box: HTMLElement,
  current: { readonly current: PlotProps },
  setAt: (index: number | null) => void,
): uPlot.Options {
  const colour: ColourOf = (name) => colourOf(box, name, theme.value);
  const colourOfLine = (index: number) => () =>
    colour(current.current.isBad ? '--bad' : `--series-${index + 1}`);
  return {
    width: box.clientWidth,
    height: box.clientHeight,
    padding: MARGINS,
    legend: { show: false },
    cursor: { sync: { key: CURSORS }, y: false, drag: { x: false, y: false }, points: { size: 6 } },
    scales: { x: { time: false, auto: false }, y: { auto: false } },
    axes: [{ show: false }, { show: false }],
    series: [
      {},
      ...current.current.lines.map((_, index) => ({
        stroke: colourOfLine(index),
        width: 1.5,
        // A point between two gaps has no line.
        points: {
          show: false,
          size: 3,
          width: 0,
          fill: colourOfLine(index),
          filter: () => isolatedPoints(current.current.lines[index]?.points ?? []),
        },
      })),
    ],
    hooks: {
      drawClear: [(plot) => drawMarks(plot, current.current.scale, current.current.marks, colour)],
      setCursor: [(plot) => setAt(plot.cursor.idx ?? null)],
    },
  };
}
