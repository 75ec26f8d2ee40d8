// The report of `bench choose` as text of at most 100 columns: what was simulated, the table, and the recommendation.

import { counted } from '../../../core/support/text/plain-text.ts';
import type { Answer } from '../report/answer.ts';
import { COLUMNS, wrapped } from '../report/terminal-text.ts';
import { median, sum } from '../support/statistics.ts';
import type { Source } from './build-model.ts';
import { type Cell, FAILING } from './cell.ts';
import type { LiveCell, LiveResult } from './live-run.ts';
import { SCENARIOS, type Scenario } from './model.ts';
import type { Row } from './recommend.ts';
import type { ChooseReport } from './run-choose.ts';
import { isKeyedByUrl, KEYS, ZIPF } from './trace.ts';
import { listText, numberText, percentText, rangeText, WHEN } from './words.ts';

const NAME = 27;
/** The three columns of a scenario. */
const WIDTHS = [9, 6, 7] as const;
const GROUP = 22;
const MOVED = 7;
const FAILURES_SHOWN = 0.0005;

const shareText = (ratio: number): string => `${(100 * ratio).toFixed(ratio < 0.01 && ratio > 0 ? 2 : 1)}%`;

function msText(ms: number | null): string {
  if (ms === null) return '–';
  return ms >= 99_999.5 ? `${Math.round(ms / 1_000)}s` : ms.toFixed(ms < 9.95 ? 1 : 0);
}

const columns = (...texts: string[]): string =>
  texts.map((text, i) => text.padStart(WIDTHS[i] ?? 0)).join('');
const line = (name: string, group: (scenario: Scenario) => string, last = ''): string =>
  [name.padEnd(NAME), ...SCENARIOS.map((one) => group(one).padStart(GROUP)), last.padStart(MOVED)]
    .join('')
    .trimEnd();
const nameOf = ({ name, isCurrent }: Row): string => `${isCurrent ? '*' : ' '} ${name}`;

/** A term and its explanation in each line. A term without one is left out. */
const termLines = (terms: Answer['terms']): string[] =>
  Object.entries(terms).flatMap(([term, text]) => (text ? wrapped(text, `  ${term.padEnd(14)}`) : []));

const sourceText = (source: Source, flag: string): string =>
  `(${source === 'log' ? 'from the log' : source}${source === 'assumed' ? `; ${flag} sets it` : ''})`;

export function poolText({ pool, backends }: ChooseReport): string {
  const tiers = new Set(backends.map(({ priority }) => priority)).size;
  const inTiers = tiers > 1 ? ` in ${tiers} priority tiers` : '';
  return `${pool}: ${counted(backends.length, 'backend')} of weight ${rangeText(backends.map(({ weight }) => weight))}${inTiers}`;
}

export function inputTerms(report: ChooseReport): Answer['terms'] {
  const { backends, sources, rate, capacity, key } = report;
  const range = (figure: keyof Omit<(typeof backends)[0], 'id'>) =>
    rangeText(backends.map((one) => one[figure]));
  const popularity = isKeyedByUrl(key) ? `some far more popular (Zipf ${ZIPF})` : 'equally popular';
  const keys = sources.keys === 'log' ? '' : `: ${numberText(KEYS)} keys, ${popularity}`;
  return {
    rate: `${numberText(rate)} requests/s, ${percentText(rate / capacity.steady)} of the capacity ${sourceText(sources.rate, '--rate')}`,
    'service time': `mean ${range('serviceMs')} ms ${sourceText(sources.service, '--service-ms')}`,
    '': `p99 ${range('serviceP99Ms')} ms ${sourceText(sources.serviceP99, '--service-p99-ms')}`,
    concurrency: `${range('concurrency')} per backend ${sourceText(sources.concurrency, '--concurrency')}`,
    isolates: `${report.isolates}: copies of Roundel that balance independently ${sourceText(sources.isolates, '--isolates')}`,
    'hash key': `${key.join(', ')}${keys} ${sourceText(sources.keys, '--access-log')}`,
  };
}

/** What stands in the place of a latency that would mislead. */
export function whyUnserved({ isOverloaded, failureRatio }: Cell): string | null {
  if (isOverloaded) return 'overloaded';
  return failureRatio >= FAILING ? `${shareText(failureRatio)} fail` : null;
}

function cellText(cell: Cell): string {
  const { busiestShare, isLowerBound, p50Ms, p99Ms } = cell;
  const share = columns(busiestShare === 0 ? '–' : shareText(busiestShare));
  const instead = whyUnserved(cell);
  if (instead !== null) return share + instead.padStart(GROUP - share.length);
  return columns(share, msText(p50Ms), `${isLowerBound ? '≥' : ''}${msText(p99Ms)}`);
}

export const scenarioTitles = (slowdown: number): Record<Scenario, string> => ({
  steady: 'all healthy',
  slow: `one ${numberText(slowdown)}× slower`,
  dead: 'one down',
});

const titles = (slowdown: number, last = ''): string =>
  line('  backends:', (scenario) => scenarioTitles(slowdown)[scenario], last);

function fairShareOf({ backends }: ChooseReport): number {
  const first = Math.min(...backends.map(({ priority }) => priority));
  const weights = backends.filter(({ priority }) => priority === first).map(({ weight }) => weight);
  return Math.max(...weights) / sum(weights);
}

