// Spreads version numbers, to take load off the Directory (the singleton that stores the configuration). A replica
// tracks the newest versions of configuration, health and shard map that any caller has sent, and piggybacks them on
// its replies, so that an outdated edge learns of newer ones from the shards that it calls anyway. While it gets many
// calls, it also polls the Directory on behalf of all its edges. Its replies state how long ago that was, so the edges
// need not poll.
import { Backoff, isOverloaded, OVERLOAD_BACKOFF } from '../../core/overload/backoff.ts';
import { PROTOCOL_VERSION } from '../../core/replication/state/messages.ts';
import type { LatestVersions } from '../interfaces/directory.ts';
import type { EdgeHeader } from '../interfaces/shard-replica.ts';

/** The minimum time between two polls of the Directory. */
const POLL_INTERVAL_MS = 600;
/** If this object is called less often than edges poll the Directory themselves, it would save them nothing. */
const BUSY_MS = 1_200;
/** Polling starts after this many calls in a row, since one edge alone makes two: a lookup and a store. */
const BUSY_CALLS = 3;

export class NewestVersions {
  #newest: EdgeHeader = { protocol: PROTOCOL_VERSION, mapEpoch: 0, configVersion: 0, healthEpoch: 0 };
  readonly #poll: () => Promise<LatestVersions>;
  readonly #backoff = new Backoff({ next: Math.random });
  /** The number of calls in a row without a pause of `BUSY_MS`. */
  #calls = 0;
  #calledAt = Number.NEGATIVE_INFINITY;
  #polledAt = Number.NEGATIVE_INFINITY;
  /** When the last poll that the Directory replied to was sent. */
  #newestAt = Number.NEGATIVE_INFINITY;

  /** `poll` queries the Directory. No call waits for its reply. */
  constructor(poll: () => Promise<LatestVersions>) {
    this.#poll = poll;
  }

  current(nowMs: number): EdgeHeader {
    const newestAgoMs = nowMs - this.#newestAt;
    return newestAgoMs < BUSY_MS ? { ...this.#newest, newestAgoMs } : this.#newest;
  }

  /** Records the versions in a caller's header, and polls the Directory if that is due. */
  observe(header: EdgeHeader, nowMs: number): void {
    this.#merge(header);
    this.#calls = nowMs - this.#calledAt < BUSY_MS ? this.#calls + 1 : 1;
    this.#calledAt = nowMs;
    if (this.#calls < BUSY_CALLS || nowMs - this.#polledAt < POLL_INTERVAL_MS) return;
    if (this.#backoff.leftMs(nowMs) > 0) return;
    this.#polledAt = nowMs;
    this.#poll().then(
      (newest) => {
        this.#backoff.recordSuccess();
        this.#merge(newest);
        this.#newestAt = Math.max(this.#newestAt, nowMs);
      },
      // Edges that get no age poll the Directory themselves.
      (error) => {
        if (isOverloaded(error)) this.#backoff.recordFailure(this.#calledAt, OVERLOAD_BACKOFF);
      },
    );
  }

  #merge({ mapEpoch, configVersion, healthEpoch }: LatestVersions): void {
    const known = this.#newest;
    const isNewer =
      mapEpoch > known.mapEpoch || configVersion > known.configVersion || healthEpoch > known.healthEpoch;
    if (!isNewer) return;
    this.#newest = {
      protocol: PROTOCOL_VERSION,
      mapEpoch: Math.max(mapEpoch, known.mapEpoch),
      configVersion: Math.max(configVersion, known.configVersion),
      healthEpoch: Math.max(healthEpoch, known.healthEpoch),
    };
  }
}
