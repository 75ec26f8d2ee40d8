// Remembers the URLs that recently missed, by hash, with the request that missed first. They are in memory: losing
// one costs another fetch, while a row for each would cost what admission is meant to save. If two URLs share a hash,
// the later one counts as requested before, and is stored at once.
import { hashKey } from '../../sharding/key-hash.ts';

/**
 * What the first miss led to. `stored`, `watched` and `crawled` count towards a crawl, and a later request for the last
 * two counts against it. `deferred` is for `storeOnSecondRequest`. `known` has been requested again.
 */
const FATES = ['known', 'stored', 'watched', 'crawled', 'deferred'] as const;
export type Fate = (typeof FATES)[number];

/** Two generations of this size take up to 2 MiB. */
export const GENERATION_SIZE = 50_000;
const FATE_BITS = 3;
const FATE_MASK = (1 << FATE_BITS) - 1;

/** 30 bits, which V8 stores without allocating. O(key). */
export const urlHashOf = (key: string): number => hashKey(key) >>> 2;

const requesterBits = (requester: string): number => urlHashOf(requester) & ~FATE_MASK;

export class MissedUrls {
  #young = new Map<number, number>();
  #old = new Map<number, number>();

  fateOf(hash: number): Fate | undefined {
    const entry = this.#entryOf(hash);
    return entry === undefined ? undefined : FATES[entry & FATE_MASK];
  }

  isFirstRequester(hash: number, requester: string): boolean {
    return ((this.#entryOf(hash) ?? -1) & ~FATE_MASK) === requesterBits(requester);
  }

  set(hash: number, fate: Fate, requester = ''): void {
    if (this.#young.size >= GENERATION_SIZE) {
      this.#old = this.#young;
      this.#young = new Map();
    }
    this.#young.set(hash, requesterBits(requester) | FATES.indexOf(fate));
  }

  #entryOf(hash: number): number | undefined {
    return this.#young.get(hash) ?? this.#old.get(hash);
  }
}
