// The JSON input and output of a run in the simulated world.
import type { SimulatedRegion } from './geography.ts';
import type { Account } from './protocol.ts';

/** `isolate` and `target` are indexes into the lists of the run; `client` numbers the visitor's address. */
export type WorldRequest = readonly [atMs: number, isolate: number, target: number, client: number];

export interface WorldRun {
  readonly seed: number;
  /** The data center of each isolate. */
  readonly centers: readonly number[];
  readonly targets: readonly { readonly method: 'GET' | 'POST'; readonly url: string }[];
  /** In the order of their times. */
  readonly visits: readonly WorldRequest[];
  /** What happens before is warm-up. Both are whole seconds since the start. */
  readonly fromMs: number;
  readonly untilMs: number;
}

/** `failed`: an error, or no response. `passed`: any other response that is no hit. */
export type RequestOutcome = 'hit' | 'passed' | 'failed';

export interface ObjectCalls {
  readonly binding: string;
  readonly name: string;
  readonly place: SimulatedRegion;
  /** Calls that arrived, from edges and from other objects. */
  readonly byMethod: Readonly<Record<string, number>>;
  /** In its busiest second. */
  readonly peak: number;
}

export interface WorldResult {
  /** One for each request, warm-up included. The wait ends with the last byte. */
  readonly answers: readonly (readonly [outcome: RequestOutcome, waitMs: number])[];
  /** These are without the warm-up. */
  readonly objects: readonly ObjectCalls[];
  readonly account: Account;
}
