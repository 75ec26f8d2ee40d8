// Stores the configured staleness bound, and larger earlier ones under which edges may still hold copies.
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

  /** With the version that set it, by which shards recognize the newer one. */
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
