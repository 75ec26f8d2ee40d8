// The options and the result of one simulation run.

import type { Cluster } from '../engine/cluster.ts';
import type { Faults } from '../engine/faults.ts';
import type { ProfileName } from './profiles.ts';

export interface RunOptions {
  readonly profile: ProfileName;
  readonly operations: number;
  readonly replicas?: number;
  readonly faults?: Faults;
  readonly print?: (line: string) => void;
}

/** What a run counts, and a campaign adds up. */
export const NO_COUNTS = {
  operations: 0,
  acknowledgedWrites: 0,
  openWrites: 0,
  reads: 0,
  /** Fetches of other requests that were joined before they were stored. */
  joins: 0,
  /** Reads from copies beyond their own bound. */
  lastingReads: 0,
  committedOps: 0,
  lives: 0,
  messages: 0,
  steps: 0,
  simulatedMs: 0,
};
export type Counts = typeof NO_COUNTS;

export interface Run extends Readonly<Counts> {
  /** From the crash of the primary, after everything had healed, to the next write and read; null if not tried. */
  readonly failoverMs: number | null;
  /** How long an edge that could not reach the primary took for a write and a read; null if there was none. */
  readonly cutOffMs: number | null;
  /** Fault by phase, as in `Coverage`. */
  readonly coverage: readonly number[];
  /** In a sharded world: how often each thing happened. */
  readonly met?: Readonly<Record<string, number>>;
  /** The same for the same seed. */
  readonly traceHash: string;
}

/** The result of whatever a profile does not measure. */
export const EMPTY_RUN = { ...NO_COUNTS, failoverMs: null, cutOffMs: null, coverage: [] };

export function addCounts(to: Counts, more: Counts): Counts {
  for (const name of Object.keys(NO_COUNTS) as (keyof Counts)[]) to[name] += more[name];
  return to;
}

/** What the replicas of all these groups have done. */
export function activityOf(clusters: readonly Cluster[]): Pick<Counts, 'lives' | 'messages' | 'steps'> {
  return {
    lives: clusters.flatMap(({ replicas }) => replicas).reduce((sum, { generation }) => sum + generation, 0),
    messages: clusters.reduce((sum, { messagesSent }) => sum + messagesSent, 0),
    steps: clusters.reduce((sum, { stepsTaken }) => sum + stepsTaken, 0),
  };
}

/** Two runs as one. */
export function addRuns(a: Run, b: Run): Run {
  return {
    ...addCounts({ ...a }, b),
    failoverMs: a.failoverMs ?? b.failoverMs,
    cutOffMs: a.cutOffMs ?? b.cutOffMs,
    coverage: a.coverage.map((count, i) => count + (b.coverage[i] ?? 0)),
    traceHash: `${a.traceHash}${b.traceHash}`,
  };
}
