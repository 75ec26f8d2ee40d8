// Persists the hashes of the URLs that a crawl has kept out of the cache, as a ring of batches among the replica's
// facts. They are this replica's own, and not replicated.
import { type CrawlJournal, JOURNAL_BATCH } from '../../core/cache/admission/admission.ts';
import { GENERATION_SIZE } from '../../core/cache/admission/missed-urls.ts';
import { writeFact } from './fact-table.ts';

const BATCHES_MAX = Math.ceil(GENERATION_SIZE / JOURNAL_BATCH);

type Batch = readonly [sequence: number, ...urlHashes: number[]];

export class SqliteCrawlJournal implements CrawlJournal {
  readonly #sql: SqlStorage;
  #sequence = 0;

  constructor(sql: SqlStorage) {
    this.#sql = sql;
  }

  read(): number[] {
    const batches = this.#sql
      .exec<{ value: string }>("SELECT value FROM facts WHERE name GLOB 'crawled-*'")
      .toArray()
      .map(({ value }): Batch => JSON.parse(value))
      .sort(([a], [b]) => a - b);
    this.#sequence = batches.at(-1)?.[0] ?? 0;
    return batches.flatMap(([, ...urlHashes]) => urlHashes);
  }

  append(urlHashes: readonly number[]): void {
    this.#sequence += 1;
    writeFact(
      this.#sql,
      `crawled-${this.#sequence % BATCHES_MAX}`,
      JSON.stringify([this.#sequence, ...urlHashes] satisfies Batch),
    );
  }
}
