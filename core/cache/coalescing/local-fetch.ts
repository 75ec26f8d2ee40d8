// A fetch that this isolate makes, as seen by the coalesced requests that wait for it: whether it is still running, and
// its response.

import type { StoredResponse } from '../stored-response.ts';
import type { SharedBody } from './shared-body.ts';

/** Equals the time after which a lease expires without a heartbeat. A running fetch sends heartbeats more often. */
const HEARTBEAT_TIMEOUT_MS = 4_000;
/** The longest time from the last byte until the write to the cache (the fill) reports that it has finished. */
const FILL_TIMEOUT_MS = 10_000;

/** The response as it will be stored. */
export interface SharedResponse {
  readonly stored: StoredResponse;
  readonly body: SharedBody | Uint8Array;
}

export class LocalFetch {
  /** The id of the lease by which the shard allowed this fetch. */
  readonly fetchId: string;
  #isOver = false;
  #response: SharedResponse | null = null;
  #lastSeenAt: number;

  constructor(fetchId: string, nowMs: number) {
    this.fetchId = fetchId;
    this.#lastSeenAt = nowMs;
  }

  /** Null until the response arrives. */
  get response(): SharedResponse | null {
    return this.#response;
  }

  /** The fetch has failed, or its response is stored. No request joins it any more, and its body is released. */
  end(): void {
    this.#isOver = true;
    this.#response = null;
  }

  heartbeat(nowMs: number): void {
    this.#lastSeenAt = nowMs;
  }

  share(response: SharedResponse, nowMs: number): void {
    this.#response = response;
    this.#lastSeenAt = nowMs;
  }

  /** True if it is worth waiting for and may be joined. */
  isAlive(nowMs: number): boolean {
    if (this.#isOver) return false;
    const body = this.#response?.body;
    if (body === undefined) return nowMs - this.#lastSeenAt < HEARTBEAT_TIMEOUT_MS;
    if (!(body instanceof Uint8Array)) {
      if (!body.isKept || body.end === 'cut') return false;
      if (body.end === 'open') return body.isAlive(nowMs);
    }
    return nowMs - this.#lastSeenAt < FILL_TIMEOUT_MS;
  }
}
