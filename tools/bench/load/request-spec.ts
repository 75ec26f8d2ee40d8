// Specifies and builds the requests that the load generator sends in a round.
import { randomUUID } from 'node:crypto';
import { type WireRequest, wireRequest } from './connection-pool.ts';

export interface RequestSpec {
  readonly url: string;
  /** The Host header. Default: the host of `url`. */
  readonly host?: string;
  /** How many addresses the requests go to in turn: `url` with 0, 1, … after its path. Default: only `url`. */
  readonly addresses?: number;
  /** Each request has a query of its own, so that no cache has its response. */
  readonly isAlwaysNew?: boolean;
  /** Default: GET. */
  readonly method?: 'GET' | 'PUT';
  readonly headers?: Readonly<Record<string, string>>;
  /** The size of each request's body in bytes. */
  readonly bodyBytes?: number;
}

/** The paths, which requests use in turn. */
export function pathsOf({ url, addresses }: RequestSpec): readonly string[] {
  const { pathname, search } = new URL(url);
  if (addresses === undefined) return [pathname + search];
  return Array.from({ length: addresses }, (_, i) => `${pathname}${i}${search}`);
}

export const bodyOf = ({ bodyBytes = 0 }: RequestSpec): Buffer | null =>
  bodyBytes === 0 ? null : Buffer.alloc(bodyBytes, 'x');

/** The path of a round's nth request. */
export function pathByNumber(spec: RequestSpec): (n: number) => string {
  const paths = pathsOf(spec);
  const pathOf = (n: number) => paths[n % paths.length] as string;
  const query = `${new URL(spec.url).search === '' ? '?' : '&'}${randomUUID()}=`;
  return spec.isAlwaysNew ? (n) => `${pathOf(n)}${query}${n}` : pathOf;
}

/** A round's nth request. Those that repeat are built once. */
export function wireRequestByNumber(spec: RequestSpec): (n: number) => WireRequest {
  const { url, host = new URL(url).host, method = 'GET', headers = {} } = spec;
  const body = bodyOf(spec);
  const requestTo = (path: string) => wireRequest(host, { method, path, headers, body });
  const pathOf = pathByNumber(spec);
  if (spec.isAlwaysNew) return (n) => requestTo(pathOf(n));
  const requests = pathsOf(spec).map(requestTo);
  return (n) => requests[n % requests.length] as WireRequest;
}
