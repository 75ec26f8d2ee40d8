// Where a simulated request goes when a backend has refused it: the product's own rule with its defaults, applied as in
// worker/data-plane/attempts/fetch-origin.ts.
import { TIMEOUTS_DEFAULT } from '../../../core/config/schema/attempts-schema.ts';
import { refusalsSchema } from '../../../core/config/schema/refusals-schema.ts';
import { afterRefusal } from '../../../core/load-balancing/attempts/retry-decision.ts';
import type { Random } from '../../../core/random.ts';
import type { Dispatcher } from './dispatchers.ts';

/**
 * The round trip to a backend. It counts only if backends refuse: a refusal costs this long, and meanwhile other
 * requests can fill the backend that was chosen.
 */
export const ROUND_TRIP_MS = 20;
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

/** `other`: the index of a backend. */
type AfterRefusal = { type: 'other'; other: number } | { type: 'pause'; waitMs: number } | { type: 'last' };

export function afterSimulatedRefusal(
  request: RefusedRequest,
  dispatcher: Dispatcher,
  nowMs: number,
  random: Random,
): AfterRefusal {
  const { key, cameAt, backend, tried } = request;
  tried.push(backend);
  const facts = {
    refusalPolicy: REFUSALS,
    refused: request,
    mayHaveOther: true,
    hasFallback: false,
    latencyMs: dispatcher.latencyMs(backend),
    leftMs: cameAt + TIMEOUTS_DEFAULT.totalMs - nowMs,
  };
  let step = afterRefusal(facts, random);
  const other = step.type === 'retry' && step.to === 'other' ? dispatcher.chooseOther(key, tried) : null;
  if (other !== null && other < 0) step = afterRefusal({ ...facts, mayHaveOther: false }, random);
  if (step.type === 'last') return step;
  Object.assign(request, step.refused);
  if (other !== null && other >= 0) return { type: 'other', other };
  tried.length = 0;
  return { type: 'pause', waitMs: step.waitMs };
}
