// The measured unit cost of each operation: the numbers from which a bill is computed.

export interface Work {
  /** Calls to objects, from edges and from each other. Alarms count too. */
  readonly calls: number;
  /** As the runtime counts them, including rows of indexes and one for each alarm that is set. */
  readonly rowsWritten: number;
  readonly rowsRead: number;
}

/** The costs of one replica group. */
export interface GroupCosts {
  /** One isolated lookup, from quiescence to quiescence, and how long the replicas are awake for it, summed. */
  readonly alone: Work & { readonly awakeSeconds: number };
  /** A second awake, with nothing to do. */
  readonly awakeSecond: Work & { readonly awakeSeconds: number };
  /** The time from the last lookup until the replicas quiesce. */
  readonly restSeconds: number;
}

export interface CacheCosts extends GroupCosts {
  readonly lookup: Work;
  /** In addition to the lookup, for a URL that was not stored yet, including later removals. */
  readonly fillNew: Work;
  /** The same for a response that has become stale. */
  readonly fillAgain: Work;
  /** An isolate that uses its cached copies constantly revalidates them with their group at this interval. */
  readonly renewSeconds: number;
}

export interface KvCosts extends GroupCosts {
  readonly read: Work;
  readonly write: Work;
}

export interface UnitCosts {
  /** For one backend. */
  readonly healthCheck: Work;
  /** One second of polling for a newer configuration, by an isolate that always has requests and calls no shard. */
  readonly pollSecond: Work;
  /** The same polling by a group, on behalf of all edges that call it. */
  readonly groupPollSecond: Work;
  /** One second of an isolate's counter reports. */
  readonly reportSecond: Work;
  /** By the number of replicas. */
  readonly responses: Readonly<Record<string, CacheCosts>>;
  readonly pairs: Readonly<Record<string, KvCosts>>;
}

export const NO_WORK: Work = { calls: 0, rowsWritten: 0, rowsRead: 0 };

export function add(a: Work, b: Work, times = 1): Work {
  return {
    calls: a.calls + times * b.calls,
    rowsWritten: a.rowsWritten + times * b.rowsWritten,
    rowsRead: a.rowsRead + times * b.rowsRead,
  };
}

export const scale = (work: Work, factor: number): Work => add(NO_WORK, work, factor);
