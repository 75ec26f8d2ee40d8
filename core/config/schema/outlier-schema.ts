// When an edge stops using a backend for a while because clients' requests to it fail.
import * as z from 'zod';
import { member } from './json.ts';
import type { Path, Refuse } from './refuse.ts';

const EJECTION_MS_MAX = 86_400_000;
const MAX_EJECTION_MS_DEFAULT = 300_000;
const inARow = z.int().min(0).max(1_000_000);

export const outlierSchema = z.strictObject({
  consecutiveGatewayErrors: inARow
    .default(5)
    .describe(
      'Eject a backend after this many responses in a row that have status 502, 503 or 504 or come too late. 0 = off.',
    ),
  consecutiveLocalErrors: inARow
    .default(5)
    .describe(
      'Eject a backend after this many connections in a row that fail or do not speak HTTP. 0 = off.',
    ),
  failureRatio: z
    .number()
    .min(0)
    .max(1)
    .default(0.85)
    .describe('Eject a backend if at least this share of its requests in an interval fails. 0 = off.'),
  deviation: z
    .number()
    .min(0)
    .max(10)
    .default(1.9)
    .describe(
      'Eject a backend whose success rate is this many standard deviations below the average of the pool. Needs 5 backends with `minRequests`. 0 = off.',
    ),
  minRequests: z
    .int()
    .min(1)
    .max(1_000_000)
    .default(100)
    .describe('Fewest requests to a backend in an interval for `failureRatio` and `deviation` to apply.'),
  intervalMs: z
    .int()
    .min(50)
    .max(3_600_000)
    .default(10_000)
    .describe('Length of an interval in milliseconds.'),
  baseEjectionMs: z
    .int()
    .min(1)
    .max(EJECTION_MS_MAX)
    .default(30_000)
    .describe(
      'Length of the first ejection in milliseconds. The second takes twice as long, the third three times, and so on. Up to a tenth is added at random.',
    ),
  maxEjectionMs: z
    .int()
    .min(1)
    .max(EJECTION_MS_MAX)
    .default(MAX_EJECTION_MS_DEFAULT)
    .describe('Longest ejection in milliseconds.'),
  maxEjectedRatio: z
    .number()
    .min(0)
    .max(1)
    .default(0.1)
    .describe(
      'Largest share of the pool that may be ejected at the same time. One backend always may, unless it is the last; with a `fallbackPool`, all may. 0 = no ejections.',
    ),
});

/** `path` leads to `outlier`. */
export function checkOutlier(outlier: unknown, path: Path, refuse: Refuse): void {
  const baseMs = member(outlier, 'baseEjectionMs');
  const maxMs = member(outlier, 'maxEjectionMs') ?? MAX_EJECTION_MS_DEFAULT;
  if (typeof baseMs === 'number' && typeof maxMs === 'number' && baseMs > maxMs) {
    refuse([...path, 'baseEjectionMs'], `must be at most maxEjectionMs, ${maxMs} ms`);
  }
}

/** A default `baseEjectionMs` above `maxEjectionMs` is lowered to it. */
export function fillEjectionDefaults<P extends { readonly outlier: z.output<typeof outlierSchema> }>(
  pool: P,
): P {
  const { baseEjectionMs, maxEjectionMs } = pool.outlier;
  if (baseEjectionMs <= maxEjectionMs) return pool;
  return { ...pool, outlier: { ...pool.outlier, baseEjectionMs: maxEjectionMs } };
}
