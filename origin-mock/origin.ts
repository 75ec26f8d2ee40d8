// Creates a scripted origin, without its sockets, that validates the scripts it is given.

import { assembleOrigin, type OriginWith } from './assemble-origin.ts';
import { parseScript } from './script.ts';
import { ScriptList } from './script-list.ts';

/** Takes its scripts unvalidated, from code in its own process. */
class ScriptRegistry extends ScriptList {
  /** Appends scripts. If one is invalid, throws an error that explains why and adds none. */
  override add(...inputs: readonly unknown[]): void {
    super.add(...inputs.map(parseScript));
  }
}

export type Origin = OriginWith<ScriptRegistry>;

export interface OriginParts {
  readonly name: string;
  readonly seed?: number;
  /** The clock for scripts with `during`; by default the runtime's clock. */
  readonly now?: () => number;
}

/** `seed` decides all random latencies and errors: with the same scripts and requests, an origin behaves the same. */
export function createOrigin({ name, seed = 1, now = () => performance.now() }: OriginParts): Origin {
  return assembleOrigin(name, new ScriptRegistry(seed, now));
}
