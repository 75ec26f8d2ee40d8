// What the parts of the access model exchange: a generated site, and the history of playing it.
import type { StateName } from './page-states.ts';
import type { Server } from './path-readers.ts';
import type { Resource } from './resources.ts';

/** Names in lower case. */
export type HeaderMap = Record<string, string>;
export type Conditions = Record<string, string | string[] | null>;
export type SetHeaders = Record<string, string | { template: string }>;
export type Scheme = 'http' | 'https';

export interface Cors {
  origins: string[];
  methods?: string[];
  headers?: string[];
  credentials?: boolean;
  maxAgeSeconds?: number;
}

export interface ForwardAuth {
  pool: string;
  path: string;
  copyHeaders: string[];
  setHeaders: Record<string, { template: string } | { copy: string }>;
}

/** The fields of a route that the model generates. Declared here, so the oracle needs nothing of the product. */
export interface Route {
  id: string;
  match: {
    hosts: string[];
    paths?: string[];
    methods?: string[];
    schemes?: Scheme[];
    clients?: string[];
    headers?: Conditions;
    cookies?: Conditions;
    query?: Conditions;
  };
  pool?: string;
  split?: { pool: string; weight: number }[];
  mirror?: { pool: string; unsafeMethods: boolean };
  allow?: string[];
  deny?: string[];
  rateLimit?: {
    name?: string;
    requests: number;
    windowSeconds: number;
    scope: 'edge' | 'global';
    key?: string[];
  };
  basicAuth?: { users: Record<string, string> };
  respond?: { status: number };
  rewrite?: { paths: string[]; onStatus?: number[] };
  forwardAuth?: ForwardAuth;
  errorPages?: Record<string, { body: string }>;
  cors?: Cors;
  request: {
    trustedProxies: string[];
    setHeaders?: SetHeaders;
    removeHeaders?: string[];
    removeCookies?: string[];
    keepCookies?: string[];
    removeQuery?: string[];
    bodyBytesMax?: number;
  };
  response: { setHeaders: SetHeaders; removeHeaders?: string[] };
  cache: {
    enabled?: boolean;
    defaultTtlSeconds?: number;
    statusTtlSeconds?: Record<string, number>;
    minTtlSeconds?: number;
    maxTtlSeconds?: number;
    purgeAllow?: string[];
    staleWhileRevalidateSeconds?: number;
    staleIfErrorSeconds?: number;
    heuristics?: boolean;
    requestDirectives?: boolean;
    maxObjectBytes?: number;
    sessionCookies?: readonly string[];
    shareWithCookies?: boolean;
    shareWithCredentials?: boolean;
    setCookie?: 'strip' | 'bypass';
    consistency?: 'linearizable' | 'session';
    key: {
      query?: 'none' | { exclude: string[] } | { include: string[] };
      sortQuery?: boolean;
      headers?: string[];
      cookies?: string[];
    };
  };
}

export interface User {
  readonly name: string;
  /** The true address, whatever the headers claim. */
  readonly address: string;
  /** The CIDR range that contains it. */
  readonly network: string;
}

/** A route that rewrites `prefix` and a path to that path: rewrites.ts. */
export interface Via {
  readonly prefix: string;
  readonly route: Route;
}

export interface ClientRequest {
  /** `SEED.NUMBER`. Sent as `X-Trace`, so that origins can tell which request caused theirs. */
  readonly id: string;
  readonly user: User;
  /** It carries the user's correct basic auth password. */
  readonly hasPassword: boolean;
  readonly edge: number;
  /** The address that connects to the edge: the user's or a proxy's. */
  readonly peer: string;
  readonly method: string;
  readonly isWebSocket: boolean;
  /** https ends at a trusted proxy. */
  readonly scheme: Scheme;
  /** As the user wrote it. A proxy may put another name in `headers.host`. */
  readonly host: string;
  /** The client's own `X-Forwarded-Host`, if a trusted proxy has passed it on. Only its access rules count. */
  readonly claimedHost: string | undefined;
  readonly path: string;
  /** The request is sent with this prefix before its path. */
  readonly via?: Via;
  /** With its `?`, or empty. */
  readonly query: string;
  readonly headers: HeaderMap;
  /** ASCII. */
  readonly body: string;
  /** Host and path are spelled as in the site's own links. */
  readonly isOrdinary: boolean;
  /** `explain` is called just before the request is sent. */
  readonly isExplained: boolean;
}

