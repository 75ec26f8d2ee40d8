// Computes the age that a response had when it reached the cache (RFC 9111 §4.2.3). Every later age follows from it.

import { type Fields, fieldValue } from '../fields.ts';
import { DELTA_SECONDS_MAX } from './cache-control.ts';

/**
 * RFC 9111 §5.1: the Age header in seconds, at most DELTA_SECONDS_MAX. Of a list a cache "SHOULD use the first
 * member"; a value that is not a non-negative integer it "SHOULD ignore", so it counts as 0.
 */
export function ageFieldSeconds(fields: Fields): number {
  const text = fieldValue(fields, 'age');
  const first = text?.split(',', 1)[0]?.trim() ?? '';
  return /^\d+$/.test(first) ? Math.min(Number(first), DELTA_SECONDS_MAX) : 0;
}

/** RFC 9111 §4.2.3 `corrected_initial_age` in ms. `dateAt` is null if the response has no valid Date. */
export function initialAgeMs(times: {
  readonly ageSeconds: number;
  readonly dateAt: number | null;
  readonly requestedAt: number;
  readonly receivedAt: number;
}): number {
  const { ageSeconds, dateAt, requestedAt, receivedAt } = times;
  // Date has whole seconds only, so the fraction of the time of receipt must not count as age.
  const apparentAgeMs = dateAt === null ? 0 : Math.max(0, Math.floor(receivedAt / 1000) * 1000 - dateAt);
  const responseDelayMs = Math.max(0, receivedAt - requestedAt);
  return Math.max(apparentAgeMs, ageSeconds * 1000 + responseDelayMs);
}
