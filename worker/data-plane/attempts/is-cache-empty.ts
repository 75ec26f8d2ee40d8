// Asks the shards whether they hold any response. Only they know what other processes have stored.
import type { Edge } from '../../isolate/edge.ts';
import { statusOfShards } from '../../shards/shard-admin.ts';
import type { RequestContext } from '../request/request-context.ts';

/** A crowd of requests shares one query. */
const REUSE_MS = 1_000;

const latest = new WeakMap<
  Edge['identity'],
  { readonly askedAt: number; readonly isEmpty: Promise<boolean> }
>();

/** False if a replica does not reply, or also holds keys. Never rejects. */
export function isCacheEmpty({ edge, snapshot }: RequestContext): Promise<boolean> {
  const known = latest.get(edge.identity);
  if (known !== undefined && Math.abs(edge.now() - known.askedAt) < REUSE_MS) return known.isEmpty;
  const map = edge.shards.router.newest(snapshot.shardMap);
  const groups = map.groups.filter(({ holds }) => holds !== 'pairs');
  const isEmpty = statusOfShards(edge.shards.caller, { ...map, groups }).then((shards) =>
    shards.every(({ members }) => members.every(({ status }) => status?.entries === 0)),
  );
  latest.set(edge.identity, { askedAt: edge.now(), isEmpty });
  return isEmpty;
}