export interface Purge {
  readonly by: 'urls' | 'prefixes' | 'tags';
  readonly value: string;
  /** The purge names the URL that visitors see, with this prefix before the path of `value`. */
  readonly via?: Via;
  readonly isStrict: boolean;
  /** A `PURGE` request without a token. Without it, the admin API is called. */
  readonly sender?: ClientRequest;
  /** The edge did not confirm the sender's request. */
  readonly isRefused?: boolean;
}

/** Everything in a step runs concurrently. */
export interface Step {
  readonly requests: readonly ClientRequest[];
  readonly purge?: Purge;
  /** The requests are alike and go to one edge. A failing origin waits until the edge has them all. */
  readonly isBurst?: boolean;
}

/** A phase of a site's history, between two clock steps. See timeline.ts. */
export interface Period {
  readonly number: number;
  /** With the defaults that they inherit: route-defaults.ts. */
  readonly routes: readonly Route[];
  /** By path, for the pages that are not served as usual. */
  readonly states: Readonly<Partial<Record<string, StateName>>>;
  readonly steps: readonly Step[];
}

export interface Site {
  readonly seed: number;
  readonly host: string;
  /** The host of another site behind the same proxy, with a route and a pool of its own. */
  readonly neighbor: string | undefined;
  readonly server: Server;
  readonly periods: readonly Period[];
  /** These come before the routes of every period. */
  readonly rewriting?: readonly Route[];
}

export interface Reply {
  /** 0 if the origin did not respond. */
  readonly status: number;
  readonly headers: HeaderMap;
}

/** A request that an origin received, and what it made of it. */
export interface Delivery {
  readonly requestId: string;
  readonly period: number;
  readonly pool: string;
  /** Which of the pool's servers: discovery.ts. */
  readonly member: number;
  readonly method: string;
  readonly target: string;
  readonly headers: HeaderMap;
  /** What has arrived so far. */
  readonly body: { bytes: number; isComplete: boolean };
  /** Undefined if the path names no resource (404). */
  readonly resource: Resource | undefined;
  /** The user for whom the response was made, if it is personal. */
  readonly user: string | undefined;
  readonly version: number;
  readonly state: StateName | undefined;
  readonly reply: Reply;
}

/** A request that an auth service received. */
export interface Question extends Pick<Delivery, 'requestId' | 'pool' | 'member' | 'headers'> {
  readonly path: string;
}

export interface Explanation {
  readonly route: string | null;
  readonly pool: string | null;
  readonly cache: { readonly decision: string; readonly reason: string };
  readonly removed?: { readonly cookies: readonly string[]; readonly query: readonly string[] };
}

export interface Exchange {
  readonly request: ClientRequest;
  readonly period: Period;
  readonly step: Step;
  readonly latencyMs: number;
  readonly status: number;
  /** Without the affinity cookie. */
  readonly headers: HeaderMap;
  /** The pool and member whose affinity cookie was sent along, and the `Set-Cookie` line that came back. */
  readonly heldPool: string | undefined;
  readonly heldMember: number | undefined;
  readonly affinityCookie: string | undefined;
  /** The cookie that was sent along came with a WebSocket. */
  readonly isHeldOfStream?: boolean | undefined;
  /** The origin request that produced the response. Undefined if the edge produced it. */
  readonly source: Delivery | undefined;
  /** The origin request that produced the body, if that was a request for a slice. */
  readonly slice?: Delivery | undefined;
  readonly explanation: Explanation | undefined;
  /**
   * The purges that had completed, and were past the staleness bound, before the request was sent. The nth purge
   * precedes version n.
   */
  readonly purges: readonly Purge[];
}

export interface History {
  readonly site: Site;
  readonly exchanges: Exchange[];
  readonly deliveries: Delivery[];
  readonly questions: Question[];
  /** The version of the site's content: 0, then one more before each purge. */
  version: number;
  period: number;
  /** Failing origins wait for this. */
  burstArrived?: Promise<unknown>;
}
