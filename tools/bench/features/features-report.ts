// The report of the features lab: ratios, growth, goals, and the table with the worst row first.
import type { LabReport } from '../harness/lab.ts';
import { type NumberRow, never, row } from '../report/number-row.ts';
import { figuresText, tableOf } from '../report/numbers-table.ts';
import { FACTOR, type Feature } from './feature.ts';

/** Microseconds of CPU time per operation, on the small input and on the large one. */
export type Pair = readonly [small: number, large: number];

export interface Timing extends Pick<Feature, 'name' | 'input' | 'small' | 'goals'> {
  readonly own: Pair;
  readonly peers: readonly { readonly name: string; readonly micros: Pair }[];
  /** The other checkout's. */
  readonly beside?: Pair;
}

export interface FeaturesReport extends LabReport<'features'> {
  /** The worst first. */
  readonly timings: readonly Timing[];
  readonly failures: readonly string[];
  readonly skipped: readonly string[];
}

/** Linear work varies by this much between turns. */
const NOISE = 1.25;

const growthOf = ({ own: [small, large] }: Timing) => large / small;
const outgrowsInput = (timing: Timing) => growthOf(timing) > NOISE * FACTOR;

/** The first peer's CPU time over Roundel's, on the input where that is worse. */
const ratioOf = ({ own, peers: [peer] }: Timing) =>
  peer ? Math.min(peer.micros[0] / own[0], peer.micros[1] / own[1]) : null;

/** Rows without a peer follow, by their growth. */
export const worstFirst = (timings: readonly Timing[]): Timing[] =>
  timings.toSorted(
    (a, b) =>
      (ratioOf(a) ?? Number.MAX_VALUE) - (ratioOf(b) ?? Number.MAX_VALUE) || growthOf(b) - growthOf(a),
  );

const count = (value: number) => Math.round(value).toLocaleString('en-US');

function goalsOf(timing: Timing): NumberRow[] {
  const { name, input, small, goals = {}, own, peers, beside } = timing;
  const { ratioMin, overPeerMax, growthMax, overBesideMax } = goals;
  const [peer] = peers;
  const [few, many] = [small, FACTOR * small].map((size) => `${name}, ${count(size)} ${input}`);
  return [
    ratioMin &&
      peer &&
      row(`${few}: ${peer.name} over Roundel`, peer.micros[0] / own[0], 'ratio', '≥', ratioMin),
    overPeerMax && peer && row(`${many}: over ${peer.name}`, own[1] / peer.micros[1], '×', '≤', overPeerMax),
    growthMax && row(`${many}: over ${count(small)}`, growthOf(timing), '×', '≤', growthMax),
    overBesideMax &&
      beside &&
      row(`${few}: over the other checkout`, own[0] / beside[0], '×', '≤', overBesideMax),
  ].flatMap((figure) => figure || []);
}

export const featureNumbers = (timings: readonly Timing[], failures: readonly string[]): NumberRow[] => [
  never('features with a wrong result', failures.length),
  row('features that grow faster than their input', timings.filter(outgrowsInput).length, 'count', '≤', 0),
  ...timings.flatMap(goalsOf),
];

export function featuresTable(report: FeaturesReport): string {
  const pairText = (pair: Pair) => pair.map(count).join(' → ');
  const hasBeside = report.timings.some(({ beside }) => beside);
  const rows = report.timings.map((timing) => [
    timing.name,
    `${count(timing.small)} ${timing.input}`,
    pairText(timing.own),
    `${outgrowsInput(timing) ? 'FASTER THAN INPUT ' : ''}${growthOf(timing).toFixed(1)}`,
    ratioOf(timing)?.toPrecision(2) ?? '–',
    timing.peers.map(({ name, micros }) => `${name} ${pairText(micros)}`).join('; '),
    ...(timing.beside ? [pairText(timing.beside)] : []),
  ]);
  const head = ['feature', 'small input', 'Roundel', 'growth', 'ratio', 'peers'];
  return figuresText(
    `Features: µs of CPU time per operation, on a small input → on one ${FACTOR} times larger.`,
    report,
    "The ratio is the first peer's time over Roundel's, on the input where it is worse.",
    tableOf(hasBeside ? [...head, 'other checkout'] : head, rows),
    ...report.skipped.map((line) => `Skipped: ${line}`),
    ...report.failures.map((line) => `WRONG: ${line}`),
  );
}
