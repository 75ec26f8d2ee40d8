// Holds the result of a speculative cache lookup, which speculative-lookup.ts sends while its request still waits
// for the configuration check, so that a hit takes one round trip instead of two. That lookup takes no lease and caches
// nothing. Its result is used only if the request, once it is routed by the checked configuration and has passed its
// rules, would send the same lookup to the same shard.
import { jsonEquals } from '../../../core/config/values/json.ts';
import type { ShardMap } from '../../../durable-objects/interfaces/directory.ts';
import { discard } from '../../../runtime/discard.ts';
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
}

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
  ];
}

export class SpeculativeLookup {
  readonly #pending: Promise<CompletedSpeculativeLookup | null>;
  #isConsumed = false;
  /** Set if a stale hit was taken, whose refresh needs the lease that this lookup did not request. */
  staleOptions: LookupOptions | null = null;

  /** `pending` resolves with null if no lookup was sent. If it rejects, the request does its lookup as usual. */
  constructor(pending: Promise<CompletedSpeculativeLookup | null>) {
    this.#pending = pending.catch(() => null);
  }

  /**
   * Returns the result at most once. Returns null if the shard must be queried: the lookup differs, or the shard
   * replied with a miss.
   */
  async take(signature: object): Promise<LookupResult | null> {
    if (this.#isConsumed) return null;
    this.#isConsumed = true;
    const completed = await this.#pending;
    if (completed === null || !jsonEquals(completed.signature, signature) || !isFinal(completed.lookup)) {
      discardBody(completed);
      return null;
    }
    if (isStaleHit(completed.lookup)) this.staleOptions = completed.options;
    return completed;
  }

  /** Call when the request ends. */
  drop(): void {
    if (!this.#isConsumed) void this.#pending.then(discardBody);
    this.#isConsumed = true;
  }
}

/** Set only if the request has waited for the configuration. */
export const speculativeLookups = stageState<SpeculativeLookup>();

/** True for a hit or a shard failure: neither needs a second lookup. */
function isFinal(lookup: Lookup | ShardFailure): boolean {
  return lookup.type !== 'decision' || lookup.decision.type === 'hit';
}

function isStaleHit(lookup: Lookup | ShardFailure): boolean {
  return lookup.type === 'decision' && lookup.decision.type === 'hit' && lookup.decision.refresh;
}

function discardBody(completed: LookupResult | null): void {
  if (completed?.lookup.type === 'decision') discard(completed.lookup.body);
}
