// Scripted origins that replace the network for the objects under test.
import { afterEach, vi } from 'vitest';
import type { Pool } from '../../core/config/schema/schema.ts';
import { parseConfig } from '../../core/config/validate/parse-config.ts';

/** Replaces the network with origins by host: each responds or throws according to its current script. */
export function scriptOrigins(script: Record<string, (request: Request) => Response | Promise<Response>>) {
  const requests: Request[] = [];
  vi.stubGlobal('fetch', async (input: RequestInfo, init?: RequestInit) => {
    const request = new Request(input, init);
    requests.push(request);
    const respond = script[new URL(request.url).host];
    if (respond === undefined) throw new Error('Network connection lost.');
    return respond(request);
  });
  return requests;
}

export const untilAborted = (signal: AbortSignal) =>
  new Promise<never>((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));

afterEach(() => vi.unstubAllGlobals());

export const up = () => new Response('up');
export const down = () => new Response('down', { status: 503 });

/** An hour between probes, so that only the quicker ones of a pending status change happen by themselves. */
export const HEALTH = { path: '/up', intervalMs: 3_600_000, rise: 1, fall: 1 };

export function poolOf(backends: object[], health: object = HEALTH): Pool {
  const parsed = parseConfig({ pools: { p: { backends, health } } });
  const pool = parsed.ok ? parsed.config.pools.p : undefined;
  if (pool === undefined) throw new Error(JSON.stringify(parsed));
  return pool;
}
