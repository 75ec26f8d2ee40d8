// The format of a script: how an origin treats the requests that match. The response (`source`) is written as it is
// sent.
import * as z from 'zod';
import { latencySchema } from './latency.ts';
import { bodyOf, FAULTS, type FieldLine, FRAMINGS, patternBody, type Reply, replyOf } from './reply.ts';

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

/** Throws a message that names every wrong field. */
export function parseScript(input: unknown): Script {
  const parsed = scriptSchema.safeParse(input);
  if (!parsed.success) {
    const problems = parsed.error.issues.map(
      (issue) => `${issue.path.join('.') || 'script'}: ${issue.message}`,
    );
    throw new Error(`Cannot use the script: ${problems.join('; ')}`);
  }
  if (parsed.data.answer !== undefined) parseResponse(parsed.data.answer);
  return parsed.data;
}

/** Whether a script applies `ageMs` milliseconds after it was added. */
export function isDuring({ during }: Pick<Script, 'during'>, ageMs: number): boolean {
  if (!during) return true;
  const { fromMs, forMs, everyMs } = during;
  const sinceMs = ageMs - fromMs;
  return sinceMs >= 0 && (everyMs === undefined ? sinceMs : sinceMs % everyMs) < forMs;
}

interface ScriptedResponse {
  readonly status: number;
  readonly fields: readonly FieldLine[];
  readonly body: string;
}

export function parseResponse(source: string | readonly string[]): ScriptedResponse {
  const text = typeof source === 'string' ? source : source.join('\n');
  const [, head = '', body = ''] = /^([\s\S]*?)(?:\r?\n\r?\n([\s\S]*))?$/.exec(text) ?? [];
  const [first = '', ...lines] = head.split(/\r?\n/).filter((line) => line !== '');
  const status = /^(?:HTTP\/1\.[01] )?([1-9]\d\d)(?: .*)?$/.exec(first)?.[1];
  if (!status) throw new Error(`Cannot use the response: its first line is "${first}", not a status`);
  const fields = lines.map((line): FieldLine => {
    const colon = line.indexOf(':');
    if (colon < 1) throw new Error(`Cannot use the response: "${line}" is not a header line`);
    return [line.slice(0, colon), line.slice(colon + 1).trim()];
  });
  return { status: Number(status), fields, body };
}

/** Turns the reply that the path alone would give into the script's reply. The caller handles `delayMs`. */
export function scriptedReply(script: Script, unscripted: Reply): Reply {
  const { chunkBytes, chunkIntervalMs: intervalMs } = script;
  const response = script.answer === undefined ? null : parseResponse(script.answer);
  const base = response
    ? replyOf(response.status, response.fields, bodyOf(response.body, chunkBytes, intervalMs))
    : unscripted;
  const body =
    script.bodyBytes === undefined ? base.body : patternBody(script.bodyBytes, chunkBytes, intervalMs);
  return {
    ...base,
    body: intervalMs === undefined ? body : { ...body, intervalMs },
    framing: script.framing ?? (body.bytes === null ? 'chunked' : 'length'),
    fault: script.fault ?? base.fault,
    faultAfterBytes: script.faultAfterBytes ?? base.faultAfterBytes,
    conditional: script.conditional,
  };
}
