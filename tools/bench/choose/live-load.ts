// Sends a trace to the isolates of a local edge, each request at its time whatever became of the earlier ones. Latency
// counts from when a request was due, so a stall cannot hide.
import { type Agent, request } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { COOKIE, KEY_HEADER } from './live-pool.ts';
import { HOST } from './mock-origins.ts';
import type { Trace } from './trace.ts';

export interface Target {
  /** One for each isolate. */
  readonly ports: readonly number[];
  readonly agent: Agent;
  /** The route's path, without a slash at the end. */
  readonly path: string;
  /** No further requests are sent once it is aborted. */
  readonly signal: AbortSignal;
  /** A request fails after this time. Default: never. */
  readonly timeoutMs?: number;
  /** Called for each request after the warm-up, with infinity if it has failed. */
  onLatency?(ms: number): void;
}

/** Resolves with the latencies of the answered requests after the warm-up. */
export async function sendTrace(
  trace: Trace,
  { ports, agent, path, signal, timeoutMs, onLatency }: Target,
): Promise<number[]> {
  const cookies = new Map<string, string>();
  const latenciesMs: number[] = [];
  const send = (number: number, dueAt: number) =>
    new Promise<void>((resolve) => {
      const client = trace.clients[number];
      const cookie = cookies.get(client ?? '');
      const headers = { [KEY_HEADER]: trace.keys[number], ...(cookie && { cookie }) };
      const port = ports[trace.isolates[number] as number];
      let ms = Number.POSITIVE_INFINITY;
      const limit = timeoutMs && { signal: AbortSignal.timeout(Math.ceil(timeoutMs)) };
      request({ host: HOST, port, agent, path: `${path}/${number}`, headers, ...limit }, (response) => {
        const issued = response.headers['set-cookie']?.find((line) => line.startsWith(COOKIE));
        if (client && issued) cookies.set(client, issued.split(';')[0] as string);
        if (response.statusCode === 200) ms = performance.now() - dueAt;
        response.resume();
      })
        // A request without a response is not among the answered ones, and so counts as failed.
        .on('error', () => {})
        .on('close', () => {
          if (number >= trace.warmUp) {
            if (Number.isFinite(ms)) latenciesMs.push(ms);
            onLatency?.(ms);
          }
          resolve();
        })
        .end();
    });
  const startedAt = performance.now();
  const pending: Promise<void>[] = [];
  for (const [number, atMs] of trace.atMs.entries()) {
    const dueAt = startedAt + atMs;
    while (performance.now() < dueAt && !signal.aborted)
      await sleep(Math.max(0, dueAt - performance.now()), undefined, { signal }).catch(() => {});
    if (signal.aborted) break;
    pending.push(send(number, dueAt));
  }
  await Promise.all(pending);
  return latenciesMs;
}
