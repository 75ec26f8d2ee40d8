// How the report words its figures and scenarios.
import type { Scenario } from './model.ts';

export const WHEN: Record<Scenario, string> = {
  steady: 'with all backends healthy',
  slow: 'with one slow backend',
  dead: 'with one backend down',
};

/** Three significant digits, or all digits before the point. */
export const numberText = (value: number): string =>
  value >= 100
    ? Math.round(value).toLocaleString('en-US')
    : String(Number(value.toPrecision(value < 10 ? 2 : 3)));

export const percentText = (ratio: number): string => `${numberText(100 * ratio)} %`;

/** "a", "a and b", "a; b and c": the names of strategies may contain commas. */
export function listText(items: readonly string[]): string {
  const separator = items.some((item) => item.includes(',')) ? '; ' : ', ';
  return items.length < 2 ? items.join('') : `${items.slice(0, -1).join(separator)} and ${items.at(-1)}`;
}

/** The smallest and the largest value, or only one if they read the same. */
export function rangeText(values: readonly number[]): string {
  return [...new Set([Math.min(...values), Math.max(...values)].map(numberText))].join(' to ');
}