export function legendTerms(report: ChooseReport): Answer['terms'] {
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
  return {
    'slower, down': `the simulation slows or stops backend "${troubled}"${isHottest ? ' (with hashing, the busiest one)' : ''}`,
    busiest: `the busiest backend's share of the requests; its fair share is ${percentText(fairShareOf(report))}`,
    'p50, p99': 'median and 99th percentile latency in ms; lower is better',
    '≥': cells.some((cell) => cellText(cell).includes('≥')) && 'at least: a backend is near its capacity',
    overloaded: cells.some((cell) => cell.isOverloaded) && 'a backend gets more requests than it can serve',
    'keys moved': 'hash keys that change backend when one backend is removed',
    failures:
      rare.length > 0 && `up to ${percentText(Math.max(...rare))} of the requests where a latency is shown`,
    precision:
      errors.length > 0 &&
      `a typical p99 is within ± ${percentText(median(errors))}, the least precise within ± ${percentText(Math.max(...errors))} (95 % confidence, ${replications} runs of ${numberText(requests)} requests)`,
  };
}

function tableLines(report: ChooseReport): string[] {
  const { rows } = report;
  const moved = ({ keysMovedRatio }: Row) => (keysMovedRatio === null ? '–' : shareText(keysMovedRatio));
  return [
    titles(report.slowdown, 'keys'),
    line('  strategy', () => columns('busiest', 'p50', 'p99'), 'moved'),
    ...rows.map((row) => line(nameOf(row), (scenario) => cellText(row[scenario]), moved(row))),
    '',
    ...termLines({
      '*': rows.some(({ isCurrent }) => isCurrent) && 'the configured strategy',
      ...legendTerms(report),
    }),
  ];
}

/** By how much the simulated p99 is above the live one, as a fraction of that. */
const deviationOf = ({ simulated, live }: LiveCell): number | null =>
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
  const failures = failing.map(
    ({ name, scenario, live, simulated }) =>
      `${name} ${WHEN[scenario]}: ${percentText(live.failureRatio)} live, ${percentText(simulated.failureRatio)} simulated`,
  );
  const legend = {
    live: `measured on a local workerd with mock origins; ${counted(requests, 'request')}, too few for a ranking`,
    'sim, off': 'the simulation of the same requests, and its deviation from live',
    precision: chance >= 0.05 && `live p99 ± ${percentText(chance)} at worst; --live-seconds improves it`,
    'slow motion': slowMotion > 1 && `time ran ${numberText(slowMotion)}× slower; latencies are scaled back`,
    overhead:
      overheadMs > typicalMs / 20 &&
      `this machine added up to ${numberText(overheadMs)} ms to live; if it was busy, run again`,
    failures: failures.join('; '),
  };
  return [
    titles(slowdown),
    line('  p99 in ms', () => columns('sim', 'live', 'off')),
    ...rows.map((row) => line(nameOf(row), (scenario) => text(row.name, scenario))),
    '',
    ...termLines(legend),
  ];
}

export function headline({ recommendation, rate, capacity }: ChooseReport): string {
  const { verdict, name, isAlikeWhenHealthy } = recommendation;
  return {
    change: `Recommendation: change to ${name}.${isAlikeWhenHealthy ? ' At this load, the strategies do not differ until a backend is slow or down.' : ''}`,
    keep: `Recommendation: keep ${name}.`,
    'within-noise': `Recommendation: keep ${name}. The differences are within noise.`,
    'no-choice': `Recommendation: keep ${name}. There is nothing to choose.`,
    overloaded: `No recommendation: ${rate >= capacity.steady ? 'the pool' : 'a backend'} is overloaded.`,
  }[verdict];
}

export function reasonsOf(
  { recommendation: { verdict, reasons }, sources }: ChooseReport,
  flagsAt: 'above' | 'below',
): string[] {
  const names = {
    rate: 'rate',
    service: 'service time',
    concurrency: 'concurrency',
    isolates: 'number of isolates',
  };
  const assumed = Object.entries(names).flatMap(([input, name]) =>
    sources[input as keyof typeof names] === 'assumed' ? name : [],
  );
  const caveat = `This rests on the assumed ${listText(assumed)}. Give your own figures with the flags ${flagsAt}.`;
  return [...reasons, ...(assumed.length > 0 && verdict !== 'no-choice' ? [caveat] : [])];
}

export function pasteOf({
  recommendation: { verdict, strategy },
  pool,
  config,
}: ChooseReport): Answer['paste'] {
  if (verdict !== 'change') return undefined;
  const json = JSON.stringify(strategy, null, 2);
  const oneLine = json.replace(/\n */g, ' ').replaceAll('[ ', '[').replaceAll(' ]', ']');
  return {
    instruction: `${config ? `In ${config}, set pools.${pool}.` : "Set such a pool's "}strategy to:`,
    json: oneLine.length <= COLUMNS ? oneLine : json,
  };
}

function recommendationLines(report: ChooseReport): string[] {
  const paste = pasteOf(report);
  return [
    ...wrapped(headline(report)),
    ...reasonsOf(report, 'above').flatMap((reason) => wrapped(reason, '  - ')),
    ...(paste ? ['', ...wrapped(paste.instruction), '', paste.json] : []),
  ];
}

export function chooseText(report: ChooseReport): string {
  const parts = [
    [...wrapped(`Pool ${poolText(report)}`), ...termLines(inputTerms(report))],
    report.notes.flatMap((note) => wrapped(note, 'Note: ')),
    tableLines(report),
    report.live ? liveLines(report, report.live) : [],
    report.error ? wrapped(`${report.error.message}. The simulation above is complete.`) : [],
    recommendationLines(report),
  ];
  return parts
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.join('\n'))
    .join('\n\n');
}
