// What a stored state holds, as noted when it was made: every later version of the product must find all of it.

/** A loopback address at which nobody is likely to listen when the state is opened later. */
export const ORIGIN = { host: '127.77.0.1', port: 7077 };

/** A stored response that the release served to an anonymous client, for whom it was not meant. */
export interface UnsafeResponse {
  readonly path: string;
  /** Of the request that fetched it. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
  /** Epoch ms. After this time the response may have expired, and its absence proves nothing. */
  readonly keptUntilAt: number;
}

export interface HeldState {
  /** Of all cached responses. */
  readonly host: string;
  /** Newest first, as `GET config/versions/N` told them. */
  readonly configs: readonly {
    readonly version: number;
    readonly createdAt: number;
    readonly createdBy: string;
    readonly config: unknown;
  }[];
  readonly cached: readonly {
    readonly path: string;
    /** Of the request. */
    readonly headers: Readonly<Record<string, string>>;
    /** null where it is long: then its length has to do. */
    readonly body: string | null;
    readonly bytes: number;
  }[];
  /** Of the namespace "notes". */
  readonly kv: readonly {
    readonly key: string;
    readonly type: string;
    readonly base64: string;
    readonly etag: string;
  }[];
  /** Value of the key "counter" there. */
  readonly counter: number;
  /** Of the last write. */
  readonly bookmark: string;
  /** Absent in the state of the first release, which had none of these. */
  readonly format2?: {
    /** Replica count and contents of each shard, such as "3 pairs". */
    readonly shards: readonly string[];
    /** Read commands in the namespace "redis", and the release's replies. */
    readonly redis: { readonly commands: readonly string[][]; readonly replies: unknown };
    /** The lock "report" in the namespace "jobs". */
    readonly lock: { readonly etag: string; readonly fence: number };
    /** Passes the basic auth of the host "staff.test". */
    readonly authorization: string;
  };
  /** Absent in the states before `6073ccb5`. */
  readonly format4?: {
    /** A file that is cached in slices. */
    readonly sliced: { readonly path: string; readonly sha256: string };
    /** Its route rewrites it to a cached page. */
    readonly rewritten: { readonly path: string; readonly body: string };
    /** Its route has `forwardAuth`. */
    readonly forwardAuthPath: string;
    /** The only backend of the pools "named" (from DNS) and "registered" (from a key, and healthy). */
    readonly discoveredId: string;
  };
  /** The configuration file of the first start, which the API has changed since. Absent in the states before `v0.7.0`. */
  readonly file?: unknown;
  /** The alert that was sent and has not ended. Absent in the states before `v0.7.0`. */
  readonly alert?: { readonly type: string; readonly subject: string; readonly since: unknown };
  /** Each has a route of its own. Absent in the states before `a6631618`. */
  readonly unsafe?: {
    /** Fetched from pool "a". A later version of the configuration switched its route to pool "b". */
    readonly otherPool?: UnsafeResponse;
    /** Has `max-age=0`, `stale-if-error` and an ETag, and was fetched with a session cookie. */
    readonly neverFresh?: UnsafeResponse;
    /** Has only `Last-Modified`, got the route's `defaultTtlSeconds`, and was fetched with an API key. */
    readonly apiKey?: UnsafeResponse;
    /** Eleven bytes of a file, which the origin sent with `Content-Range` but status 200. */
    readonly fragment?: UnsafeResponse;
    /** These two have no TTL, and their routes have `staleWhileRevalidateSeconds`. The second has an ETag. */
    readonly noTtl?: UnsafeResponse;
    readonly onlyValidator?: UnsafeResponse;
    /** Got the route's `defaultTtlSeconds`, and was fetched without its client's cookies. */
    readonly withoutCookies?: UnsafeResponse;
    /** A 406 with `max-age`. */
    readonly notAcceptable?: UnsafeResponse;
  };
}
