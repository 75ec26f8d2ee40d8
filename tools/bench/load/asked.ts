// The requests of a round of load.
import { type WireRequest, wireRequest } from './connection-pool.ts';

export interface Asked {
  readonly url: string;
  /** How many addresses the requests go to in turn: `url` with 0, 1, … after its path. Default: only `url`. */
  readonly addresses?: number;
  /** Default: GET. */
  readonly method?: 'GET' | 'PUT';
  readonly headers?: Readonly<Record<string, string>>;
  /** The size of each request's body in bytes. */
  readonly bodyBytes?: number;
}

/** The paths, which requests use in turn. */
export function pathsOf({ url, addresses }: Asked): readonly string[] {
  const { pathname, search } = new URL(url);
  if (addresses === undefined) return [pathname + search];
  return Array.from({ length: addresses }, (_, i) => `${pathname}${i}${search}`);
}

export const bodyOf = ({ bodyBytes = 0 }: Asked): Buffer | null =>
  bodyBytes === 0 ? null : Buffer.alloc(bodyBytes, 'x');

/** The requests, which are sent in turn. */
export function wireRequestsOf(asked: Asked): readonly WireRequest[] {
  const { url, method = 'GET', headers = {} } = asked;
  const { host } = new URL(url);
  const body = bodyOf(asked);
  return pathsOf(asked).map((path) => wireRequest(host, { method, path, headers, body }));
}
