// Remembers URLs that were requested and not stored, for routes that cache a response only on the second request for
// its URL. They are only in memory: losing one costs another fetch, while a row for each would cost what such routes
// are meant to save.

import { LruMap } from '../../core/lru-map.ts';
import { mixHash } from '../../core/replication/state/digest.ts';

/** This takes a few MiB. */
const KEYS_MAX = 50_000;

export class MissedKeys {
  /**
   * The first requester by the key's hash, since URLs may be long. If two share a hash, the response is stored at once.
   */
  readonly #requesters = new LruMap<number, string>(KEYS_MAX);

  /**
   * Records the miss, and returns true if no other request is known to have missed this key. A requester whose reply
   * was lost retries, and is still the first. O(key).
   */
  isFirst(key: string, requester: string): boolean {
    const hash = mixHash(0, key);
    const first = this.#requesters.peek(hash) ?? requester;
    this.#requesters.set(hash, first);
    return first === requester;
  }
}
