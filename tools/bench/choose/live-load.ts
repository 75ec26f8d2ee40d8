// Sends a trace to the isolates of a local edge, each request at its time whatever became of the earlier ones. Latency
// counts from when a request was due, so a stall cannot hide.
import { type Agent, request } from 'node:http';
import { pause } from '../support/until.ts';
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
  onLatency?(ms: number): void;
}

/** Resolves with the latencies of the answered requests after the warm-up. */
export async function sendTrace(
  trace: Trace,
  { ports, agent, path, signal, onLatency }: Target,
): Promise<number[]> {
  const cookies = new Map<string, string>();
  const latenciesMs: number[] = [];
  const send = (number: number, dueAt: number) =>
    new Promise<void>((resolve) => {
      const client = trace.clients[number];
      const cookie = cookies.get(client ?? '');
      const headers = { [KEY_HEADER]: trace.keys[number], ...(cookie && { cookie }) };
      const port = ports[trace.isolates[number] as number];
      request({ host: HOST, port, agent, path: `${path}/${number}`, headers }, (response) => {
        const issued = response.headers['set-cookie']?.find((line) => line.startsWith(COOKIE));
        if (client && issued) cookies.set(client, issued.split(';')[0] as string);
        const ms = performance.now() - dueAt;
        if (response.statusCode === 200 && number >= trace.warmUp) {
          latenciesMs.push(ms);
          onLatency?.(ms);
        }
        response.resume();
      })
        // A request without a response is not among the answered ones, and so counts as failed.
        .on('error', () => {})
        .on('close', resolve)
        .end();
    });
  const startedAt = performance.now();
  const pending: Promise<void>[] = [];
  for (const [number, atMs] of trace.atMs.entries()) {
    const dueAt = startedAt + atMs;
    while (performance.now() < dueAt) await pause(Math.max(0, dueAt - performance.now()));
    if (signal.aborted) break;
    pending.push(send(number, dueAt));
  }
  await Promise.all(pending);
  return latenciesMs;
}
