// The latencies of a pool's backends as all isolates measure them, from which `peak-ewma` starts. They are plain data,
// because the Directory hibernates between the requests of a small site.
import type { PoolLatencies, ReportedLatency } from './protocol.ts';

interface Average {
  readonly logMs: number;
  readonly weight: number;
  /** Of the newest sample; epoch ms. */
  readonly at: number;
}

/** By backend id, and then by continent or `EVERYWHERE`. */
export type SharedLatencies = Map<string, Record<string, Record<Horizon, Average>>>;

const EVERYWHERE = '*';
/**
 * The time constants of two averages, by both of which a slow backend must be slow. Reports come late, so a single average
 * would keep isolates away from a queue that has long drained, and the pool's load would oscillate.
 */
const DECAY_MS = { short: 1_000, long: 20_000 };
type Horizon = keyof typeof DECAY_MS;
const FRESH_MS = 30_000;
export const LATENCY_MEMORY_MS = 300_000;
/** One busy isolate must not outvote all others. */
const WEIGHT_MAX = 5;
/** Added to both latencies of a ratio, since nobody notices a difference of a few ms, and clocks hardly do. */
const NOISE_MS = 2;
/** Below this ratio, backends count as equally fast: near capacity, chance alone makes their queues differ that much. */
export const SLOWNESS_MIN = 2.5;
/** Every reply carries these lists. */
const LISTED_MAX = 32;

/** `backends`: the ids of those in rotation. O(backends). */
export function addLatencies(
  known: SharedLatencies,
  backends: readonly string[],
  samples: readonly ReportedLatency[],
  continent: string | undefined,
  nowMs: number,
): SharedLatencies {
  const latencies = new Map(backends.map((id) => [id, known.get(id) ?? {}]));
  for (const { backend, ms, count, ageMs } of samples) {
    const averages = latencies.get(backend);
    if (averages === undefined) continue;
    const sample = { logMs: Math.log(ms), weight: Math.min(count, WEIGHT_MAX), at: nowMs - ageMs };
    const merged = [EVERYWHERE, continent ?? EVERYWHERE].map((from) => [
      from,
      {
        short: merge(averages[from]?.short, sample, DECAY_MS.short),
        long: merge(averages[from]?.long, sample, DECAY_MS.long),
      },
    ]);
    latencies.set(backend, { ...averages, ...Object.fromEntries(merged) });
  }
  return latencies;
}

function merge(known: Average | undefined, sample: Average, decayMs: number): Average {
  if (known === undefined || Math.abs(known.at - sample.at) >= LATENCY_MEMORY_MS) return sample;
  const at = Math.max(known.at, sample.at);
  const weightOf = (one: Average) => one.weight * Math.exp((one.at - at) / decayMs);
  const weight = weightOf(known) + weightOf(sample);
  return { logMs: known.logMs + ((sample.logMs - known.logMs) * weightOf(sample)) / weight, weight, at };
}

const msOf = ({ logMs }: Average): number => Math.exp(logMs) + NOISE_MS;

/** What an isolate on that continent is told. Null if nothing has been measured for minutes. O(n log n). */
export function latenciesFor(
  latencies: SharedLatencies,
  continent: string | undefined,
  nowMs: number,
): PoolLatencies | null {
  const measuredFrom = (from: string, withinMs: number) =>
    [...latencies].flatMap(([id, { [from]: averages }]) =>
      averages && Math.abs(nowMs - averages.long.at) < withinMs
        ? { id, short: msOf(averages.short), long: msOf(averages.long) }
        : [],
    );
  const everywhere = measuredFrom(EVERYWHERE, LATENCY_MEMORY_MS);
  // A backend that is far from most visitors may be the nearest one here.
  const near = continent === undefined ? [] : measuredFrom(continent, FRESH_MS);
  const measured = near.length === everywhere.length ? near : everywhere;
  const fastBy = (horizon: Horizon) =>
    measured.map((one) => one[horizon]).sort((a, b) => a - b)[Math.floor((measured.length - 1) / 4)];
  const [short, long] = [fastBy('short'), fastBy('long')];
  if (short === undefined || long === undefined) return null;
  const slow = measured
    .map((one) => [one.id, Math.min(one.short / short, one.long / long)] as const)
    .filter(([, slowness]) => slowness > SLOWNESS_MIN)
    .sort(([, a], [, b]) => b - a);
  const fresh = new Set(measuredFrom(EVERYWHERE, FRESH_MS).map(({ id }) => id));
  return {
    slowness: new Map(slow.slice(0, LISTED_MAX)),
    unmeasured: [...latencies.keys()].filter((id) => !fresh.has(id)).slice(0, LISTED_MAX),
  };
}
