// Collects what the product holds against each run's backends, from all that an operator sees: metrics, events (which
// alerts follow), the status and the access log.
import type { Product } from '../../support/product/product.ts';
import { deadline, waitUntil } from '../../support/wait-until.ts';
import { EDGES } from './generator.ts';
import type { Run } from './types.ts';

export const BLAME_SOURCES = ['metric', 'event', 'status', 'access log'] as const;

/** Finds the name of a run in that of its route, pools or backends. */
const RUN_NAME = /\b(?:alone|mixed)-\d+/;

const BLAMING_SERIES = [
  /^roundel_origin_attempts_total\{.*outcome="(origin-.*|server-error)".*\} [1-9]/,
  /^roundel_requests_total\{.*status="5\d\d".*\} [1-9]/,
  /^roundel_truncated_responses_total\{.*\} [1-9]/,
  /^roundel_backend_ejected\{.*\} 1/,
  /^roundel_backend_up\{.*\} 0/,
];

export class BlameReader {
  readonly #product: Product;
  #lastEvent = 0;
  #linesRead = 0;

  constructor(product: Product) {
    this.#product = product;
  }

  /** Returns a function that gives a run's blame. Events and log lines are those since the last call. */
  async read(runs: readonly Run[]): Promise<(run: Run) => string[]> {
    const found = [
      ...(await this.#metrics(runs)).map((line) => `metric ${line}`),
      ...(await this.#events()).map((event) => `event ${event}`),
      ...(await this.#problems()).map((problem) => `status ${problem}`),
      ...(await this.#accessLog()).map((line) => `access log ${line}`),
    ];
    const byRun = Map.groupBy(found, (text) => RUN_NAME.exec(text)?.[0]);
    return ({ name }) => byRun.get(name) ?? [];
  }

  async #metrics(runs: readonly Run[]): Promise<string[]> {
    // An edge reports its counters and events before it responds.
    for (const edge of EDGES.slice(1)) await this.#product.apiOf(edge).cacheUse(1);
    let text = '';
    const hasAllRuns = async () => {
      text = await this.#product.api.metrics();
      const counted = new Set(text.match(/(?<=^roundel_origin_attempts_total\{pool=")[^"]+/gm));
      return runs.every(({ name }) => counted.has(name));
    };
    await waitUntil(hasAllRuns, { what: 'the metrics of every pool' });
    return text.split('\n').filter((line) => BLAMING_SERIES.some((series) => series.test(line)));
  }

  async #events(): Promise<string[]> {
    const known = this.#lastEvent;
    const found: string[] = [];
    let after: string | null = null;
    const isInTime = deadline();
    do {
      const { events, cursor } = await this.#product.api.events({ limit: 200, after });
      const added = events.filter(({ id }) => id > known);
      for (const { id, type, subject, words, isTrouble } of added) {
        this.#lastEvent = Math.max(this.#lastEvent, id);
        if (isTrouble && RUN_NAME.test(subject)) found.push(`${type} ${subject}: ${words}`);
      }
      after = added.length === events.length ? cursor : null;
    } while (after !== null && isInTime());
    return found;
  }

  async #problems(): Promise<string[]> {
    const { problems } = await this.#product.api.status();
    return problems
      .filter(({ subject }) => RUN_NAME.test(subject))
      .map(({ subject, what }) => `${subject}: ${what}`);
  }

  async #accessLog(): Promise<string[]> {
    const { log, url } = this.#product;
    // The log is a pipe: once it has this request's line, it has all earlier ones.
    const marker = `/end-of-log-${this.#linesRead}`;
    await (await fetch(url + marker)).arrayBuffer();
    await waitUntil(() => log.findLast((line) => line.includes(`"${marker}"`)), {
      what: 'the access log',
      pollMs: 5,
    });
    const lines = log.slice(this.#linesRead);
    this.#linesRead = log.length;
    return lines.filter((line) => /"status":5\d\d,/.test(line));
  }
}
