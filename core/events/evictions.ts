// Counts the key-value keys that full shards evicted, by shard and namespace, for the `keys-evicted` event and the
// metrics. Users choose the namespaces, so every collection of counts has a size limit.

import { NAMESPACE } from '../sharding/entry-key.ts';
import { detailOf, type EventRecord, type NewEvent } from './event.ts';

export type EvictionSeries = readonly [shard: number, namespace: string, count: number];

/** Stands for every namespace beyond a limit, so that sums stay correct. */
const OTHER = 'other';
/** The most namespaces that one event lists. */
const NAMESPACES_MAX = 20;
/** Beyond this many series, new namespaces are counted in one "other" series per shard. */
const SERIES_MAX = 500;

/** `counts`: by namespace. Those with the fewest evictions are merged, and so are Roundel's own keys. */
export function evictionEvent(
  shard: number,
  counts: ReadonlyMap<string, number>,
  at: number,
): NewEvent<'keys-evicted'> {
  const count = sumOf([...counts]);
  const named = [...counts]
    .filter(([namespace]) => NAMESPACE.test(namespace) && namespace !== OTHER)
    .sort(([, a], [, b]) => b - a)
    .slice(0, NAMESPACES_MAX);
  const rest = count - sumOf(named);
  const byNamespace = Object.fromEntries(rest > 0 ? [...named, [OTHER, rest]] : named);
  return { at, type: 'keys-evicted', subject: `shard-${shard}`, detail: { shard, count, byNamespace } };
}

/** The counts of a `keys-evicted` event. */
export function evictedByNamespace({ detail }: EventRecord): [namespace: string, count: number][] {
  return Object.entries(detail.byNamespace ?? {}).filter(([, count]) => typeof count === 'number');
}

export function withEvictions(series: readonly EvictionSeries[], event: EventRecord): EvictionSeries[] {
  const { shard } = detailOf(event);
  const all = new Map(series.map((one) => [`${one[0]} ${one[1]}`, one]));
  for (const [name, count] of evictedByNamespace(event)) {
    const namespace = all.has(`${shard} ${name}`) || all.size < SERIES_MAX ? name : OTHER;
    const key = `${shard} ${namespace}`;
    all.set(key, [shard, namespace, (all.get(key)?.[2] ?? 0) + count]);
  }
  return [...all.values()];
}

const sumOf = (counts: readonly (readonly [string, number])[]): number =>
  counts.reduce((sum, [, count]) => sum + count, 0);
