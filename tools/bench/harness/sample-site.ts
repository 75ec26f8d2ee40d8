// The configuration and the requests with which several labs measure the product.

import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import type { RequestSpec } from '../load/request-spec.ts';
import type { EdgeProcess } from './edge-process.ts';

/** The body of every response and write. */
export const BODY_BYTES = 1_024;
/** Enough distinct paths and keys for strategies that hash to spread them. */
export const KEYS = 200;
/** Few, because the memory tier revalidates each key with its shard after every staleness bound. */
export const POPULAR_KEYS = 8;
/** Settings under which every hit comes from a shard. */
export const NO_MEMORY_TIER = { l1: { bytesMax: 0 } };

/** Caches `/cached/*` and proxies the rest. All backends are the same origin, so only choosing one costs more. */
export function sampleSite(origin: string, backends = ['a']) {
  return {
    pools: { plain: { backends: backends.map((id) => ({ id, url: origin })) } },
    routes: [
      { id: 'cached', match: { paths: ['/cached/*'] }, pool: 'plain', cache: { enabled: true } },
      { id: 'plain', pool: 'plain' },
    ],
  } satisfies ConfigDocument;
}

export const proxied = ({ url }: { readonly url: string }): RequestSpec => ({ url: `${url}/plain/1` });

export const hits = ({ url }: EdgeProcess, addresses: number): RequestSpec => ({
  url: `${url}/cached/`,
  addresses,
});

/** Reads the keys `key-N` in the namespace "lab". */
export const reads = ({ url, token }: EdgeProcess, query = ''): RequestSpec => ({
  url: `${url}/_roundel/v1/kv/lab/key-${query}`,
  headers: { authorization: `Bearer ${token}` },
  addresses: KEYS,
});

export const writes = (edge: EdgeProcess): RequestSpec => ({
  ...reads(edge),
  method: 'PUT',
  bodyBytes: BODY_BYTES,
});

/** The same for the plain Worker "object". */
export const rowReads = (url: string): RequestSpec => ({ url: `${url}/read/key-`, addresses: KEYS });
export const rowWrites = (url: string): RequestSpec => ({
  url: `${url}/write/key-`,
  addresses: KEYS,
  method: 'PUT',
  bodyBytes: BODY_BYTES,
});

/** The requests of each scenario, by name. Writes come before the reads of their keys. */
export const MAIN_PATHS: Readonly<Record<string, (edge: EdgeProcess) => RequestSpec>> = {
  proxied,
  'hit in memory': (edge) => hits(edge, POPULAR_KEYS),
  'key-value write': writes,
  'key-value read': reads,
};
