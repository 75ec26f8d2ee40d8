// When a script applies, and what it makes of a reply.
import { parseResponse } from './parse-response.ts';
import { bodyOf, patternBody, type Reply, replyOf } from './reply.ts';
import type { Latency, Script } from './schema.ts';
import type { SeededRandom } from './seeded-random.ts';

/** Whether a script applies `ageMs` milliseconds after it was added. */
export function isDuring({ during }: Pick<Script, 'during'>, ageMs: number): boolean {
  if (!during) return true;
  const { fromMs, forMs, everyMs } = during;
  const sinceMs = ageMs - fromMs;
  return sinceMs >= 0 && (everyMs === undefined ? sinceMs : sinceMs % everyMs) < forMs;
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

/** One latency in milliseconds, never negative. The lognormal distribution uses the Box–Muller transform. */
export function drawLatencyMs(latency: Latency, random: SeededRandom): number {
  switch (latency.type) {
    case 'fixed':
      return latency.ms;
    case 'uniform':
      return latency.minMs + (latency.maxMs - latency.minMs) * random();
    case 'exponential':
      return -latency.meanMs * Math.log(1 - random());
    case 'lognormal': {
      const normal = Math.sqrt(-2 * Math.log(1 - random())) * Math.cos(2 * Math.PI * random());
      return latency.medianMs * Math.exp(latency.sigma * normal);
    }
  }
}
