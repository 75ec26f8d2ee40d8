// The reference model of one key-value entry: what each step does to it, according to the manual. It imports nothing of
// the product.
import type { Condition, Operation, SeenEntry, Step, Write } from './history.ts';

export interface ModelEntry {
  readonly value: string;
  /** null: no client received the result of its write. */
  readonly etag: string | null;
  readonly tags: readonly string[];
  /** The entry expires between these instants. */
  readonly endsFrom: number;
  readonly endsBy: number;
}

/** Logged time may be this far from a group's clock. */
const SLACK_MS = 50;

const FOR_EVER = { endsFrom: Infinity, endsBy: Infinity };

export class EntryModel {
  /** `KEY ETAG` of all writes whose result is known. */
  readonly #observedEtags: ReadonlySet<string>;
  readonly #calmAt: number;

  constructor(observedEtags: ReadonlySet<string>, calmAt: number) {
    this.#observedEtags = observedEtags;
    this.#calmAt = calmAt;
  }

  /** The entry after the step; undefined if the step cannot have run against this entry. */
  apply(entry: ModelEntry | null, step: Step, operation: Operation): ModelEntry | null | undefined {
    if (step.type === 'purge') return step.tag === null || entry?.tags.includes(step.tag) ? null : entry;
    if (entry !== null && entry.endsBy < operation.from) return undefined;
    if (step.type === 'get') return this.#shows(entry, step.key, step.seen, operation) ? entry : undefined;
    const { result } = step;
    if (!this.#holds(entry, step.key, step.condition)) return undefined;
    if (result?.existed !== undefined && result.existed !== (entry !== null)) return undefined;
    return this.#written(entry, step, operation);
  }

  #written(entry: ModelEntry | null, step: Write, operation: Operation): ModelEntry | null | undefined {
    const etag = step.result?.etag ?? null;
    switch (step.type) {
      case 'put':
        return { value: step.value, etag, tags: step.tags, ...this.#expiry(entry, step.ttlMs, operation) };
      case 'delete':
        return null;
      case 'touch':
        if (entry === null) return null;
        if (etag !== null && !this.#has(entry, step.key, etag)) return undefined;
        return step.ttlMs === 'keep' ? entry : { ...entry, ...this.#expiry(entry, step.ttlMs, operation) };
      case 'increment': {
        const sum = Number(entry?.value ?? 0) + step.by;
        if (step.result?.sum !== undefined && step.result.sum !== sum) return undefined;
        return { ...(entry ?? { tags: [], ...FOR_EVER }), value: String(sum), etag };
      }
    }
  }

  #expiry(
    entry: ModelEntry | null,
    ttlMs: number | null | 'keep',
    { from, until }: Operation,
  ): typeof FOR_EVER {
    if (ttlMs === 'keep' && entry !== null) return { endsFrom: entry.endsFrom, endsBy: entry.endsBy };
    if (typeof ttlMs !== 'number') return FOR_EVER;
    // A TTL that moves to another group does not count the time in transit.
    return {
      endsFrom: from + ttlMs - SLACK_MS,
      endsBy: Math.max(until ?? 0, this.#calmAt) + ttlMs + SLACK_MS,
    };
  }

  #shows(entry: ModelEntry | null, key: string, seen: SeenEntry | null, { kind, until }: Operation): boolean {
    if (entry === null) return seen === null;
    // A lagging replica may expire an entry whose TTL has been renewed since.
    if (seen === null) return kind !== 'strict' && kind !== 'export' && entry.endsFrom <= (until ?? Infinity);
    if (seen.value !== undefined && seen.value !== entry.value) return false;
    return seen.etag === undefined || this.#has(entry, key, seen.etag);
  }

  #holds(entry: ModelEntry | null, key: string, condition: Condition | undefined): boolean {
    if (condition === undefined) return true;
    return condition.type === 'absent'
      ? entry === null
      : entry !== null && this.#has(entry, key, condition.etag);
  }

  #has(entry: ModelEntry, key: string, etag: string): boolean {
    return entry.etag === null ? !this.#observedEtags.has(`${key} ${etag}`) : entry.etag === etag;
  }
}
