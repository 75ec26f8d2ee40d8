// Decides when a workerd process has no file descriptors or no memory for further connections. workerd accepts
// connections without a limit, and exits when `accept` finds no free descriptor.
//
// The number of descriptors is cheap to read, but does not say how many belong to clients. Only a census of the port's
// connections shows that. Until the next census, all new descriptors count as those of clients.

const DESCRIPTORS_PER_SOCKET = 2;
/** Any open connection may send a request, which needs a socket to the backend. */
const DESCRIPTORS_PER_CONNECTION = 2 * DESCRIPTORS_PER_SOCKET;
/** The reserve is for database files, admin calls, and the connections that arrive between two checks. */
const RESERVE = { descriptors: 1_024, ratio: 0.1 };
/** Any new connection may become a stalled download, which takes this much. A WebSocket takes a tenth of it. */
const CONNECTION_BYTES = 2e6;
/** The rest of the memory is for the kernel's socket buffers, and for what connections take after they were counted. */
const MEMORY_RATIO = 3 / 4;
/** workerd keeps the memory of a crowd that has left, and reuses it. So the next crowd may add this share, up to the maximum. */
const LATER_CROWD = { ratio: 0.1, ratioMax: 0.9 };
const PROCESS_BYTES = 200e6;
/** A process must serve somebody, however small its machine is. */
const CONNECTIONS_MIN = 64;
/** The memory that a connection takes shows only after some seconds, so a newer one counts in full. */
const SETTLE_MS = 3_000;
/** How fast an idle workerd accepts connections. */
const ACCEPTS_PER_MS_MAX = 25;
const CHECK_MS_MIN = 5;
/**
 * A few descriptors come and go by themselves. So a full process needs room for more connections than this, or it would
 * pass a readiness probe and refuse the next visitor.
 */
export const REOPENING_ROOM = 8;
/** Fewer connections cause no backlog (backlog.ts). */
const CROWD = 256;

export type Shortage = 'descriptors' | 'memory' | 'backlog';

const reserveOf = (limit: number): number => Math.min(limit / 2, RESERVE.ratio * limit + RESERVE.descriptors);

/** How many client connections a process takes with this limit on its descriptors. */
export const connectionsMaxOf = (limit: number): number =>
  Number.isFinite(limit) ? Math.floor((limit - reserveOf(limit)) / DESCRIPTORS_PER_CONNECTION) : limit;

export interface Limits {
  /** Of each process. */
  readonly descriptors: number;
  /** Of the machine or the container. */
  readonly memoryBytes: number;
  readonly processes: number;
  /** How many of them share the visitors. */
  readonly serving: number;
}

export interface Census {
  readonly nowMs: number;
  /** Those that the process had when the census began. */
  readonly descriptors: number;
  /** The client connections of this process, by the kernel's tables. */
  readonly accepted: number;
  /** The memory of all processes. */
  readonly usedBytes: number;
}

export class ConnectionBudget {
  readonly #limits: Limits;
  readonly #byDescriptors: number;
  /** workerd keeps the memory that a crowd has used, so this many are admitted even if none is free. */
  readonly #guaranteed: number;
  #descriptors = 0;
  #queued = 0;
  #roomMin = 0;
  /** The memory of all processes at the first census of this crowd. */
  #keptBytes: number | null = null;
  #census = { descriptors: 0, accepted: 0 };
  #memory = { measuredAt: Number.NEGATIVE_INFINITY, accepted: 0, connectionsMax: 0 };

  constructor(limits: Limits) {
    this.#limits = limits;
    this.#byDescriptors = connectionsMaxOf(limits.descriptors);
    this.#guaranteed = Math.max(CONNECTIONS_MIN, this.#roomBeside(limits.processes * PROCESS_BYTES));
  }

  /** `queued`: a busy workerd leaves connections in the accept queue for a while, and then accepts all at once. */
  record(descriptors: number, queued: number): void {
    this.#roomMin = this.shortage === 'descriptors' ? REOPENING_ROOM : 0;
    [this.#descriptors, this.#queued] = [descriptors, queued];
    if (this.isCrowded) return;
    this.#keptBytes = null;
    this.#census = { descriptors: 0, accepted: 0 };
    this.#memory = { measuredAt: Number.NEGATIVE_INFINITY, accepted: 0, connectionsMax: 0 };
  }

  recordCensus({ nowMs, descriptors, accepted, usedBytes }: Census): void {
    this.#census = { descriptors, accepted };
    this.#keptBytes ??= usedBytes;
    if (nowMs - this.#memory.measuredAt < SETTLE_MS) return;
    const connectionsMax = Math.min(this.#memory.accepted, this.#accepted) + this.#roomBeside(usedBytes);
    this.#memory = { measuredAt: nowMs, accepted: this.#accepted, connectionsMax };
  }

  get descriptors(): number {
    return this.#descriptors;
  }

  get connections(): number {
    return this.#accepted + this.#queued;
  }

  /** Any other process is too far from its limits to need a census. */
  get isCrowded(): boolean {
    const connections = this.#descriptors / DESCRIPTORS_PER_SOCKET + this.#queued;
    return connections >= Math.min(CROWD, this.#byDescriptors / 2, this.#guaranteed / 2);
  }

  /** Why the process is full, or null. */
  get shortage(): Shortage | null {
    if (this.#descriptorRoom <= this.#roomMin) return 'descriptors';
    return this.#memoryRoom <= 0 ? 'memory' : null;
  }

  /** The time until the next check, in which a burst cannot take the process far beyond its connections. */
  get checkInMs(): number {
    return Math.max(CHECK_MS_MIN, Math.min(this.#descriptorRoom, this.#memoryRoom) / ACCEPTS_PER_MS_MAX);
  }

  /** Descriptors that belong to no client take room too, such as those of idle backend sockets and database files. */
  get #descriptorRoom(): number {
    const held = Math.min(this.#descriptors, this.#census.descriptors) / DESCRIPTORS_PER_CONNECTION;
    return this.#byDescriptors - Math.max(this.#accepted, held + this.#added) - this.#queued;
  }

  get #memoryRoom(): number {
    return Math.max(this.#guaranteed, this.#memory.connectionsMax) - this.connections;
  }

  /** The clients that may have come since the census. */
  get #added(): number {
    return Math.max(0, this.#descriptors - this.#census.descriptors) / DESCRIPTORS_PER_SOCKET;
  }

  /** The tables also list the connections of a predecessor that still drains, for which this process has no descriptors. */
  get #accepted(): number {
    return Math.min(this.#descriptors / DESCRIPTORS_PER_SOCKET, this.#census.accepted + this.#added);
  }

  /** This process's share of the connections that the free memory suffices for. */
  #roomBeside(usedBytes: number): number {
    const { memoryBytes, serving } = this.#limits;
    const ofLaterCrowd = Math.min(
      LATER_CROWD.ratioMax,
      (this.#keptBytes ?? 0) / memoryBytes + LATER_CROWD.ratio,
    );
    return Math.floor(
      (Math.max(MEMORY_RATIO, ofLaterCrowd) * memoryBytes - usedBytes) / CONNECTION_BYTES / serving,
    );
  }
}
