// What each thing takes, as measured: the numbers from which a bill is computed.

export interface Work {
  /** Calls to objects, from edges and from each other. Alarms count too. */
  readonly calls: number;
  /** As the runtime counts them, including rows of indexes and one for each alarm that is set. */
  readonly rowsWritten: number;
  readonly rowsRead: number;
}

/** For a group of shard members. */
export interface GroupTakes {
  /** One question, from rest to rest, and how long its members are awake for it, summed. */
  readonly alone: Work & { readonly awakeSeconds: number };
  /** A second awake, with nothing to do. */
  readonly awakeSecond: Work & { readonly awakeSeconds: number };
  /** From the last question until its members sleep. */
  readonly restSeconds: number;
}

export interface ResponseTakes extends GroupTakes {
  readonly lookup: Work;
  /** In addition to the lookup, for a URL that was not stored yet, including later removals. */
  readonly fillNew: Work;
  /** The same for a response that has become stale. */
  readonly fillAgain: Work;
  /** If an isolate uses its copies all the time, it asks their group this often whether they are still valid. */
  readonly renewSeconds: number;
}

export interface PairTakes extends GroupTakes {
  readonly read: Work;
  readonly write: Work;
}

export interface Takes {
  /** For one backend. */
  readonly healthCheck: Work;
  /** For an isolate that always has requests and asks no shard: the check for a newer configuration. */
  readonly pollSecond: Work;
  /** The same check by a group, for all edges that ask it. */
  readonly groupPollSecond: Work;
  /** What an isolate counted, for a second. */
  readonly reportSecond: Work;
  /** By the number of replicas. */
  readonly responses: Readonly<Record<string, ResponseTakes>>;
  readonly pairs: Readonly<Record<string, PairTakes>>;
}

export const NOTHING: Work = { calls: 0, rowsWritten: 0, rowsRead: 0 };

export function add(a: Work, b: Work, times = 1): Work {
  return {
    calls: a.calls + times * b.calls,
    rowsWritten: a.rowsWritten + times * b.rowsWritten,
    rowsRead: a.rowsRead + times * b.rowsRead,
  };
}

export const scale = (work: Work, factor: number): Work => add(NOTHING, work, factor);
