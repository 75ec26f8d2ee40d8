// Parses a line of a trace as programs and spreadsheets write it. Columns are separated by white space, commas or
// semicolons, and are in the order of the header if there is one.

export interface TracedRequest {
  readonly key: string;
  /** In bytes. */
  readonly size: number;
}

/** The index of each value in a line, from 0. */
export interface Columns {
  readonly time: number;
  readonly key: number;
  readonly size: number;
}

export const PLAIN_COLUMNS: Columns = { time: 0, key: 1, size: 2 };

const NAMES: Readonly<Record<keyof Columns, RegExp>> = {
  time: /^(?:time|timestamp|ts|date|datetime)$/i,
  key: /^(?:key|id|url|path|(?:obj|object)(?:[ _-]?(?:id|key))?)$/i,
  size: /^(?:size|bytes|length|(?:obj|object)?[ _-]?size(?:[ _-]?(?:in[ _-]?)?bytes)?)$/i,
};

/**
 * The time is not used, but a line without one is not a request. It is a number, or a date with or without a time of
 * day.
 */
const TIME =
  /^(?:\d+(?:[.,]\d+)?(?:e\+?\d+)?|\d{1,4}[-/.]\d{1,2}[-/.]\d{1,4}(?:[T ]\d{1,2}:\d\d(?::\d\d(?:[.,]\d+)?)?(?: ?(?:[AP]M|Z|UTC|[+-]\d\d:?\d\d))?)?)$/i;
/** A whole number, possibly with zeros as decimals. Three zeros are refused because "1.000" may mean a thousand. */
const SIZE = /^(\d{1,15})(?:[.,]0{1,2})?$/;
/** The way spreadsheets show large numbers: 2.11E+05. */
const POWER_OF_TEN = /^\d(?:[.,]\d{1,14})?e\+?\d{1,2}$/i;
const DATE_AND_TIME = /^(\d{1,4}[-/.]\d{1,2}[-/.]\d{1,4})\s+(\d{1,2}:\d\d\S*)\s+/;

/** Null if the line is not a header that names all three columns. */
export function columnsOf(line: string): Columns | null {
  for (const fields of waysToSplit(line.replace(/^#\s*/, ''))) {
    const at = (column: keyof Columns) => fields.findIndex((field) => NAMES[column].test(field));
    const columns = { time: at('time'), key: at('key'), size: at('size') };
    if (Object.values(columns).every((index) => index >= 0)) return columns;
  }
  return null;
}

/** Null if the line is not a request. */
export function requestIn(line: string, columns: Columns): TracedRequest | null {
  for (const fields of waysToSplit(line)) {
    // Without a header, it is unclear which of four values to use.
    if (columns === PLAIN_COLUMNS && fields.length !== 3) continue;
    const key = fields[columns.key] ?? '';
    const size = sizeIn(fields[columns.size] ?? '');
    if (key !== '' && size !== null && TIME.test(fields[columns.time] ?? '')) return { key, size };
  }
  return null;
}

/** For a line that is not a request: what is wrong with its size, or an empty text if the size is not the reason. */
export function whyNot(line: string, columns: Columns): string {
  for (const fields of waysToSplit(line)) {
    const size = fields[columns.size];
    if (size === undefined || !TIME.test(fields[columns.time] ?? '') || sizeIn(size) !== null) continue;
    const found = size === '' ? 'is missing' : `${JSON.stringify(size)} is no plain number of bytes`;
    const isGrouped = /^\d{1,3}(?:[.,\s]\d{3})+$/.test(size);
    return `; its size ${found}${isGrouped ? ': leave out what separates the thousands' : ''}`;
  }
  return '';
}

function sizeIn(text: string): number | null {
  const whole = SIZE.exec(text);
  const size = POWER_OF_TEN.test(text) ? Number(text.replace(',', '.')) : Number(whole?.[1] ?? Number.NaN);
  return Number.isSafeInteger(size) ? size : null;
}

/** For each separator, a pattern of a value with or without quotes. */
const SEPARATED = new Map(
  ['\t', ';', ','].map((separator) => [
    separator,
    new RegExp(`(?:^|${separator})[ ]*(?:"((?:[^"]|"")*)"[ ]*(?=${separator}|$)|([^${separator}]*))`, 'g'),
  ]),
);

/**
 * Yields every way to split the line; at most one of them gives a request. A key may contain the separators of other
 * formats.
 */
function* waysToSplit(line: string): Generator<string[], void, void> {
  for (const [separator, field] of SEPARATED) if (line.includes(separator)) yield separated(line, field);
  yield line.trim().replace(DATE_AND_TIME, '$1T$2 ').split(/\s+/);
}

/** Spreadsheets quote values that contain separators or quotes, and add empty columns at the end. */
function separated(line: string, field: RegExp): string[] {
  const fields = [...line.matchAll(field)].map(
    ([, quoted, plain = '']) => quoted?.replaceAll('""', '"') ?? plain.trim(),
  );
  while (fields.at(-1) === '') fields.pop();
  return fields;
}
