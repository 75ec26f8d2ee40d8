// What the last hour's traffic adds to the runs of failures: why the latest requests failed, how many were served
// meanwhile, and which pages have gone missing.
import type { RequestLine } from '../../control-plane/api/diagnostics.ts';
import { endpointOf } from '../../http/url/endpoint.ts';
import { isOfPool } from './failing-pools.ts';
import type { FailureRun, Span } from './failure-runs.ts';

export type FailedRequest = Pick<RequestLine, 'at' | 'route' | 'pool' | 'url'> &
  NonNullable<RequestLine['error']>;

/** The requests since a URL's first failure, cache hits included. */
export interface UrlShare {
  readonly route: string;
  /** The URL or endpoint. */
  readonly name: string;
  /** Its own that have failed, or got a stale response. */
  readonly requests: number;
  readonly routes: readonly (readonly [route: string, requests: number])[];
}

export interface FailureContext {
  /** The newest first. */
  readonly failures: readonly FailedRequest[];
  /** Of each URL that may be all that fails in its pool. */
  readonly shares: readonly UrlShare[];
}

/** A URL that has been both served and answered with 404 in the last hour. The backends are `POOL/BACKEND`. */
export interface MissingPage {
  readonly servedBy: readonly string[];
  readonly missingAt: readonly string[];
}

/** Reading the last hour is costly, and only the problems of the site and of its pools need it. */
export const needsContext = (runs: readonly FailureRun[]): boolean =>
  runs.some((run) => run.scope === 'site' || isOfPool(run));

export const isForUrlOf = (run: Span, { route, url }: Pick<RequestLine, 'route' | 'url'>): boolean =>
  route === run.subject && (run.endpoint === undefined ? url === run.url : endpointOf(url) === run.endpoint);
