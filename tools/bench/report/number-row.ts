// One measured figure of the design, with its goal.

export interface NumberRow {
  readonly figure: string;
  readonly measured: number;
  readonly unit: '×' | 'ratio' | 'points' | 'ns' | 'µs' | 'ms' | 'bytes' | 'count' | '/s' | '$';
  /** Null if the figure has no goal and is there to explain the others. */
  readonly goal: { readonly relation: '≤' | '≥'; readonly value: number } | null;
  readonly met: boolean | null;
}

/** The figure has a goal only if relation and value are given. */
export function row(
  figure: string,
  measured: number,
  unit: NumberRow['unit'],
  relation?: '≤' | '≥',
  value?: number,
): NumberRow {
  if (relation === undefined || value === undefined) return { figure, measured, unit, goal: null, met: null };
  const met = relation === '≤' ? measured <= value : measured >= value;
  return { figure, measured, unit, goal: { relation, value }, met };
}

export function bytesText(count: number): string {
  return count >= 1e6 ? `${(count / 1e6).toFixed(1)} MB` : `${(count / 1e3).toFixed(0)} kB`;
}

/** The value with its unit, as text. */
export function figureText(value: number, unit: NumberRow['unit']): string {
  if (unit === 'bytes') return value === 0 ? '0' : bytesText(value);
  if (unit === 'ratio') return value.toFixed(4);
  if (unit === '$') return `$${value.toFixed(2)}`;
  if (unit === 'count') return value.toFixed(0);
  return `${value.toFixed(value < 10 ? 2 : 0)} ${unit}`;
}
