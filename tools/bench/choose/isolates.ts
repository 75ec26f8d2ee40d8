// Simulated isolates. Each has the product's own state of the pool, and selects backends with the Worker's own code.
import type { Pool } from '../../../core/config/schema/schema.ts';
import { type Selection, selectBackend } from '../../../core/load-balancing/selection/select-backend.ts';
import type { Pinned } from '../../../core/load-balancing/selection/skip-reasons.ts';
import type { Random } from '../../../core/random.ts';
import { type SelectionContext, selectionInput } from '../../../worker/data-plane/pools/choose-backend.ts';
import type { EdgeSnapshot } from '../../../worker/isolate/edge-snapshot.ts';
import { PoolRegistry } from '../../../worker/isolate/pool-registry.ts';
import type { RuntimePool } from '../../../worker/isolate/runtime-pool.ts';

export interface SelectionRequest {
  readonly key: string;
  readonly pinned: Pinned | null;
}

const NAME = 'pool';

export class Isolates {
  readonly #snapshot: EdgeSnapshot;
  readonly #random: Random;
  readonly #pools: RuntimePool[] = [];
  readonly #tables: Map<string, unknown>;

  /**
   * @param unhealthy the id of a backend that has failed its health checks
   * @param tables the hash tables of earlier runs, which take long to build; new ones are added
   */
  constructor(pool: Pool, unhealthy: string | null, random: Random, tables = new Map<string, unknown>()) {
    const config = {
      ...pool,
      // A trace has each request's key already, so it is passed in the one field that needs no parsing.
      strategy: { ...pool.strategy, key: ['client-ip'] },
      ...(pool.health && { health: { ...pool.health, initial: 'healthy' } }),
    };
    const health = unhealthy === null ? {} : { [NAME]: { [unhealthy]: { state: 'unhealthy', since: 0 } } };
    // Selection reads nothing else of a snapshot.
    this.#snapshot = { config: { pools: { [NAME]: config } }, health } as unknown as EdgeSnapshot;
    this.#random = random;
    this.#tables = tables;
  }

  /** An isolate starts with its first request. */
  poolOf(isolate: number, nowMs: number): RuntimePool {
    this.#pools[isolate] ??= this.#start(nowMs);
    return this.#pools[isolate];
  }

  select(
    pool: RuntimePool,
    { key, pinned }: SelectionRequest,
    avoided: readonly number[],
    nowMs: number,
    isRefused = false,
  ): Selection {
    const context = { snapshot: this.#snapshot, clientIp: key } as SelectionContext;
    return selectBackend(
      selectionInput(context, pool, avoided, nowMs, pinned && { pool, pinned }, isRefused),
    );
  }

  #start(nowMs: number): RuntimePool {
    const registry = new PoolRegistry({ random: this.#random, now: () => nowMs, region: null });
    const pool = registry.get(this.#snapshot, NAME) as RuntimePool;
    if (!pool.balancer.usesKey) return pool;
    for (const [key, table] of this.#tables) pool.tables.set(key, table);
    if (this.#pools.length > 0) return pool;
    // A lookup builds the tables that are still missing.
    for (const { balancer } of pool.layers?.tiersFor(null) ?? [pool])
      balancer.scores('key', pool.viewAt(nowMs));
    for (const [key, table] of pool.tables) this.#tables.set(key, table);
    return pool;
  }
}
