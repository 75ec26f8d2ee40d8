// The reference model of one key-value entry: what each step does to it, according to the manual. It imports nothing of
// the product.
import type { Condition, Operation, Seen, Step, Write } from './history.ts';

export interface Pair {
  readonly value: string;
  /** null: no client received the result of its write. */
  readonly etag: string | null;
  readonly tags: readonly string[];
  /** Its lifetime ends between these instants. */
  readonly endsFrom: number;
  readonly endsBy: number;
}

/** Logged time may be this far from a group's clock. */
const SLACK_MS = 50;

const FOR_EVER = { endsFrom: Infinity, endsBy: Infinity };

export class PairModel {
  /** `KEY ETAG` of all writes whose result is known. */
  readonly #observedEtags: ReadonlySet<string>;
  readonly #calmAt: number;

  constructor(observedEtags: ReadonlySet<string>, calmAt: number) {
    this.#observedEtags = observedEtags;
    this.#calmAt = calmAt;
  }

  /** The pair after the step; undefined if the step cannot have met this pair. */
  apply(pair: Pair | null, step: Step, operation: Operation): Pair | null | undefined {
    if (step.type === 'purge') return step.tag === null || pair?.tags.includes(step.tag) ? null : pair;
    if (pair !== null && pair.endsBy < operation.from) return undefined;
    if (step.type === 'get') return this.#shows(pair, step.key, step.seen, operation) ? pair : undefined;
    const { result } = step;
    if (!this.#holds(pair, step.key, step.condition)) return undefined;
    if (result?.existed !== undefined && result.existed !== (pair !== null)) return undefined;
    return this.#written(pair, step, operation);
  }

  #written(pair: Pair | null, step: Write, operation: Operation): Pair | null | undefined {
    const etag = step.result?.etag ?? null;
    switch (step.type) {
      case 'put':
        return { value: step.value, etag, tags: step.tags, ...this.#expiry(pair, step.ttlMs, operation) };
      case 'delete':
        return null;
      case 'touch':
        if (pair === null) return null;
        if (etag !== null && !this.#has(pair, step.key, etag)) return undefined;
        return step.ttlMs === 'keep' ? pair : { ...pair, ...this.#expiry(pair, step.ttlMs, operation) };
      case 'increment': {
        const sum = Number(pair?.value ?? 0) + step.by;
        if (step.result?.sum !== undefined && step.result.sum !== sum) return undefined;
        return { ...(pair ?? { tags: [], ...FOR_EVER }), value: String(sum), etag };
      }
    }
  }

  #expiry(pair: Pair | null, ttlMs: number | null | 'keep', { from, until }: Operation): typeof FOR_EVER {
    if (ttlMs === 'keep' && pair !== null) return { endsFrom: pair.endsFrom, endsBy: pair.endsBy };
    if (typeof ttlMs !== 'number') return FOR_EVER;
    // A lifetime that moves to another group does not count the time on the way.
    return {
      endsFrom: from + ttlMs - SLACK_MS,
      endsBy: Math.max(until ?? 0, this.#calmAt) + ttlMs + SLACK_MS,
    };
  }

  #shows(pair: Pair | null, key: string, seen: Seen | null, { kind, until }: Operation): boolean {
    if (pair === null) return seen === null;
    // A replica that lags lets a pair expire whose lifetime has been renewed since.
    if (seen === null) return kind !== 'strict' && kind !== 'export' && pair.endsFrom <= (until ?? Infinity);
    if (seen.value !== undefined && seen.value !== pair.value) return false;
    return seen.etag === undefined || this.#has(pair, key, seen.etag);
  }

  #holds(pair: Pair | null, key: string, condition: Condition | undefined): boolean {
    if (condition === undefined) return true;
    return condition.type === 'absent'
      ? pair === null
      : pair !== null && this.#has(pair, key, condition.etag);
  }

  #has(pair: Pair, key: string, etag: string): boolean {
    return pair.etag === null ? !this.#observedEtags.has(`${key} ${etag}`) : pair.etag === etag;
  }
}
