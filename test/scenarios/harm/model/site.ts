// The form of a site: its servers, what they serve, and who requests what and when. Times count from its start.

import type { ConfigDocument } from '../../../../core/config/schema/schema.ts';
import type { ObjectFault } from '../../../../tools/world/world-protocol.ts';

export interface Span {
  readonly fromMs: number;
  readonly untilMs: number;
}

export const isWithin = (atMs: number, { fromMs, untilMs }: Span): boolean =>
  fromMs <= atMs && atMs < untilMs;

export interface Server {
  /** The backend's id, and the host of its URL. */
  readonly id: string;
  readonly role: 'primary' | 'standby' | 'maintenance' | 'auth';
  readonly workers: number;
}

/** The server accepts connections, but does nothing else. */
export interface Pause extends Span {
  readonly server: string;
}

/** Healthy sites have none. */
export interface Fault extends Span {
  readonly server: string;
  /** A status, or no connections. One that is `stopped` finishes its requests, and one that is `off` does not even refuse. */
  readonly effect: number | 'stopped' | 'killed' | 'off';
  /** Its health endpoint works. */
  readonly sparesProbes?: boolean;
  /** Only the targets that begin with this get the status. Default: all. */
  readonly prefix?: string;
  /** Only every nth request gets the status. Default 1. */
  readonly every?: number;
  /** How long an error takes, as when the application waits for its database. */
  readonly holdMs?: number;
  /** With the status 200, how long every page takes. */
  readonly workMs?: number;
}

export interface Resource {
  /** How long it occupies a worker. */
  readonly workMs: number;
  /** How long a long poll is then held, without a worker. */
  readonly holdMs?: number;
  /** Without it, the response is private. */
  readonly ttlSeconds?: number;
  /** They replace the usual ones of its 200 response, which is HTML. */
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /** It must not arrive twice. */
  readonly isOnce?: boolean;
  /** During this span, every server quickly responds with this status, which only a TTL lets the cache store. */
  readonly exception?: Span & { readonly status: number; readonly ttlSeconds?: number };
}

export interface Arrival {
  readonly atMs: number;
  readonly client: number;
  readonly method: 'GET' | 'POST';
  readonly target: string;
  readonly resource: Resource;
  /** Their names. */
  readonly cookies: readonly string[];
  /** The client keeps the affinity cookie of this response. */
  readonly signsIn?: boolean;
}

export interface Visit extends Arrival {
  readonly isolate: number;
}

export interface Purge {
  readonly atMs: number;
  /** Default: everything. */
  readonly target?: string;
}

/** A call of the admin API. */
export interface ApiCall {
  readonly atMs: number;
  readonly method?: string;
  readonly path: string;
  readonly body?: object;
  readonly mayFail?: boolean;
}

/** The history has the alerts that are sent here. */
export const WEBHOOK_URL = 'https://pager.test/hook';

/** Only pages with a TTL and the health endpoint are public. Turning a stranger away needs no database. */
export interface Login {
  readonly cookie: string;
  /** What a request without that cookie gets, and what it gets for "/". */
  readonly status: number;
  readonly homeStatus: number;
}

export const GUARD_HEADER = 'cf-access-client-id';

export interface Site {
  readonly seed: number;
  readonly summary: string;
  /** Its main pool is `web`. */
  readonly config: ConfigDocument;
  /** The data center of each isolate. Null: self-hosted. */
  readonly centers: readonly number[] | null;
  readonly servers: readonly Server[];
  /** In the order of time, as the visits are. */
  readonly pauses: readonly Pause[];
  readonly visits: readonly Visit[];
  readonly purges: readonly Purge[];
  readonly faults?: readonly Fault[];
  readonly login?: Login;
  /** Cloudflare responds with 403 to a request that lacks GUARD_HEADER, whether or not the server is up. */
  readonly isGuarded?: boolean;
  /** The failover rule that is turned off, in a build that has switches for them. */
  readonly withoutRule?: string;
  readonly objectFaults?: readonly ObjectFault[];
  /** A deployment lacks the secret `HOOK`, whose value is WEBHOOK_URL. */
  readonly withoutSecret?: Span;
  readonly calls?: readonly ApiCall[];
  /** The work for a URL that no visitor requests, such as the home page of a probe. */
  readonly otherWorkMs: number;
  /** A real outage may follow, in which only repeated requests are judged. */
  readonly healthyUntilMs: number;
}

/** The work for an error, a health endpoint or a maintenance page. */
export const TRIVIAL_MS = 10;

export const statusAt = ({ exception }: Resource, atMs: number): number =>
  exception && isWithin(atMs, exception) ? exception.status : 200;
