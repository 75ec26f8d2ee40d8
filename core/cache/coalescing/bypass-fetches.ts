// Request coalescing while the shard that stores a URL is unreachable: an isolate makes one origin fetch at a time for
// a URL and variant.
//
// Only the shard knows of purges, but a fetch reflects every purge that was confirmed before it began. So it may serve
// the requests that had arrived by then, at any consistency level, and bounded-staleness reads that arrive within their
// bound.

import { matchesSelecting, selectingFields } from '../../http/caching/vary.ts';
import type { Fields } from '../../http/fields.ts';
import { LocalFetch, type SharedResponse } from './local-fetch.ts';

/** Beyond these limits, requests are not coalesced. */
const URLS_MAX = 4_096;
const VARIANTS_MAX = 64;

export interface Waiter {
  /** Equal for requests that differ only in what Vary selects. */
  readonly id: string;
  readonly fields: Fields;
  /** From `arrive`. */
  readonly arrivalNumber: number;
  /**
   * The waiter accepts a fetch that began after this time, even if that was before it arrived. Infinity disables this.
   */
  readonly acceptsAfter: number;
}

export class BypassFetch extends LocalFetch {
  readonly leader: Waiter;
  readonly beganAt: number;
  /** Requests up to this number had arrived when the fetch began. */
  readonly #arrivals: number;
  /** Kept after the fetch ends, for waiters that have yet to poll. */
  completed: SharedResponse | null = null;

  constructor(leader: Waiter, arrivals: number, nowMs: number) {
    super(leader.id, nowMs);
    this.leader = leader;
    this.beganAt = nowMs;
    this.#arrivals = arrivals;
  }

  /** Null if there is no response yet, or a purge that the waiter must see may have come after the fetch began. */
  responseFor({ arrivalNumber, acceptsAfter }: Waiter, nowMs: number): SharedResponse | null {
    if (arrivalNumber > this.#arrivals && this.beganAt <= acceptsAfter) return null;
    return this.completed ?? (this.isAlive(nowMs) ? this.response : null);
  }
}

interface UrlFetches {
  /** Header names in the Vary of the latest response. */
  vary: readonly string[];
  fetches: BypassFetch[];
}

export class BypassFetches {
  readonly #urls = new Map<string, UrlFetches>();
  #arrivals = 0;

  arrive(): number {
    return ++this.#arrivals;
  }

  /** The running fetch of the waiter's variant. O(variants × fields). */
  find(waiter: Waiter, nowMs: number): BypassFetch | null {
    const url = this.#urls.get(waiter.id);
    if (url === undefined) return null;
    url.fetches = url.fetches.filter((running) => running.isAlive(nowMs));
    const variant = selectingFields(url.vary, waiter.fields);
    return url.fetches.find(({ leader }) => matchesSelecting(variant, leader.fields)) ?? null;
  }

  /**
   * Returns the fetch to wait for, or starts a new one that the waiter leads. Returns null if too many are running; the
   * request is then not coalesced.
   */
  join(waiter: Waiter, nowMs: number): BypassFetch | null {
    const running = this.find(waiter, nowMs);
    const url = this.#urls.get(waiter.id) ?? this.#add(waiter.id, nowMs);
    if (running !== null || url === null || url.fetches.length >= VARIANTS_MAX) return running;
    const begun = new BypassFetch(waiter, this.#arrivals, nowMs);
    url.fetches.push(begun);
    return begun;
  }

  share(running: BypassFetch, response: SharedResponse, nowMs: number): void {
    running.share(response, nowMs);
    const url = this.#urls.get(running.leader.id);
    if (url !== undefined) url.vary = response.stored.vary.map(([name]) => name);
  }

  /** From here on only its waiters refer to the fetch, so its body is freed with them. */
  end(running: BypassFetch, body: Uint8Array | null): void {
    if (body !== null && running.response !== null) running.completed = { ...running.response, body };
    running.end();
    const url = this.#urls.get(running.leader.id);
    if (url === undefined) return;
    url.fetches = url.fetches.filter((other) => other !== running);
    if (url.fetches.length === 0 && url.vary.length === 0) this.#urls.delete(running.leader.id);
  }

  #add(id: string, nowMs: number): UrlFetches | null {
    if (this.#urls.size >= URLS_MAX) {
      for (const [other, { fetches }] of this.#urls) {
        if (!fetches.some((running) => running.isAlive(nowMs))) this.#urls.delete(other);
      }
      if (this.#urls.size >= URLS_MAX) return null;
    }
    const url = { vary: [], fetches: [] };
    this.#urls.set(id, url);
    return url;
  }
}
