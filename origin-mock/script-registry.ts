// The scripts of an origin that takes them unvalidated, from code in its own process.
import { parseScript } from './script.ts';
import { ScriptList } from './script-list.ts';

export { covers, type ScriptedRequest } from './script-list.ts';

export class ScriptRegistry extends ScriptList {
  /** Appends scripts. If one is invalid, throws an error that explains why and adds none. */
  override add(...inputs: readonly unknown[]): void {
    super.add(...inputs.map(parseScript));
  }

  /** Throws the same messages as `add`, but adds nothing. */
  check(...inputs: readonly unknown[]): void {
    inputs.forEach(parseScript);
  }
}
