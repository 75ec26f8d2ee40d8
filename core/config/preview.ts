// Previews, for a dry run, how a configuration change would redistribute load-balancing hash keys among the backends of
// each pool.
import type { Config, Pool } from './schema/schema.ts';

export interface PoolPreview {
  /** 0–1: the share of the keys that would move to another backend. */
  readonly keysMovedRatio: number;
  /**
   * The largest ratio of a backend's actual share to its weighted share; 1 is a perfect balance. Null if no backend
   * takes requests.
   */
  readonly maxShareBefore: number | null;
  readonly maxShareAfter: number | null;
  /** The figures are estimates, because the pool's hash tables would cost too much to build. */
  readonly isEstimate?: true;
}

export interface ConfigPreview {
  readonly pools: Record<string, PoolPreview>;
}

/**
 * Computes how the keys of one pool move; null = there is no such pool. A parameter, because core/config does not
 * know about balancing.
 */
export type PreviewPool = (before: Pool | null, after: Pool | null) => PoolPreview;

/** Covers every pool that exists before or after the change. */
export function previewConfig(before: Config, after: Config, previewPool: PreviewPool): ConfigPreview {
  const names = new Set([...Object.keys(before.pools), ...Object.keys(after.pools)]);
  return {
    pools: Object.fromEntries(
      [...names].map((name) => [name, previewPool(ownPool(before, name), ownPool(after, name))]),
    ),
  };
}

function ownPool(config: Config, name: string): Pool | null {
  return (Object.hasOwn(config.pools, name) ? config.pools[name] : undefined) ?? null;
}
