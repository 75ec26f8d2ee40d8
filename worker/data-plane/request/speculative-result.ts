// Holds the result of a speculative cache lookup, which speculative-lookup.ts sends while its request still waits
// for the configuration check, so that the two take one round trip. That lookup caches nothing. Its result is used only
// if the request, once it is routed by the checked configuration and has passed its rules, would send the same lookup
// to the same shard.

import { jsonEquals } from '../../../core/config/values/json.ts';
import type { ShardMap } from '../../../durable-objects/interfaces/directory.ts';
import { discard } from '../../../runtime/discard.ts';
import { within } from '../../../runtime/waiting.ts';
import type { Lookup, LookupOptions } from '../../shards/cache-client.ts';
import { groupOfKey } from '../../shards/group-of-key.ts';
import type { ShardFailure } from '../../shards/shard-call.ts';
import { stageState } from './stage-state.ts';

export interface LookupResult {
  readonly lookup: Lookup | ShardFailure;
  readonly sentAt: number;
}

export interface CompletedSpeculativeLookup extends LookupResult {
  readonly signature: object;
  readonly options: LookupOptions;
  /** Does nothing if the lookup got no lease. */
  releaseLease(): void;
}

/** Other requests wait for a lease, so it is kept only this long for a request that still lacks its configuration. */
const LEASE_HOLD_MS = 250;

/** Everything that determines the result of a lookup. */
export function lookupSignature(map: ShardMap, options: LookupOptions): object {
  const { key, method, fields, keyParts, isAlias, fallback, policy, chunksAbove } = options;
  return [
    groupOfKey(map, key),
    key,
    method,
    fields,
    keyParts,
    isAlias,
    fallback,
    policy,
    options.readOptions,
    chunksAbove,
    options.storesFromSecond,
    options.crawlThreshold,
  ];
}

export class SpeculativeLookup {
  readonly #pending: Promise<CompletedSpeculativeLookup | null>;
  #isConsumed = false;
  #onConsumed = (): void => {};
  /** Set if a stale hit was taken, whose refresh needs the lease that this lookup did not request. */
  staleOptions: LookupOptions | null = null;

  /** `pending` resolves with null if no lookup was sent. If it rejects, the request does its lookup as usual. */
  constructor(pending: Promise<CompletedSpeculativeLookup | null>) {
    this.#pending = pending.catch(() => null);
  }

  /** Drops a result with a lease unless it is taken soon. Pass this to `waitUntil`, since the client may leave. */
  async expireLease(): Promise<void> {
    const lookup = (await this.#pending)?.lookup;
    // Nobody waits for a response that will not be stored.
    if (this.#isConsumed || lookup?.type !== 'decision' || !lookup.lease || lookup.isFirst) return;
    await within(
      new Promise<void>((resolve) => {
        this.#onConsumed = resolve;
      }),
      LEASE_HOLD_MS,
    );
    this.drop();
  }

  async hasLease(): Promise<boolean> {
    const lookup = (await this.#pending)?.lookup;
    return !this.#isConsumed && lookup?.type === 'decision' && Boolean(lookup.lease);
  }

  /**
   * Returns the result at most once. Returns null if the shard must be queried: the lookup differs, or the shard
   * replied with a miss and no lease.
   */
  async take(signature: object): Promise<LookupResult | null> {
    if (this.#isConsumed) return null;
    this.#isConsumed = true;
    this.#onConsumed();
    const completed = await this.#pending;
    if (completed === null || !jsonEquals(completed.signature, signature) || !isFinal(completed.lookup)) {
      abandon(completed);
      return null;
    }
    if (isStaleHit(completed.lookup) && !completed.options.wantLease) this.staleOptions = completed.options;
    return completed;
  }

  /** Call when the request ends. */
  drop(): void {
    if (!this.#isConsumed) void this.#pending.then(abandon);
    this.#isConsumed = true;
    this.#onConsumed();
  }
}

/** Set only if the request has waited for the configuration. */
export const speculativeLookups = stageState<SpeculativeLookup>();

/** True for a hit, a miss with the lease, or a shard failure: none needs a second lookup. */
function isFinal(lookup: Lookup | ShardFailure): boolean {
  return lookup.type !== 'decision' || lookup.decision.type === 'hit' || Boolean(lookup.lease);
}

function isStaleHit(lookup: Lookup | ShardFailure): boolean {
  return lookup.type === 'decision' && lookup.decision.type === 'hit' && lookup.decision.refresh;
}

function abandon(completed: CompletedSpeculativeLookup | null): void {
  completed?.releaseLease();
  if (completed?.lookup.type === 'decision') discard(completed.lookup.body);
}
