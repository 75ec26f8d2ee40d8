// The contenders of the live lab, and what is requested from each.

import type { Neighbour } from '../harness/neighbours/neighbour.ts';
import { BODY_BYTES } from '../harness/plain-answer.ts';
import type { Asked } from '../load/asked.ts';
import type { StrategyType } from '../resilience/stand.ts';
import type { WorkloadName } from './workloads.ts';

export interface Contender {
  readonly workload: WorkloadName;
  readonly name: string;
  readonly asked: Asked;
  /** The process whose processor time counts; null if the system does not tell. */
  readonly pid: number | null;
}

/** The address of something that is measured. */
export interface Place {
  /** Without a slash at the end. */
  readonly url: string;
  readonly pid: number | null;
}

export interface Places {
  readonly origin: Place;
  readonly constant: Place;
  readonly passThrough: Place;
  readonly keeping: Place;
  /** Null if no workload needs it. */
  readonly object: Place | null;
  /** The product with its memory tier. */
  readonly product: Place | null;
  /**
   * A second product without the memory tier, so that all hits come from the shard. `token` is for key-value calls.
   */
  readonly shards: (Place & { readonly token: string }) | null;
  readonly neighbours: readonly Neighbour[];
}

/** Enough distinct paths and keys for strategies that hash to spread them. */
const KEYS = 200;
/**
 * The number of popular keys. It is small because the memory tier asks its shard again for each of them after every
 * staleness bound, and that must not dominate the measurement.
 */
const POPULAR = 8;

export function contendersOf(
  places: Places,
  workloads: readonly WorkloadName[],
  strategies: readonly StrategyType[],
): readonly Contender[] {
  const { origin, constant, passThrough, keeping, object, product, shards } = places;
  const of = (workload: WorkloadName, name: string, place: Place | null, path: string, more: object = {}) =>
    place === null || !workloads.includes(workload)
      ? []
      : [{ workload, name, asked: { url: `${place.url}${path}`, ...more }, pid: place.pid }];
  const many = { addresses: KEYS };
  const popular = { addresses: POPULAR };
  const neighbours = (workload: WorkloadName, role: string, more: object) =>
    places.neighbours.flatMap(({ name, pid, urls }) => {
      const url = urls.get(role);
      return url === undefined ? [] : of(workload, name, { url, pid }, '/', more);
    });
  const write = { method: 'PUT', bodyBytes: BODY_BYTES, ...many };
  const headers = { authorization: `Bearer ${shards?.token}` };
  const pairs = '/_roundel/v1/kv/lab/key-';
  return [
    of('constant', 'Worker', constant, '/'),
    of('constant', 'the origin itself', origin, '/'),
    neighbours('constant', 'constant', {}),
    of('proxy', 'bare pass-through Worker', passThrough, '/', many),
    strategies.flatMap((type) => of('proxy', `Roundel, ${type}`, product, `/${type}/`, many)),
    neighbours('proxy', 'proxy', many),
    of('cache', 'Worker with a Map', keeping, '/', popular),
    of('cache', 'Roundel, memory', product, '/kept/', popular),
    neighbours('cache', 'cache', popular),
    of('shard', 'one object call', object, '/call'),
    of('shard', 'Roundel, shard', shards, '/kept/', many),
    of('kv-read', 'one object read', object, '/read/key-', many),
    of('kv-read', 'Roundel, linearizable', shards, pairs, { headers, ...many }),
    of('kv-read', 'Roundel, bounded', shards, `${pairs}?consistency=bounded`, { headers, ...many }),
    of('kv-write', 'one object write', object, '/write/key-', write),
    of('kv-write', 'Roundel, quorum of 3', shards, pairs, { headers, ...write }),
  ].flat();
}
