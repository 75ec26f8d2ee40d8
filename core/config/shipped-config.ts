// Holds a configuration that is bundled with the Worker's code, as opposed to one sent through the admin API. The main
// module sets it while it loads, and the Directory (the singleton object that stores the configuration), which runs the
// same module, applies it.
import { hashKey } from '../sharding/key-hash.ts';
import { isJsonObject } from './values/json.ts';

export class ShippedConfig {
  #text: string | null = null;
  #digest: string | null = null;

  /** Throws if it is not a JSON object. It is not validated here: every isolate would have to load the schema. */
  set(document: unknown): void {
    if (!isJsonObject(document)) {
      throw new TypeError(
        'Cannot ship the configuration: it must be an object, such as an imported JSON file',
      );
    }
    this.#text = JSON.stringify({ ...document, $schema: undefined });
    this.#digest = null;
  }

  document(): unknown {
    return this.#text === null ? undefined : JSON.parse(this.#text);
  }

  /**
   * Returns a hash of the configuration, or null if none ships. The hash is stored to detect changes, so it must be
   * computed the same way in every release, or an upgrade would undo changes made through the API.
   */
  digest(): string | null {
    if (this.#text !== null && this.#digest === null) {
      const text = JSON.stringify(JSON.parse(this.#text, withSortedKeys));
      this.#digest = `${hashKey(text, 1)}-${hashKey(text, 2)}`;
    }
    return this.#digest;
  }
}

function withSortedKeys(_key: string, value: unknown): unknown {
  if (!isJsonObject(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}

/** The configuration that ships with this Worker. */
export const SHIPPED_CONFIG = new ShippedConfig();
