// The report of `bench choose` as text of at most 100 columns: what was simulated, the table, and the recommendation.
import { counted } from '../../../core/text/plain-text.ts';
import { COLUMNS, wrapped } from '../report/terminal-text.ts';
import { median, sum } from '../support/statistics.ts';
import type { Source } from './build-model.ts';
import type { Cell } from './cell.ts';
import type { LiveCell, LiveResult } from './live-run.ts';
import { SCENARIOS, type Scenario } from './model.ts';
import type { Row } from './recommend.ts';
import type { ChooseReport } from './run-choose.ts';
import { isKeyedByUrl, KEYS, ZIPF } from './trace.ts';
import { listText, numberText, percentText, rangeText, WHEN } from './words.ts';

const NAME = 27;
/** The three columns of a scenario. */
const WIDTHS = [8, 7, 7] as const;
const GROUP = 22;
const MOVED = 7;
/** From this fraction of failed requests on, the latency of the others would mislead. */
const FAILING = 0.01;
const FAILURES_SHOWN = 0.0005;

const SOURCES: Record<Source, string> = {
  given: 'given',
  log: 'from the log',
  measured: 'measured',
  assumed: 'assumed',
};

const shareText = (ratio: number): string => `${(100 * ratio).toFixed(ratio < 0.01 && ratio > 0 ? 2 : 1)}%`;

function msText(ms: number | null): string {
  if (ms === null) return '–';
  return ms >= 99_999.5 ? `${Math.round(ms / 1_000)}s` : ms.toFixed(ms < 9.95 ? 1 : 0);
}

const columns = (...texts: string[]): string =>
  texts.map((text, i) => text.padStart(WIDTHS[i] ?? 0)).join('');
const line = (name: string, groups: readonly string[], last = ''): string =>
  (
    name.padEnd(NAME) +
    groups.map((group) => group.padStart(GROUP)).join('') +
    last.padStart(MOVED)
  ).trimEnd();
const nameOf = ({ name, isCurrent }: Row): string => `${isCurrent ? '*' : ' '} ${name}`;

function inputLines(report: ChooseReport): string[] {
  const { backends, sources, rate, capacity, key } = report;
  const range = (figure: keyof Omit<(typeof backends)[0], 'id'>) =>
    rangeText(backends.map((one) => one[figure]));
  const tiers = new Set(backends.map(({ priority }) => priority)).size;
  const popularity = isKeyedByUrl(key) ? `some far more popular (Zipf ${ZIPF})` : 'equally popular';
  const keys = sources.keys === 'log' ? '' : `: ${numberText(KEYS)} keys, ${popularity}`;
  const inputs: readonly (readonly [string, string, Source, string])[] = [
    [
      'rate',
      `${numberText(rate)} requests/s, ${percentText(rate / capacity.steady)} of the capacity`,
      sources.rate,
      '--rate',
    ],
    ['service time', `mean ${range('serviceMs')} ms`, sources.service, '--service-ms'],
    ['', `p99 ${range('serviceP99Ms')} ms`, sources.serviceP99, '--service-p99-ms'],
    ['concurrency', `${range('concurrency')} per backend`, sources.concurrency, '--concurrency'],
    ['isolates', String(report.isolates), sources.isolates, '--isolates'],
    ['hash key', `${key.join(', ')}${keys}`, sources.keys, '--access-log'],
  ];
  const inTiers = tiers > 1 ? ` in ${tiers} priority tiers` : '';
  return [
    ...wrapped(
      `Pool ${report.pool}: ${counted(backends.length, 'backend')} of weight ${range('weight')}${inTiers}`,
    ),
    ...inputs.flatMap(([name, value, source, flag]) =>
      wrapped(
        `${value} (${SOURCES[source]}${source === 'assumed' ? `; ${flag} sets it` : ''})`,
        `  ${name.padEnd(14)}`,
      ),
    ),
  ];
}

