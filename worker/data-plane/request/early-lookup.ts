// A speculative lookup, sent while its request still waits for the configuration check, so that a hit takes one round
// trip instead of two. It takes no lease and stores no copy. Its result is used only if the request, once it is routed
// by the checked configuration and has passed its rules, would send the same lookup to the same group.
import { jsonEquals } from '../../../core/config/schema/json.ts';
import type { ShardMap } from '../../../durable-objects/interfaces/directory.ts';
import { discard } from '../../../runtime/discard.ts';
import type { Lookup, LookupWish } from '../../shards/cache-client.ts';
import { groupOfKey } from '../../shards/group-of-key.ts';
import type { ShardFailure } from '../../shards/shard-call.ts';

export interface EarlyResult {
  readonly lookup: Lookup | ShardFailure;
  readonly askedAt: number;
}

export interface EarlyAsked extends EarlyResult {
  readonly question: object;
  readonly wish: LookupWish;
}

/** All that decides what a lookup finds. */
export function questionOf(map: ShardMap, wish: LookupWish): object {
  const { key, method, fields, keyParts, isAlias, fallback, policy, chunksAbove } = wish;
  return [
    groupOfKey(map, key),
    key,
    method,
    fields,
    keyParts,
    isAlias,
    fallback,
    policy,
    wish.wish,
    chunksAbove,
  ];
}

export class EarlyLookup {
  readonly #asked: Promise<EarlyAsked | null>;
  #isSpent = false;
  /** Set if a stale hit was taken, whose refresh needs the lease that this lookup did not ask for. */
  staleWish: LookupWish | null = null;

  /** `asked`: null if nothing was asked. If it rejects, the request asks as usual. */
  constructor(asked: Promise<EarlyAsked | null>) {
    this.#asked = asked.catch(() => null);
  }

  /** Returns null if the shard must be queried: the lookup differs, or the result is not a hit. */
  async take(question: object): Promise<EarlyResult | null> {
    if (this.#isSpent) return null;
    this.#isSpent = true;
    const asked = await this.#asked;
    if (asked === null || !jsonEquals(asked.question, question) || !isFinal(asked.lookup)) {
      discardBody(asked);
      return null;
    }
    if (isStaleHit(asked.lookup)) this.staleWish = asked.wish;
    return asked;
  }

  /** Call when the request ends. */
  drop(): void {
    if (!this.#isSpent) void this.#asked.then(discardBody);
    this.#isSpent = true;
  }
}

/** A shard that has just failed is not waited for twice. */
function isFinal(lookup: Lookup | ShardFailure): boolean {
  return lookup.type !== 'decision' || lookup.decision.type === 'hit';
}

function isStaleHit(lookup: Lookup | ShardFailure): boolean {
  return lookup.type === 'decision' && lookup.decision.type === 'hit' && lookup.decision.refresh;
}

function discardBody(asked: EarlyResult | null): void {
  if (asked?.lookup.type === 'decision') discard(asked.lookup.body);
}
