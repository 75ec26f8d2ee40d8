// Load at a fixed rate with random arrivals, to measure how long users wait.

import { pause } from '../support/until.ts';
import { type Asked, bodyOf, pathsOf } from './asked.ts';
import { startLoop } from './open-loop.ts';

export interface OpenOrder extends Asked {
  readonly perSecond: number;
  /** The seed of the arrival times. */
  readonly seed: number;
  readonly connectionsMax: number;
  readonly ms: number;
}

export interface OpenResult {
  /** For requests with a complete 2xx answer, the time from when each was due. */
  readonly tookMs: readonly number[];
  /** All other requests, including those without an answer two seconds after the end. */
  readonly failures: number;
  /** The time from when each request was due until it was sent. This delay is not the server's. */
  readonly lateMs: readonly number[];
}

const PATIENCE_MS = 2_000;

export async function openRound(order: OpenOrder): Promise<OpenResult> {
  const { url, method = 'GET', headers = {}, perSecond, seed, connectionsMax, ms } = order;
  const paths = pathsOf(order);
  const body = bodyOf(order);
  const loop = startLoop({
    url: new URL(url).origin,
    path: paths.length === 1 ? (paths[0] as string) : (n) => paths[n % paths.length] as string,
    method,
    headers,
    ...(body ? { body } : {}),
    perSecond,
    seed,
    connectionsMax,
  });
  await loop.started;
  await pause(ms);
  const { requests } = await loop.stop(PATIENCE_MS);
  const good = requests.filter(({ status }) => status !== null && status >= 200 && status <= 299);
  return {
    tookMs: good.map(({ tookMs }) => tookMs),
    failures: requests.length - good.length,
    lateMs: requests.map(({ lateMs }) => lateMs),
  };
}
