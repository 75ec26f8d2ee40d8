// The contenders of the shards lab, and what is requested from each.

import type { EdgeProcess } from '../harness/edge-process.ts';
import { BODY_BYTES } from '../harness/plain-answer.ts';
import type { PlainObjects } from '../harness/plain-objects.ts';
import type { ClosedOrder } from '../load/closed-round.ts';

export type ContenderName =
  | 'constant response'
  | 'one object call'
  | 'SQLite read by one call'
  | 'SQLite write by one call'
  | 'KV write, quorum of 3'
  | 'KV read, linearizable'
  | 'KV read, bounded'
  | 'cache hit, shard'
  | 'cache hit, memory';

export interface Contender {
  readonly name: ContenderName;
  readonly ask: Omit<ClosedOrder, 'connections' | 'ms'>;
  /** The process id of its workerd; null if the system does not tell. */
  readonly pid: number | null;
}

export interface Product extends Pick<EdgeProcess, 'url' | 'token'> {
  readonly pid: number | null;
}

/** The number of distinct keys, the same for all contenders. */
export const KEYS = 200;

/**
 * The number of popular keys. It is small because after every staleness bound the memory tier asks its shard again
 * for each of them, and that must not dominate a round.
 */
const POPULAR = 8;

/** `shards` is a product without the memory tier, and `memory` one with it. */
export function contendersOf(plain: PlainObjects, shards: Product, memory: Product): readonly Contender[] {
  const { pid } = plain;
  const write = { method: 'PUT', bodyBytes: BODY_BYTES, addresses: KEYS } as const;
  const headers = { authorization: `Bearer ${shards.token}` };
  // A key's number follows the name, and the query follows the number.
  const pairs = `${shards.url}/_roundel/v1/kv/lab/key-`;
  return [
    { name: 'constant response', ask: { url: `${plain.constantUrl}/` }, pid },
    { name: 'one object call', ask: { url: `${plain.objectUrl}/call` }, pid },
    { name: 'SQLite write by one call', ask: { url: `${plain.objectUrl}/write/key-`, ...write }, pid },
    { name: 'SQLite read by one call', ask: { url: `${plain.objectUrl}/read/key-`, addresses: KEYS }, pid },
    { name: 'KV write, quorum of 3', ask: { url: pairs, headers, ...write }, pid: shards.pid },
    { name: 'KV read, linearizable', ask: { url: pairs, headers, addresses: KEYS }, pid: shards.pid },
    {
      name: 'KV read, bounded',
      ask: { url: `${pairs}?consistency=bounded`, headers, addresses: KEYS },
      pid: shards.pid,
    },
    {
      name: 'cache hit, shard',
      ask: { url: `${shards.url}/cached/`, addresses: KEYS },
      pid: shards.pid,
    },
    {
      name: 'cache hit, memory',
      ask: { url: `${memory.url}/cached/`, addresses: POPULAR },
      pid: memory.pid,
    },
  ];
}