function cellText({ busiestShare, isOverloaded, isLowerBound, failureRatio, p50Ms, p99Ms }: Cell): string {
  const share = columns(busiestShare === 0 ? '–' : shareText(busiestShare));
  const instead = isOverloaded
    ? 'overloaded'
    : failureRatio >= FAILING
      ? `${shareText(failureRatio)} fail`
      : null;
  if (instead !== null) return share + instead.padStart(GROUP - share.length);
  return columns(share, msText(p50Ms), `${isLowerBound ? '≥' : ''}${msText(p99Ms)}`);
}

const titles = (slowdown: number): string[] => [
  'steady state',
  `one ${numberText(slowdown)}× slower`,
  'one dead',
];

function fairShareOf({ backends }: ChooseReport): number {
  const first = Math.min(...backends.map(({ priority }) => priority));
  const weights = backends.filter(({ priority }) => priority === first).map(({ weight }) => weight);
  return Math.max(...weights) / sum(weights);
}

function tableLines(report: ChooseReport): string[] {
  const { rows, troubled, replications, requests } = report;
  const cells = rows.flatMap((row) => SCENARIOS.map((scenario) => row[scenario]));
  const errors = cells.flatMap(({ p99Ms, p99IntervalMs }) =>
    p99Ms && p99IntervalMs ? p99IntervalMs[1] / p99Ms - 1 : [],
  );
  const isHottest = cells.some((cell) => cell.troubled !== null && cell.troubled !== troubled);
  const rare = cells
    .filter(({ p99Ms }) => p99Ms !== null)
    .map(({ failureRatio }) => failureRatio)
    .filter((ratio) => ratio >= FAILURES_SHOWN && ratio < FAILING);
  const legend = [
    rows.some(({ isCurrent }) => isCurrent) && '* is configured.',
    `Share: the busiest backend's part of the requests; by weight it would be ${percentText(fairShareOf(report))}. p50 and p99: milliseconds.`,
    `Keys moved: when a backend leaves; – if keys have no fixed backend. The backend that is slow, dead or leaves is ${troubled}${isHottest ? '; with hashing, the slow and the dead one is that with the most requests' : ''}.`,
    cells.some(({ isOverloaded }) => isOverloaded) &&
      'Overloaded: a backend gets more than it can serve, so its queue keeps growing.',
    cells.some((cell) => cellText(cell).includes('≥')) &&
      '≥: a backend is near its capacity, and a longer run may show more.',
    rare.length > 0 &&
      `Where latencies are shown, up to ${percentText(Math.max(...rare))} of the requests fail.`,
    `Each cell is ${replications} simulations of ${numberText(requests)} requests.`,
    errors.length > 0 &&
      `The typical p99 is known to ± ${percentText(median(errors))}, the least certain to ± ${percentText(Math.max(...errors))} (95 % confidence).`,
  ];
  return [
    line('', titles(report.slowdown), 'keys'),
    line(
      '  strategy',
      SCENARIOS.map(() => columns('share', 'p50', 'p99')),
      'moved',
    ),
    ...rows.map((row) =>
      line(
        nameOf(row),
        SCENARIOS.map((scenario) => cellText(row[scenario])),
        row.keysMovedRatio === null ? '–' : shareText(row.keysMovedRatio),
      ),
    ),
    '',
    ...wrapped(legend.filter((sentence) => sentence !== false).join(' ')),
  ];
}

/** By how much the simulated p99 is above the live one, as a fraction of that. */
export const deviationOf = ({ simulated, live }: LiveCell): number | null =>
  simulated.p99Ms === null || live.p99Ms === null ? null : simulated.p99Ms / live.p99Ms - 1;

