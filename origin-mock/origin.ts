// Creates a scripted origin, without its sockets, that validates the scripts it is given.
import { assembleOrigin, type OriginWith } from './assemble-origin.ts';
import { ScriptRegistry } from './script-registry.ts';

export { BODY_KEPT_BYTES, CONTROL_PREFIX, isControl } from './assemble-origin.ts';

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
