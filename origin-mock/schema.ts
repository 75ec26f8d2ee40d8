// The format of a script: how an origin treats the requests that match. The response (`source`) is written as it is
// sent.
import * as z from 'zod';
import { FAULTS, FRAMINGS } from './reply.ts';

const ms = z.number().min(0).max(3_600_000);

export const latencySchema = z.discriminatedUnion('type', [
  z.strictObject({ type: z.literal('fixed'), ms }),
  z.strictObject({ type: z.literal('uniform'), minMs: ms, maxMs: ms }),
  z.strictObject({ type: z.literal('exponential'), meanMs: ms }),
  /** `sigma` is the standard deviation of the logarithm. 0.5 spreads little; 1.5 has a long tail. */
  z.strictObject({ type: z.literal('lognormal'), medianMs: ms, sigma: z.number().min(0).max(5) }),
]);

export type Latency = z.infer<typeof latencySchema>;

const count = z
  .int()
  .min(0)
  .max(2 ** 40);

const duration = z.number().min(0).max(86_400_000);

export const scriptSchema = z.strictObject({
  /**
   * Method and path: "GET /x", "* /x/*" or "/x". `*` matches anything. The query only counts if the pattern has a
   * `?`.
   */
  on: z.string().default('*'),
  /** Field lines that the request must have: "If-None-Match: \"a\"", or only a name. */
  when: z.array(z.string()).default([]),
  /** The script applies to this many requests; without it, to all. */
  times: z.int().min(1).optional(),
  /** Limits the script to certain times, counted from when it was added. */
  during: z
    .strictObject({
      /** When the script begins to apply. */
      fromMs: duration.default(0),
      /** For how long it applies. */
      forMs: duration.min(1),
      /** The period after which this repeats; without it, the script applies once. */
      everyMs: duration.min(1).optional(),
    })
    .refine(({ forMs, everyMs = forMs }) => forMs <= everyMs, {
      path: ['forMs'],
      error: 'longer than everyMs',
    })
    .optional(),
  latency: latencySchema.optional(),
  /** The share of requests, from 0 to 1, that get `errorStatus` instead. */
  errorRatio: z.number().min(0).max(1).default(0),
  errorStatus: z.int().min(100).max(999).default(503),
  /**
   * "503", or "HTTP/1.1 200
   * Cache-Control: max-age=60
   *
   * body", or a list of its lines. Without it, the path decides.
   */
  answer: z.union([z.string(), z.array(z.string())]).optional(),
  /** The size of a generated body that replaces the body in `source`. */
  bodyBytes: count.optional(),
  framing: z.enum(FRAMINGS).optional(),
  chunkBytes: z.int().min(1).optional(),
  chunkIntervalMs: count.optional(),
  fault: z.enum(FAULTS).optional(),
  faultAfterBytes: count.optional(),
  /** If false, a request whose validators match still gets 200 instead of 304. */
  conditional: z.boolean().default(true),
});

export type Script = z.output<typeof scriptSchema>;
export type ScriptInput = z.input<typeof scriptSchema>;
