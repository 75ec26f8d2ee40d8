// The Directory's record of the staleness bound: how long an edge may serve a response from its memory without
// contacting the shard. After a change it also remembers the previous bound for a while, because edges may still hold
// responses under it.
import type { BoundUpdate } from '../../core/replication/state/client-requests.ts';
import { BOUND_MS } from '../../core/replication/state/limits.ts';
import type { MetaStore } from './meta-store.ts';

interface FormerBound {
  readonly boundMs: number;
  readonly until: number;
}

/** Far longer than edges take to learn of a change, and copies from before it take to expire. */
const FORMER_BOUND_TTL_MS = 10 * 60_000;

export class StalenessBounds {
  readonly #meta: MetaStore;

  constructor(meta: MetaStore) {
    this.#meta = meta;
  }

  /**
   * Returns the bound with the configuration version that set it, by which shards recognize the newer of two bounds.
   */
  current(): BoundUpdate {
    return (this.#meta.read('staleness') as BoundUpdate | undefined) ?? { boundMs: BOUND_MS, since: 0 };
  }

  /** Call it for each new version of the configuration. */
  update(boundMs: number, version: number, nowMs: number): void {
    if (boundMs === this.current().boundMs) return;
    const former: FormerBound = { boundMs: this.largestInUse(nowMs), until: nowMs + FORMER_BOUND_TTL_MS };
    this.#meta.write('formerStaleness', former);
    this.#meta.write('staleness', { boundMs, since: version });
  }

  largestInUse(nowMs: number): number {
    const former = this.#meta.read('formerStaleness') as FormerBound | undefined;
    return Math.max(
      this.current().boundMs,
      former !== undefined && nowMs < former.until ? former.boundMs : 0,
    );
  }
}
