// Numbers as the dashboard writes them: short, aligned, with a narrow space before the unit.

/** A narrow no-break space, which keeps a number with its unit. */
export const NARROW_SPACE = '\u202f';
export const NOT_KNOWN = '–';

const inThousands = new Intl.NumberFormat('en-GB', { maximumFractionDigits: 0 });

export const formatInteger = (value: number | null | undefined): string =>
  value == null ? NOT_KNOWN : inThousands.format(value);

/** One decimal below 10, none from there on. */
export function formatDecimal(value: number | null | undefined): string {
  if (value == null) return NOT_KNOWN;
  return value === 0 || value >= 9.95 ? formatInteger(value) : value.toFixed(1);
}

/** A ratio that is almost 0 or almost 1 is never shown as 0 % or 100 %. */
export function percent(ratio: number | null | undefined): string {
  if (ratio == null) return NOT_KNOWN;
  if (ratio === 0 || ratio === 1) return `${100 * ratio}${NARROW_SPACE}%`;
  if (ratio < 0.001) return `<${NARROW_SPACE}0.1${NARROW_SPACE}%`;
  if (ratio > 0.999 && ratio < 1) return `>${NARROW_SPACE}99.9${NARROW_SPACE}%`;
  return `${(100 * ratio).toFixed(1)}${NARROW_SPACE}%`;
}

const BYTE_UNITS = ['B', 'kB', 'MB', 'GB', 'TB'];

export function bytes(count: number | null | undefined): string {
  if (count == null) return NOT_KNOWN;
  let unit = 0;
  let value = count;
  for (; value >= 999.5 && unit < BYTE_UNITS.length - 1; unit++) value /= 1_000;
  return `${unit === 0 ? formatInteger(value) : formatDecimal(value)}${NARROW_SPACE}${BYTE_UNITS[unit]}`;
}

/** "1 key", "2 keys", "1,204 entries". */
export const count = (value: number, one: string, many = `${one}s`): string =>
  `${formatInteger(value)} ${value === 1 ? one : many}`;

const short = new Intl.NumberFormat('en-US', { notation: 'compact' });

/** For an axis: "500", "20K". */
export const compact = (value: number): string => short.format(value);

/** For an axis: "200 ms", "2 s". */
export const duration = (ms: number): string =>
  ms < 1_000 ? `${ms}${NARROW_SPACE}ms` : `${ms / 1_000}${NARROW_SPACE}s`;
