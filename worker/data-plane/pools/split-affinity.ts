// Sticky sessions across a traffic split (weighted pools, as in a canary release): keeps a client in the pool that gave
// it an affinity cookie. The key that the split hashes, such as its IP address, may change, and another pool would be
// another version of the application, without its session.
import type { Pool, Route } from '../../../core/config/schema/schema.ts';
import { cookieValues } from '../../../core/http/named-values.ts';
import { poolsWithWeight } from '../../../core/load-balancing/selection/traffic-split.ts';
import type { AffinitySigner } from '../../isolate/affinity-signer.ts';
import type { SelectionContext } from './choose-backend.ts';
import { validClaim } from './client-affinity.ts';

type StickyPool = readonly [name: string, rules: Pool['affinity']];

const stickyPools = new WeakMap<Route, readonly StickyPool[]>();

/**
 * The first pool with a weight for which the client has a valid cookie. The route's own pool comes last, since other
 * routes may hand out its cookie too. Returns null synchronously if there is no cookie to verify.
 */
export function stickySplitPool(
  signer: AffinitySigner | null,
  { snapshot, received }: Pick<SelectionContext, 'snapshot' | 'received'>,
  route: Route,
  nowMs: number,
): Promise<string | null> | null {
  if (route.split === undefined || signer === null) return null;
  let pools = stickyPools.get(route);
  if (pools === undefined) {
    pools = poolsWithWeight(route.split, route.pool).flatMap((name) => {
      const rules = snapshot.config.pools[name]?.affinity;
      return rules?.type === 'cookie' ? [[name, rules] as const] : [];
    });
    stickyPools.set(route, pools);
  }
  return pools.length > 0 && hasCookie(pools, received)
    ? firstWithValidCookie(signer, pools, received, nowMs)
    : null;
}

function hasCookie(pools: readonly StickyPool[], received: SelectionContext['received']): boolean {
  return cookieValues(received, (name) => pools.some(([, rules]) => rules.name === name)).length > 0;
}

async function firstWithValidCookie(
  signer: AffinitySigner,
  pools: readonly StickyPool[],
  received: SelectionContext['received'],
  nowMs: number,
): Promise<string | null> {
  for (const [name, rules] of pools) {
    if ((await validClaim(signer, name, rules, received, nowMs)) !== null) return name;
  }
  return null;
}
