// The current configuration with its defaults. It is kept in memory, since every edge asks for it every second, and
// in the storage if parsing the document again would take long.
import { type PackedConfig, packConfig, unpackConfig } from '../../core/config/packed-config.ts';
import type { Config } from '../../core/config/schema/schema.ts';
import type { ShardsOfState } from '../../core/config/validate/shards-of-state.ts';
import { ParsedConfigStore } from './parsed-config.ts';
import type { VersionStore } from './version-store.ts';

type ConfigRules = typeof import('./config-rules.ts');

interface Current {
  readonly version: number;
  readonly config: Config;
}

export interface CurrentConfigParts {
  readonly sql: SqlStorage;
  readonly versions: VersionStore;
  /** Available from the first call on. */
  rules(): ConfigRules;
  /** The shards of the state. What a document says about shards counts only when the state is created. */
  shards(): ShardsOfState;
}

export class CurrentConfig {
  readonly #parts: CurrentConfigParts;
  readonly #kept: ParsedConfigStore;
  #known: Current | null = null;

  constructor(parts: CurrentConfigParts) {
    this.#parts = parts;
    this.#kept = new ParsedConfigStore(parts.sql, () => parts.rules().parserMark());
  }

  /** Throws if another release stored the configuration and this one cannot use it. */
  get(): Current {
    const { version, config: document } = this.#parts.versions.current();
    if (this.#known?.version === version) return this.#known;
    const kept = this.#kept.read(version);
    if (kept !== null) return this.#remember(version, kept);
    const parsed = this.#parts.rules().parseConfig(document);
    if (!parsed.ok) {
      const first = parsed.errors[0];
      throw new Error(
        `Cannot use configuration version ${version}: ${first?.path} ${first?.message}; put or roll back to another`,
      );
    }
    return this.keep(version, parsed.config);
  }

  /** The basis of a change. It is empty if the current version cannot be used, so that it can be replaced. */
  orEmpty(): Config {
    try {
      return this.get().config;
    } catch {
      return this.#parts.rules().defaultConfig();
    }
  }

  keep(version: number, config: Config): Current {
    const packed = packConfig(config);
    this.#kept.keep(version, packed);
    return this.#remember(version, packed);
  }

  #remember(version: number, packed: PackedConfig): Current {
    this.#known = { version, config: { ...unpackConfig(packed), shards: this.#parts.shards() } };
    return this.#known;
  }
}
