// Closed-loop load: every connection sends its next request as soon as it has a response. This measures throughput. It
// does not show how long users wait, because a slow server gets fewer requests.

import { ConnectionPool } from './connection-pool.ts';
import { type RequestSpec, wireRequestByNumber } from './request-spec.ts';

export interface ClosedRoundOptions extends RequestSpec {
  readonly connections: number;
  readonly ms: number;
  /** Ends the round early, once this many have been sent. */
  readonly requests?: number;
}

export interface ClosedResult {
  readonly requests: number;
  /** Requests without a complete 2xx response. */
  readonly failures: number;
  readonly bodyBytes: number;
  readonly slowestMs: number;
  readonly elapsedMs: number;
  /**
   * The processor time of this process per request. It must be far below the time of a request; otherwise the load
   * itself was measured.
   */
  readonly loadCpuMicros: number;
}

export async function closedRound(options: ClosedRoundOptions): Promise<ClosedResult> {
  const { url, connections, ms, requests = Infinity } = options;
  const requestOf = wireRequestByNumber(options);
  const pool = new ConnectionPool(url, connections);
  const counts = { requests: 0, failures: 0, bodyBytes: 0, slowestMs: 0 };
  let next = 0;
  const startedAt = performance.now();
  const cpu = process.cpuUsage();
  const isOver = () => next >= requests || performance.now() - startedAt >= ms;
  const connection = () =>
    new Promise<void>((resolve) => {
      const sendNext = (): void => {
        const sentAt = performance.now();
        pool.send(requestOf(next++), (status, bodyBytes) => {
          counts.requests++;
          counts.slowestMs = Math.max(counts.slowestMs, performance.now() - sentAt);
          counts.bodyBytes += bodyBytes;
          const isGood = status !== null && status >= 200 && status <= 299;
          if (!isGood) counts.failures++;
          if (isOver()) resolve();
          else if (isGood) sendNext();
          // Not called directly, because a server that refuses every request would then block this thread.
          else setImmediate(sendNext);
        });
      };
      sendNext();
    });
  await Promise.all(Array.from({ length: connections }, connection));
  const elapsedMs = performance.now() - startedAt;
  const { user, system } = process.cpuUsage(cpu);
  pool.close();
  return { ...counts, elapsedMs, loadCpuMicros: (user + system) / counts.requests };
}
