// One plot: a line or two over five minutes, with its current value as text. uPlot draws; the cursor moves over all plots.
import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import { useStore } from '../api/hooks.ts';
import { theme } from '../browser/theme.ts';
import { WallClock } from '../words/times.ts';
import { colourOf } from './colours.ts';
import { type ColourOf, drawGrid, footOf, type Marks, writeLabels } from './draw-marks.ts';
import type { Line, Scale } from './series.ts';

export interface PlotProps {
  readonly name: string;
  /** Epoch s, ascending. */
  readonly seconds: readonly number[];
  /** The first one in ink, further ones soft. */
  readonly lines: readonly Line[];
  readonly scale: Scale;
  readonly marks: Marks;
  /** What stands above the line while no cursor is over it. */
  readonly now: number | null;
  readonly format: (value: number | null) => ComponentChildren;
  /** The line is itself a problem. */
  readonly isBad?: boolean;
  readonly class?: string;
}

const CURSORS = 'roundel';
const clock = new WallClock();

export function Plot(props: PlotProps) {
  const { name, seconds, lines, scale, now, format, isBad = false } = props;
  const place = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | null>(null);
  /** The drawing reads what is current when it draws. */
  const current = useRef(props);
  current.current = props;
  const [at, setAt] = useState<number | null>(null);
  const look = useStore(theme);

  useEffect(() => {
    const box = place.current;
    if (box === null) return;
    const made = new uPlot(optionsOf(box, current, setAt), [[], ...lines.map(() => [])], box);
    plot.current = made;
    const observer = new ResizeObserver(() => {
      made.setSize({ width: box.clientWidth, height: box.clientHeight });
    });
    observer.observe(box);
    return () => {
      observer.disconnect();
      made.destroy();
      plot.current = null;
    };
  }, [lines.length]);

  useEffect(() => {
    const made = plot.current;
    if (made === null) return;
    made.batch(() => {
      made.setData([seconds, ...lines] as uPlot.AlignedData, false);
      made.setScale('x', { min: seconds[0] ?? 0, max: seconds.at(-1) ?? 1 });
      made.setScale('y', { min: 0, max: scale.top });
    });
  }, [seconds, lines, scale.top, look]);

  const moment = at === null ? undefined : seconds[at];
  const shown = at === null ? now : (lines[0]?.[at] ?? null);
  return (
    <section class={`plot ${isBad ? 'is-bad' : ''} ${props.class ?? ''}`}>
      <h2>
        {name}
        {moment !== undefined && ` at ${clock.time(moment * 1_000)}`}
      </h2>
      <p class="value">{format(shown)}</p>
      <div class="canvas" ref={place} role="img" aria-label={`${name}, the last five minutes`} />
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
    colour(current.current.isBad ? '--bad' : index === 0 ? '--ink' : '--soft');
  return {
    width: box.clientWidth,
    height: box.clientHeight,
    padding: [4, 0, (plot) => footOf(plot.height), 0],
    legend: { show: false },
    cursor: { sync: { key: CURSORS }, y: false, drag: { x: false, y: false }, points: { size: 6 } },
    scales: { x: { time: false, auto: false }, y: { auto: false } },
    axes: [{ show: false }, { show: false }],
    series: [
      {},
      ...current.current.lines.map((_, index) => ({
        stroke: colourOfLine(index),
        width: 1.5,
        spanGaps: true,
        points: { show: false },
      })),
    ],
    hooks: {
      drawClear: [(plot) => drawGrid(plot, current.current.scale, current.current.marks, colour)],
      draw: [(plot) => writeLabels(plot, current.current.scale, current.current.marks, colour)],
      setCursor: [(plot) => setAt(plot.cursor.idx ?? null)],
    },
  };
}
