// Computes and caches the diff between each configuration version and the one before it, for the dashboard. Versions
// never change, so each is compared once.
import { type ConfigDiff, diffConfigs } from '../../core/config/diff.ts';

/** Neighbouring versions share a document. More would only fill memory. */
const DOCUMENTS_KEPT = 2;

export class ConfigChanges {
  readonly #read: (version: number) => Promise<unknown>;
  #changes = new Map<number, Promise<ConfigDiff | null>>();
  #documents = new Map<number, unknown>();
  #queue: Promise<unknown> = Promise.resolve();

  /** `read`: the document of a version. */
  constructor(read: (version: number) => Promise<unknown>) {
    this.#read = read;
  }

  /**
   * Null if this version or the one before it cannot be read; a later call tries again. One request at a time, however
   * long the history is.
   */
  of(version: number): Promise<ConfigDiff | null> {
    const [changes, documents] = [this.#changes, this.#documents];
    const known = changes.get(version);
    if (known !== undefined) return known;
    const documentOf = async (wanted: number) => {
      const document = documents.get(wanted) ?? (await this.#read(wanted));
      documents.set(wanted, document);
      for (const old of [...documents.keys()].slice(0, -DOCUMENTS_KEPT)) documents.delete(old);
      return document;
    };
    const compared = this.#queue
      .then(async () => {
        const after = await documentOf(version);
        return diffConfigs(version === 1 ? {} : await documentOf(version - 1), after);
      })
      .catch(() => {
        changes.delete(version);
        return null;
      });
    changes.set(version, compared);
    this.#queue = compared;
    return compared;
  }

  /** Clears the cache, because the next session may not be allowed to see secrets. */
  clear(): void {
    this.#changes = new Map();
    this.#documents = new Map();
  }
}
