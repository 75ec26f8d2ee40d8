// What a lock costs beside plain writes: it is taken and released, which are two writes with conditions. Both kinds
// take turns on the same connections.

import type { EdgeProcess } from '../harness/edge-process.ts';
import { median } from '../support/statistics.ts';

const CLIENTS = 8;
/** Pairs of requests in a turn, for each client. */
const PAIRS = 20;

interface Answer {
  readonly etag: string;
}

/** The time of a lock taken and released, divided by that of two plain writes: the median over the rounds. */
export async function lockRatio({ url, token }: EdgeProcess, rounds: number): Promise<number> {
  const ask = async (key: string, method: string, headers: Record<string, string>): Promise<Answer> => {
    const response = await fetch(`${url}/_roundel/v1/kv/lab/${key}`, {
      method,
      headers: { ...headers, authorization: `Bearer ${token}` },
      ...(method === 'PUT' && { body: 'x' }),
    });
    await response.arrayBuffer();
    if (!response.ok)
      throw new Error(`Cannot measure locks: ${method} of ${key} answered ${response.status}`);
    return { etag: response.headers.get('etag') ?? '' };
  };
  const lock = async (client: number): Promise<void> => {
    const { etag } = await ask(`lock-${client}?ttl=60&hold=1`, 'PUT', { 'if-none-match': '*' });
    await ask(`lock-${client}`, 'DELETE', { 'if-match': etag });
  };
  const write = async (client: number): Promise<void> => {
    await ask(`plain-${client}`, 'PUT', {});
    await ask(`plain-${client}`, 'PUT', {});
  };
  const timeOf = async (pair: (client: number) => Promise<void>): Promise<number> => {
    const startedAt = performance.now();
    await Promise.all(
      Array.from({ length: CLIENTS }, async (_, client) => {
        for (let i = 0; i < PAIRS; i++) await pair(client);
      }),
    );
    return performance.now() - startedAt;
  };
  await timeOf(write);
  await timeOf(lock);
  const ratios: number[] = [];
  for (let round = 0; round < rounds; round++) {
    // Each is first in every other round.
    const order = round % 2 === 0 ? [lock, write] : [write, lock];
    const times = new Map<typeof lock, number>();
    for (const pair of order) times.set(pair, await timeOf(pair));
    ratios.push((times.get(lock) ?? Number.NaN) / (times.get(write) ?? Number.NaN));
  }
  return median(ratios);
}