function liveLines(
  { rows, slowdown }: ChooseReport,
  { cells, requests, slowMotion, overheadMs }: LiveResult,
): string[] {
  const text = (name: string, scenario: Scenario): string => {
    const cell = cells.find((one) => one.name === name && one.scenario === scenario);
    if (!cell) return columns('–', '–', '–');
    const deviation = deviationOf(cell);
    const percent = deviation === null ? null : Math.round(100 * deviation);
    const off = percent === null ? '–' : `${percent > 0 ? '+' : ''}${percent}%`;
    return columns(msText(cell.simulated.p99Ms), msText(cell.live.p99Ms), off);
  };
  const failing = cells.filter(
    ({ live, simulated }) => Math.abs(live.failureRatio - simulated.failureRatio) >= FAILING,
  );
  const chance = Math.max(...cells.map((cell) => cell.chance));
  const typicalMs = median(cells.flatMap(({ live }) => live.p99Ms ?? []));
  const legend = [
    `Live: a local workerd with mock origins, ${counted(requests, 'request')} in each cell that is not overloaded. Sim: the simulation of those same requests, which are too few to rank the strategies.`,
    chance >= 0.05 &&
      `A strategy's own random choices can move its live p99 by up to ${percentText(chance)}; --live-seconds lowers that.`,
    slowMotion > 1 &&
      `To keep up with the rate, time ran ${numberText(slowMotion)} times slower; latencies are scaled back.`,
    overheadMs > typicalMs / 20 &&
      `The edge on this machine added up to ${numberText(overheadMs)} ms of its own, which the simulation leaves out. If the machine was busy, run it again.`,
    ...failing.map(
      ({ name, scenario, live, simulated }) =>
        `Under ${name} ${WHEN[scenario]}, ${percentText(live.failureRatio)} failed live and ${percentText(simulated.failureRatio)} in the simulation.`,
    ),
  ];
  return [
    line('', titles(slowdown)),
    line(
      '  p99 in ms',
      SCENARIOS.map(() => columns('sim', 'live', 'off')),
    ),
    ...rows.map((row) =>
      line(
        nameOf(row),
        SCENARIOS.map((scenario) => text(row.name, scenario)),
      ),
    ),
    '',
    ...wrapped(legend.filter((sentence) => sentence !== false).join(' ')),
  ];
}

function headline({ recommendation: { verdict, name }, rate, capacity }: ChooseReport): string {
  return {
    change: `Recommendation: change to ${name}.`,
    keep: `Recommendation: keep ${name}.`,
    'within-noise': `Recommendation: keep ${name}. The differences are within noise.`,
    'no-choice': `Recommendation: keep ${name}. There is nothing to choose.`,
    overloaded: `No recommendation: ${rate >= capacity.steady ? 'the pool' : 'a backend'} is overloaded.`,
  }[verdict];
}

function recommendationLines(report: ChooseReport): string[] {
  const { recommendation, sources, pool, config } = report;
  const { verdict, strategy, reasons } = recommendation;
  const names = {
    rate: 'rate',
    service: 'service time',
    concurrency: 'concurrency',
    isolates: 'number of isolates',
  };
  const assumed = Object.entries(names).flatMap(([input, name]) =>
    sources[input as keyof typeof names] === 'assumed' ? name : [],
  );
  const caveat = `This rests on the assumed ${listText(assumed)}. Give your own figures with the flags above.`;
  const json = JSON.stringify(strategy, null, 2);
  const oneLine = json.replace(/\n */g, ' ').replaceAll('[ ', '[').replaceAll(' ]', ']');
  return [
    headline(report),
    ...[...reasons, ...(assumed.length > 0 && verdict !== 'no-choice' ? [caveat] : [])].flatMap((reason) =>
      wrapped(reason, '  - '),
    ),
    ...(verdict === 'change'
      ? [
          '',
          ...wrapped(`In ${config}, set pools.${pool}.strategy to:`),
          '',
          oneLine.length <= COLUMNS ? oneLine : json,
        ]
      : []),
  ];
}

export function chooseText(report: ChooseReport): string {
  const parts = [
    inputLines(report),
    tableLines(report),
    report.live ? liveLines(report, report.live) : [],
    report.notes.flatMap((note) => wrapped(note, 'Note: ')),
    recommendationLines(report),
  ];
  return parts
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.join('\n'))
    .join('\n\n');
}
