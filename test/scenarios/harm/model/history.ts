// What the visitors and the servers of a site have seen of a proxy.

export interface Fetch {
  /** `probe` is a scheduled one. */
  readonly purpose: 'visit' | 'probe' | 'extra probe' | 'retest' | 'reachability check';
  /** The index of the visit during which it was sent. Null for probes. */
  readonly visit: number | null;
  readonly server: string;
  readonly target: string;
  readonly sentMs: number;
  workMs: number;
  endedMs: number;
  /** Null if the proxy has stopped waiting. */
  status: number | null;
}

export interface Answer {
  readonly atMs: number;
  readonly status: number;
  /** Null for the proxy's own errors. */
  readonly server: string | null;
  readonly cacheStatus?: string;
}

export interface ProxyEvent {
  readonly atMs: number;
  /** Null for those of Durable Objects. */
  readonly isolate: number | null;
  readonly type: string;
  readonly subject: string;
  readonly detail: unknown;
}

/** What the site's owner has seen. */
export interface OwnerView {
  /** Epoch ms. */
  readonly startedAt: number;
  readonly alerts: (Readonly<Record<'state' | 'type' | 'subject' | 'what', string>> & {
    readonly atMs: number;
    readonly isUpdate?: true;
  })[];
  /** One for each call of the admin API. */
  readonly replies: unknown[];
}

export interface History {
  readonly owner?: OwnerView;
  /** The failover rules that have come into play, in a build that has switches for them. */
  readonly rules?: readonly string[];
  /** One for each visit. Null: it never got a response. */
  readonly answers: (Answer | null)[];
  readonly fetches: Fetch[];
  readonly events: ProxyEvent[];
}
