// The Worker's bindings and secrets.

export interface Env {
  DIRECTORY: DurableObjectNamespace;
  SHARD_REPLICA: DurableObjectNamespace;
  HEALTH_MONITOR: DurableObjectNamespace;
  PURGE_COORDINATOR: DurableObjectNamespace;
  TELEMETRY: DurableObjectNamespace;
  /** Receives the backups that `backup` in the configuration schedules. */
  ROUNDEL_BACKUPS?: R2Bucket;
  /** Holds the slices of large responses (`cache.maxSlicedBytes` of a route). */
  ROUNDEL_SLICES?: R2Bucket;

  /** Without it the control plane is closed. */
  ROUNDEL_ADMIN_TOKEN?: string;
  /** Purges cached responses and key-value data. */
  ROUNDEL_PURGE_TOKEN?: string;
  /** Purges cached responses only. */
  ROUNDEL_CACHE_PURGE_TOKEN?: string;
  ROUNDEL_KV_TOKEN?: string;
  ROUNDEL_READ_TOKEN?: string;
  /** Signs affinity cookies. Without it there are none. */
  ROUNDEL_AFFINITY_SECRET?: string;
  /** The edge's region, for pools with `preferRegion`. Used where the platform does not report where clients are. */
  ROUNDEL_REGION?: string;
  /**
   * The region where Directory, Telemetry, PurgeCoordinator and the counters of rate limits are created, and stay.
   * Default: "enam" for the Directory, and the first of `shards.regions` for the others.
   */
  ROUNDEL_HOME?: string;
  /** Confines all Durable Objects: "eu", "us", "fedramp" or "fedramp-high". It cannot change after the first request. */
  ROUNDEL_JURISDICTION?: string;
  /** The value of `limits.subrequests` on Cloudflare, which a Worker cannot read. Default: 10,000. */
  ROUNDEL_SUBREQUESTS?: string;
  /** For tests that hold a response back: the time after which a fetch is overdue. */
  ROUNDEL_PATIENCE_MS?: string;
  /** Path of the control plane. Default: "/_roundel". */
  ROUNDEL_PREFIX?: string;
  /** Signs alerts. */
  ROUNDEL_ALERT_SECRET?: string;
  /** "all": every request is logged, whatever the configuration says. `npm start -- --access-log` sets it. */
  ROUNDEL_ACCESS_LOG?: string;
  /** The helper Worker of `npm start`, which relays WebSockets (worker/processes/byte-echo.ts). */
  BYTE_ECHO?: { fetch(url: string): Promise<unknown> };
  /** Where `npm start` takes the lines of the access log. */
  ROUNDEL_LOG?: { fetch(url: string, init: object): Promise<unknown> };
  /** Where `npm start` lists the clients that have closed their connections. */
  ROUNDEL_CLOSED_CLIENTS?: { fetch(url: string): Promise<{ json(): Promise<unknown> }> };
  /** Authenticates the heartbeats of `npm start`, which generates it. */
  ROUNDEL_HEARTBEAT_KEY?: string;
  /** `npm start` refuses new connections while a process is full (local/supervision/admission). */
  ROUNDEL_ADMISSION?: string;
  /** Set by a supervisor that does not: why. */
  ROUNDEL_NO_ADMISSION?: string;
  /** `npm start` runs on a temporary copy of its state (local/workerd/state-copy.ts). */
  ROUNDEL_STATE_COPY?: string;
  /** This is not Cloudflare: the objects share the thread of a process, in a cluster that of any server. `npm start` sets it. */
  ROUNDEL_ONE_MACHINE?: string;
  /** No other isolate, process or server takes requests of this deployment. `npm start` sets it. */
  ROUNDEL_ONLY_EDGE?: string;
  /** In a cluster, where the supervisor reports on the bucket and the other servers. */
  ROUNDEL_CLUSTER_STATUS?: Fetcher;
  /** Other processes that serve the same port. `npm start` sets it where there are several (worker/processes). */
  ROUNDEL_OTHERS?: readonly Fetcher[];
  /** The loopback address at which the supervisor serves the dashboard. `npm start` sets it. */
  ROUNDEL_DASHBOARD_URL?: string;
  /** If set, the control plane responds only on this host. A host name then serves the dashboard, and no route. */
  ROUNDEL_ADMIN_HOST?: string;
}
