// What every lab is given, and what every report contains.
import type { Environment } from '../report/environment.ts';
import type { NumberRow } from '../report/number-row.ts';

export interface LabOptions {
  readonly quick: boolean;
  /** Recorded in the report, also by labs that draw no random numbers. */
  readonly seed: number;
  /** Receives one line at a time. */
  readonly progress: (line: string) => void;
}

export interface LabReport<Name extends string> {
  readonly lab: Name;
  readonly environment: Environment;
  readonly numbers: readonly NumberRow[];
}
