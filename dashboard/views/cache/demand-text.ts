// Formats the most requested URLs and cache tags for the tables of the Cache view, and detects names that cannot be
// purged as shown, because they are truncated or lack query values.

import type { Demand } from '../../../core/api/telemetry.ts';
import { formatInteger } from '../../words/numbers.ts';

/** What one table shows of each row. */
export interface DemandRow extends Demand {
  /** The whole URL or tag. */
  readonly name: string;
  /** The name without the prefix that all rows share. */
  readonly short: string;
}

const ORIGIN = /^https?:\/\/[^/]+/;
/** A parameter of the query without a value. */
const VALUELESS = /([?&][^=&]*=)(?=&|$)/g;
const ELLIPSIS = '…';

/** The scheme and host of all URLs; null if they differ. */
export function sharedOrigin(urls: readonly string[]): string | null {
  const origins = new Set(urls.map((url) => ORIGIN.exec(url)?.[0] ?? ''));
  const [first = ''] = origins;
  return origins.size === 1 && first !== '' ? first : null;
}

/** The edge does not report most query values. */
export const lacksValues = (url: string): boolean => url.search(VALUELESS) !== -1;

/** Marks omitted query values: "/find?q=…". */
export const withGaps = (url: string): string => url.replaceAll(VALUELESS, `$1${ELLIPSIS}`);

/** The edge truncates very long names, and nothing can be purged by those. */
export const isTruncated = (name: string): boolean => name.endsWith(ELLIPSIS);

/** "1,204", or "1,204+" if there may be clearly more. */
export const requestsText = ({ requests, missedMax }: Demand): string =>
  `${formatInteger(requests)}${missedMax > requests / 20 ? '+' : ''}`;
