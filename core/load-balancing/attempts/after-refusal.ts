// What follows when an origin that has enough to do refuses a request. Its refusal is the only word about its load
// that is never old, so it is no failure: the request goes to others at once, and only when these refuse too, it
// pauses. These limits are apart from those of `retry`, since a refusal promises that nothing was begun.
import { compileGlob } from '../../glob.ts';
import type { Random } from '../../random.ts';

export interface RefusalPolicy {
  /** Most other backends that are asked at once, after the first or after a pause. */
  readonly othersMax: number;
  readonly pausesMax: number;
}

/** What a request has met so far. `afterRefusal` counts here. */
export interface Refused {
  /** Other backends asked since the request came, or since its last pause. */
  others: number;
  pauses: number;
}

/** `other`: what `takeOther` has returned. */
export type AfterRefusal<Other> =
  | { readonly type: 'other'; readonly other: Other }
  | { readonly type: 'pause'; readonly waitMs: number }
  | { readonly type: 'last'; readonly because: 'refused-by-all' | 'deadline' };

/** The time of one request where none was measured, and the longest that counts. */
const SERVICE_MS = 50;
const SERVICE_MS_MAX = 1_000;

/** True if the answer is a refusal. `headers` have lower-case names. O(statuses + headers). */
export function isRefusal(
  { statuses, field }: { readonly statuses: readonly number[]; readonly field: string | null },
  status: number,
  headers: Iterable<readonly [name: string, value: string]>,
): boolean {
  if (!statuses.includes(status)) return false;
  return field === null || Array.from(headers, ([name]) => name).some(compileGlob(field.toLowerCase()));
}

/**
 * `takeOther`: chooses another backend; null if none can be asked. `latencyMs`: of the backend that refused, or null.
 * The first pause is about as long as one request, and each further one twice as long. Chance spreads it by half, so that
 * requests refused together do not return together.
 */
export function afterRefusal<Other>(
  { othersMax, pausesMax }: RefusalPolicy,
  refused: Refused,
  takeOther: () => Other | null,
  latencyMs: number | null,
  leftMs: number,
  random: Random,
): AfterRefusal<Other> {
  if (leftMs <= 0) return { type: 'last', because: 'deadline' };
  const other = refused.others < othersMax ? takeOther() : null;
  if (other !== null) {
    refused.others++;
    return { type: 'other', other };
  }
  if (refused.pauses >= pausesMax) return { type: 'last', because: 'refused-by-all' };
  const serviceMs = Math.min(SERVICE_MS_MAX, latencyMs ?? SERVICE_MS);
  const waitMs = Math.ceil(serviceMs * 2 ** refused.pauses * (0.5 + random.next()));
  if (waitMs >= leftMs) return { type: 'last', because: 'deadline' };
  refused.others = 0;
  refused.pauses++;
  return { type: 'pause', waitMs };
}
