// Describes what a campaign (a run of many seeds) will do and how long it may take, if it was started without a number
// of seeds.

/** Client operations that one processor core of an ordinary machine simulates in a second, roughly. */
const OPERATIONS_PER_SECOND = 3_500;

export interface Plan {
  readonly profiles: readonly string[];
  readonly seeds: number;
  readonly operations: number;
  readonly threads: number;
}

export function announce({ profiles, seeds, operations, threads }: Plan): string {
  const seconds = (profiles.length * seeds * operations) / (OPERATIONS_PER_SECOND * threads);
  const time = seconds < 90 ? `${Math.max(1, Math.round(seconds))} s` : `${Math.round(seconds / 60)} min`;
  const runs = `${seeds.toLocaleString('en')} runs of ${profiles.join(' and of ')}`;
  const cores = threads === 1 ? 'one core' : `${threads} cores`;
  const less = seeds > 100 ? '; --seeds 100 does less' : '';
  return `${runs}, on ${cores}: about ${time}, longer where others use them${less}`;
}
