// The statistics that several labs use.

export const sum = (values: readonly number[]): number => values.reduce((all, value) => all + value, 0);

/** NaN without values. */
export const mean = (values: readonly number[]): number => sum(values) / values.length;

/** The q-quantile (q from 0 to 1) by nearest rank; NaN without values. O(n log n). */
export function quantile(values: readonly number[], q: number): number {
  const sorted = [...values].sort((a, b) => a - b);
  return sorted[Math.max(0, Math.ceil(q * sorted.length) - 1)] ?? Number.NaN;
}

/** NaN without values. O(n log n). */
export const median = (values: readonly number[]): number => quantile(values, 0.5);

export interface Spread {
  readonly least: number;
  readonly median: number;
  readonly most: number;
}

/** Summarizes repeated measurements of a figure. */
export function spreadOf(values: readonly number[]): Spread {
  return { least: quantile(values, 0), median: median(values), most: quantile(values, 1) };
}
