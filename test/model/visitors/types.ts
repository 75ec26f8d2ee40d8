// A generated site with its visitors, and what is recorded while it is played.
import type { HeaderMap } from '../types.ts';

export interface Resource {
  readonly path: string;
  readonly contentType: string;
  readonly bytes: number;
  /** A short TTL ends before the phases `stale` and `outage`. Without one, the origin sends no `Cache-Control`. */
  readonly ttl: 'long' | 'short' | 'none';
  /** It has a new version from the phase `stale` on. */
  readonly changes: boolean;
}

export interface OriginTraits {
  /** `200`: the requested bytes and a `Content-Range`, but with that status. */
  readonly ranges: '206' | '200' | 'ignored';
  readonly validator: 'etag' | 'last-modified' | 'none';
  /** It sends text with gzip. */
  readonly compresses: boolean;
  readonly isChunked: boolean;
  readonly vary: readonly string[];
  /** The status for bots and hotlinks. */
  readonly refusal: number;
  /** The status for `Accept*` headers that it cannot satisfy; null if it ignores them. */
  readonly unacceptable: number | null;
  /** Requests for each client and phase, beyond which it responds with 429. */
  readonly limit: number | null;
  /** How it ends a connection whose response is not read, or whose request body stops; null if it waits for ever. */
  readonly timeout: 'close' | 'reset' | null;
  /** How it fails in the last phase. A firewall in front of it still refuses bots and hotlinks. */
  readonly outage: 500 | 503 | 'reset' | null;
}

export interface PoolTraits {
  readonly backends: number;
  /** The edge uses a socket instead of `fetch`. */
  readonly passHost: boolean;
  readonly hasFallback: boolean;
  readonly hasCircuitBreaker: boolean;
  readonly hasHealthChecks: boolean;
}

export interface CacheSettings {
  readonly enabled: boolean;
  readonly defaultTtlSeconds?: number;
  readonly staleWhileRevalidateSeconds?: number;
  readonly maxObjectBytes: number;
  readonly maxSlicedBytes?: number;
}

export interface VisitorRequest {
  /** Unique within its site. */
  readonly id: number;
  /** The kind of odd client, or `ordinary`. */
  readonly kind: string;
  readonly address: string;
  readonly edge: number;
  readonly method: string;
  readonly path: string;
  readonly headers: HeaderMap;
  readonly bodyBytes?: number;
}

/** Odd requests, one after the other, and then ordinary ones, all at once. */
export interface Step {
  readonly odd: readonly VisitorRequest[];
  readonly visits: readonly VisitorRequest[];
  /**
   * The origin holds back this part of its response to the last odd request until the visits have reached the edge. If
   * that is the body, the odd client then leaves.
   */
  readonly overlap: 'head' | 'body' | null;
}

/** An upload or download that its client interrupts. */
export interface Transfer {
  readonly request: VisitorRequest;
  readonly direction: 'upload' | 'download';
  /** A pause outlasts the origin's timeouts, and a stall those of the edge too. */
  readonly interruption: 'abort' | 'pause' | 'stall';
  /** The client leaves with a TCP reset. */
  readonly resets: boolean;
}

/** In this order. The transfers begin before `busy`, and the stalled ones last until `stale`. */
export const PHASES = ['cold', 'fresh', 'busy', 'stale', 'outage'] as const;
export type Phase = (typeof PHASES)[number];

export interface Site {
  readonly seed: number;
  readonly origin: OriginTraits;
  readonly pool: PoolTraits;
  readonly cache: CacheSettings;
  readonly resources: readonly Resource[];
  readonly steps: Readonly<Record<Phase, readonly Step[]>>;
  readonly transfers: readonly Transfer[];
}

export interface Reply {
  /** 0 if there was no response. */
  readonly status: number;
  readonly headers: HeaderMap;
  readonly body: Buffer;
}

export interface Exchange {
  readonly request: VisitorRequest;
  readonly phase: Phase;
  /** What the origin responds if the client sends it the request itself. */
  readonly direct: Reply;
  readonly received: Reply;
  readonly isComplete: boolean;
  /** The origin was holding a response to an odd client when this request reached the edge. */
  readonly isOverlapped?: boolean;
}

export interface TransferResult {
  readonly transfer: Transfer;
  readonly isTimedOutByOrigin: boolean;
  readonly status: number;
  /** The client got all that it waited for, and the right bytes. */
  readonly hasSucceeded: boolean;
  /** It got wrong bytes, or a truncated body that looked complete. */
  readonly isCorrupt: boolean;
}

/** A request that reached the origin. */
export interface Fetch {
  /** The id of the client's request whose headers it has, if any. */
  readonly requestId: number | null;
  readonly phase: Phase;
  readonly path: string;
  readonly status: number;
}

/** One of the two runs of a site. Each has its own host, route and pools, all with this name. */
export interface Run {
  readonly name: string;
  readonly site: Site;
  readonly hasOddClients: boolean;
  phase: Phase;
  readonly exchanges: Exchange[];
  readonly transfers: TransferResult[];
  readonly fetches: Fetch[];
  /** What the product held against the backends before the outage, and after it. */
  readonly blame: { beforeOutage: readonly string[]; afterOutage: readonly string[] };
}

export interface History {
  readonly site: Site;
  readonly alone: Run;
  readonly mixed: Run;
}

export interface Violation {
  /** The same for all violations that may have one cause. */
  readonly kind: string;
  readonly detail: string;
}
