// Summarizes the rounds of one contender.
import { median } from '../support/statistics.ts';

/** One contender's turn of a second or two. */
export interface Round {
  readonly perSecond: number;
  /** The processor time of its workerd per request; null if the system does not tell. */
  readonly cpuMicros: number | null;
  /** The processor time of the load process per request. */
  readonly loadCpuMicros: number;
}

/** Medians over the rounds. Ratios to the base are computed within each round first. */
export interface Summary {
  readonly name: string;
  readonly perSecond: number;
  readonly perSecondRatio: number;
  readonly cpuMicros: number | null;
  readonly cpuRatio: number | null;
  readonly loadCpuMicros: number;
}

/** `rounds` and `base` have one entry for each round of the lab, in the same order. */
export function summarize(name: string, rounds: readonly Round[], base: readonly Round[]): Summary {
  const cpu = rounds.flatMap(({ cpuMicros }) => cpuMicros ?? []);
  const cpuRatios = rounds.flatMap(({ cpuMicros }, i) => {
    const ofBase = base[i]?.cpuMicros ?? null;
    return cpuMicros === null || ofBase === null ? [] : [cpuMicros / ofBase];
  });
  return {
    name,
    perSecond: median(rounds.map(({ perSecond }) => perSecond)),
    perSecondRatio: median(rounds.map(({ perSecond }, i) => perSecond / (base[i]?.perSecond ?? Number.NaN))),
    cpuMicros: cpu.length === 0 ? null : median(cpu),
    cpuRatio: cpuRatios.length === 0 ? null : median(cpuRatios),
    loadCpuMicros: median(rounds.map(({ loadCpuMicros }) => loadCpuMicros)),
  };
}
