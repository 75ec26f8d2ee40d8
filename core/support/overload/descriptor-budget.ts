// Decides when a workerd process has no file descriptors left for further connections. workerd accepts connections
// without a limit, and exits when `accept` finds no free descriptor.
//
// The number of descriptors is cheap to read, but does not say how many belong to clients. Only a census of the
// port's connections shows that, and under load a census takes some hundred milliseconds. Until the next census, all
// new descriptors count as those of clients. So do the connections in the accept queue, which is cheap to read too.

const DESCRIPTORS_PER_SOCKET = 2;
/** Any open connection may send a request, which needs a socket to the backend. */
const DESCRIPTORS_PER_CONNECTION = 2 * DESCRIPTORS_PER_SOCKET;
/** The reserve is for database files, admin calls, and the connections that arrive between two checks. */
const RESERVE = { descriptors: 1_024, ratio: 0.1 };
/** How fast an idle workerd accepts connections. */
const ACCEPTS_PER_MS_MAX = 25;
const CHECK_MS_MIN = 5;
/** A process with a smaller share of its usable descriptors is too far from its limit to need a census. */
const CROWDED_RATIO = 1 / 4;
const CENSUS_AGE_MS_MAX = 1_000;

const reserveOf = (limit: number): number => Math.min(limit / 2, RESERVE.ratio * limit + RESERVE.descriptors);
const usableOf = (limit: number): number => (Number.isFinite(limit) ? limit - reserveOf(limit) : limit);

/** How many client connections a process takes with this limit on its descriptors. */
export const connectionsMaxOf = (limit: number): number =>
  Math.floor(usableOf(limit) / DESCRIPTORS_PER_CONNECTION);

/** The length of a process's accept queue. A process that is not crowded has room for all of it. */
export const queuedMaxOf = (limit: number): number => Math.ceil(connectionsMaxOf(limit) / 2);

/** The open descriptors of a process at one time. */
export interface Sample {
  readonly nowMs: number;
  readonly descriptors: number;
}

/** The client connections of a process, by the kernel's tables. */
export interface Census extends Sample {
  readonly accepted: number;
}

const NO_CENSUS: Census = { nowMs: 0, descriptors: 0, accepted: 0 };

export class DescriptorBudget {
  readonly #usable: number;
  readonly #connectionsMax: number;
  #last: Sample = NO_CENSUS;
  #census = NO_CENSUS;
  /** A busy workerd leaves connections in the accept queue for a while, and then accepts all at once. */
  #queued = 0;

  constructor(limit: number) {
    this.#usable = usableOf(limit);
    this.#connectionsMax = connectionsMaxOf(limit);
  }

  /** `readQueue` returns the length of the accept queue. It is called only for a crowded process. */
  record(sample: Sample, readQueue: () => number): void {
    this.#last = sample;
    this.#queued = this.#isCrowded ? readQueue() : 0;
    if (!this.#isCrowded) this.#census = NO_CENSUS;
  }

  recordCensus(census: Census): void {
    this.#census = census;
  }

  get state(): 'room' | 'maybe-full' | 'full' {
    if (this.#counted >= this.#connectionsMax || this.#last.descriptors >= this.#usable) return 'full';
    return this.#counted + this.#uncounted >= this.#connectionsMax ? 'maybe-full' : 'room';
  }

  get needsCensus(): boolean {
    if (!this.#isCrowded) return false;
    const room = this.#connectionsMax - this.#counted;
    const change = (this.#last.descriptors - this.#census.descriptors) / DESCRIPTORS_PER_SOCKET;
    // It is due when half of the room may be used, or when there may be room again.
    const mayHaveChanged = room > 0 ? change >= room / 2 : change < room;
    return mayHaveChanged || this.#last.nowMs - this.#census.nowMs >= CENSUS_AGE_MS_MAX;
  }

  /** The time until the next check, in which a burst cannot take the process far beyond its connections. */
  get checkInMs(): number {
    const room = this.#connectionsMax - this.#counted - Math.max(0, this.#uncounted);
    return Math.max(CHECK_MS_MIN, room / ACCEPTS_PER_MS_MAX);
  }

  get #isCrowded(): boolean {
    return this.#last.descriptors >= CROWDED_RATIO * this.#usable;
  }

  /**
   * The tables also list the connections of a predecessor that still drains, for which this process has no descriptors.
   * The tables omit the descriptors that clients have left behind, such as idle backend sockets. Those take room too.
   */
  get #counted(): number {
    const { accepted } = this.#census;
    const { descriptors } = this.#last;
    const held = Math.min(descriptors, this.#census.descriptors) / DESCRIPTORS_PER_CONNECTION;
    return Math.max(held, Math.min(accepted, descriptors / DESCRIPTORS_PER_SOCKET)) + this.#queued;
  }

  /** The clients that may have come since the census: new descriptors, except for the sockets that it has counted. */
  get #uncounted(): number {
    const explained = Math.max(this.#census.descriptors, DESCRIPTORS_PER_SOCKET * this.#census.accepted);
    return (this.#last.descriptors - explained) / DESCRIPTORS_PER_SOCKET;
  }
}
