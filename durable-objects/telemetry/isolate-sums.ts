// The cumulative counts of a bucket of isolates (requests, calls to shards, other metrics), and their JSON form
// in its row of counter-store.ts.
import type { ShardWork } from '../interfaces/telemetry.ts';
import type { Measures } from './measures.ts';
import { addToSeries, type Series } from './second-counters.ts';

export interface IsolateSums {
  readonly series: Map<string, Series>;
  readonly work: ShardWork;
  readonly measures: Measures;
}

export const NO_WORK: ShardWork = { operations: 0, objectCalls: 0, rowsWritten: 0 };

export function addWork(a: ShardWork, b: ShardWork): ShardWork {
  return {
    operations: a.operations + b.operations,
    objectCalls: a.objectCalls + b.objectCalls,
    rowsWritten: a.rowsWritten + b.rowsWritten,
  };
}

interface Stored {
  readonly series: readonly (readonly [string, string, string, string, string, number])[];
  readonly work: ShardWork;
  /** Version 0.1.0 does not have them. */
  readonly measures?: readonly (readonly [key: string, numbers: number[]])[];
}

export function encodeSums({ series, work, measures }: IsolateSums): string {
  const stored: Stored = {
    series: [...series.values()].map((one) => [
      one.route,
      one.pool,
      one.backend,
      one.status,
      one.cache,
      one.count,
    ]),
    work,
    measures: [...measures],
  };
  return JSON.stringify(stored);
}

/** Only for text from `encodeSums`; '' = nothing. */
export function decodeSums(text: string): IsolateSums {
  const series = new Map<string, Series>();
  if (text === '') return { series, work: NO_WORK, measures: new Map() };
  const stored = JSON.parse(text) as Stored;
  for (const [route, pool, backend, status, cache, count] of stored.series) {
    addToSeries(series, { route, pool, backend, status, cache }, count, Number.POSITIVE_INFINITY);
  }
  return { series, work: stored.work, measures: new Map(stored.measures) };
}
