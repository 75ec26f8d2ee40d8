// Draws what a plot has besides its lines: a baseline, one reference line, clock times, and the moment at which the
// current problem began. All text is in the margins, so it never covers data.
import type uPlot from 'uplot';
import { clock } from '../words/times.ts';
import type { ColourName } from './colours.ts';
import type { Scale } from './series.ts';

export interface Marks {
  /** The label of the reference line: "5 %". */
  readonly reference: string;
  /** Values above the reference line are a problem. */
  readonly isLimit?: boolean;
  /** When the current problem began, epoch s. */
  readonly problemSince?: number | null;
}

export type ColourOf = (name: ColourName) => string;

/** In rem: the height from which there is space for clock times, and the margins. */
const TALL = 5;
const FOOT = 1.25;
const HEAD = 0.5;
const GUTTER = 3.25;
const TIME_STEPS_S = [60, 120, 300, 600, 1_200, 1_800];
/** In rem, between two clock times. */
const TIME_WIDTH = 4;

const remOf = () => Number.parseFloat(getComputedStyle(document.documentElement).fontSize);
const isTall = (plot: uPlot) => plot.height > TALL * remOf();

export const MARGINS: uPlot.Padding = [
  () => HEAD * remOf(),
  2,
  (plot) => (isTall(plot) ? FOOT * remOf() : 2),
  () => GUTTER * remOf(),
];

/** Called before the lines are drawn. */
export function drawMarks(
  plot: uPlot,
  { mark }: Scale,
  { reference, isLimit = false, problemSince = null }: Marks,
  colourOf: ColourOf,
): void {
  const { ctx, width, height } = plot;
  const rem = remOf();
  const [left, ground, level] = [GUTTER * rem, yOf(plot, 0), yOf(plot, mark)];
  const rule = (x1: number, y1: number, x2: number, y2: number, colour: ColourName, dash: number[] = []) => {
    ctx.beginPath();
    ctx.setLineDash(dash);
    ctx.strokeStyle = colourOf(colour);
    // In the middle of a pixel, or a thin line becomes two faint ones.
    ctx.moveTo(Math.round(x1) + 0.5, Math.round(y1) + 0.5);
    ctx.lineTo(Math.round(x2) + 0.5, Math.round(y2) + 0.5);
    ctx.stroke();
  };
  ctx.save();
  ctx.scale(devicePixelRatio, devicePixelRatio);
  ctx.lineWidth = 1;
  rule(left, level, width, level, isLimit ? '--soft' : '--line', isLimit ? [3, 3] : []);
  rule(left, ground, width, ground, '--line');
  const x = problemSince === null ? -1 : xOf(plot, problemSince);
  if (x > left && x < width) rule(x, 0, x, ground, '--bad', [1, 3]);

  ctx.font = `400 ${0.75 * rem}px ${getComputedStyle(document.body).fontFamily}`;
  ctx.fillStyle = colourOf('--soft');
  ctx.textAlign = 'right';
  ctx.fillText(reference, left - 0.375 * rem, level + 0.25 * rem, left - 0.375 * rem);
  if (isTall(plot)) {
    const [min, max] = [plot.scales.x?.min ?? 0, plot.scales.x?.max ?? 0];
    const step = TIME_STEPS_S.find((one) => xOf(plot, min + one) - left >= TIME_WIDTH * rem) ?? 3_600;
    ctx.textAlign = 'center';
    for (let at = Math.ceil(min / step) * step; at <= max; at += step) {
      if (xOf(plot, at) < width - 1.25 * rem)
        ctx.fillText(clock.minute(at * 1_000), xOf(plot, at), height - 2);
    }
  }
  ctx.restore();
}

const xOf = (plot: uPlot, second: number) => plot.valToPos(second, 'x', true) / devicePixelRatio;
const yOf = (plot: uPlot, value: number) => plot.valToPos(value, 'y', true) / devicePixelRatio;
