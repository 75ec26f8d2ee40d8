// Where a simulated request goes when a backend has refused it: the product's own rule with its defaults, applied as in
// worker/data-plane/attempts/refusals.ts.
import { TIMEOUTS_DEFAULT } from '../../../core/config/schema/attempts-schema.ts';
import { refusalsSchema } from '../../../core/config/schema/refusals-schema.ts';
import { type AfterRefusal, afterRefusal } from '../../../core/load-balancing/attempts/after-refusal.ts';
import type { Random } from '../../../core/random.ts';
import type { Dispatcher } from './dispatchers.ts';

/**
 * The way to a backend and back. It counts only if backends refuse: a refusal costs this long, and meanwhile others
 * can fill the backend that was chosen.
 */
export const WAY_MS = 20;
export const REFUSALS = refusalsSchema.parse({});

export interface RefusedRequest {
  readonly key: string;
  readonly cameAt: number;
  /** The backend that has refused last. */
  readonly backend: number;
  /** The backends that have refused since the request came, or since its last pause. */
  readonly tried: number[];
  others: number;
  pauses: number;
}

/** The other one of `AfterRefusal` is the index of a backend. */
export function afterSimulatedRefusal(
  request: RefusedRequest,
  dispatcher: Dispatcher,
  nowMs: number,
  random: Random,
): AfterRefusal<number> {
  const { key, cameAt, backend, tried } = request;
  tried.push(backend);
  const takeOther = () => {
    const other = dispatcher.chooseOther(key, tried);
    return other >= 0 ? other : null;
  };
  const leftMs = cameAt + TIMEOUTS_DEFAULT.totalMs - nowMs;
  const next = afterRefusal(REFUSALS, request, takeOther, dispatcher.latencyMs(backend), leftMs, random);
  if (next.type === 'pause') tried.length = 0;
  return next;
}
