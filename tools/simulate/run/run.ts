// The options and the result of one simulation run.

import type { Faults } from '../engine/faults.ts';
import type { ProfileName } from './profiles.ts';

export interface RunOptions {
  readonly profile: ProfileName;
  readonly operations: number;
  readonly replicas?: number;
  readonly faults?: Faults;
  readonly print?: (line: string) => void;
}

export interface Run {
  readonly operations: number;
  readonly acknowledgedWrites: number;
  readonly openWrites: number;
  readonly reads: number;
  /** Fetches of other requests that were joined before they were stored. */
  readonly joins: number;
  /** Reads from copies beyond their own bound. */
  readonly lastingReads: number;
  readonly committedOps: number;
  readonly lives: number;
  readonly messages: number;
  readonly steps: number;
  readonly simulatedMs: number;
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

/** Two runs as one. */
export function addRuns(a: Run, b: Run): Run {
  return {
    operations: a.operations + b.operations,
    acknowledgedWrites: a.acknowledgedWrites + b.acknowledgedWrites,
    openWrites: a.openWrites + b.openWrites,
    reads: a.reads + b.reads,
    joins: a.joins + b.joins,
    lastingReads: a.lastingReads + b.lastingReads,
    committedOps: a.committedOps + b.committedOps,
    lives: a.lives + b.lives,
    messages: a.messages + b.messages,
    steps: a.steps + b.steps,
    simulatedMs: a.simulatedMs + b.simulatedMs,
    failoverMs: a.failoverMs ?? b.failoverMs,
    cutOffMs: a.cutOffMs ?? b.cutOffMs,
    coverage: a.coverage.map((count, i) => count + (b.coverage[i] ?? 0)),
    traceHash: `${a.traceHash}${b.traceHash}`,
  };
}
