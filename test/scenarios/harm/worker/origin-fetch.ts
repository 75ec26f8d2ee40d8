// Puts a site's servers behind the global `fetch`. A binding would skip the code that looks for Cloudflare's errors.
import { currentAttribution } from '../../../../tools/world/attribution.ts';
import { untilAborted } from '../../../../tools/world/backends.ts';
import { HOME } from '../../../../tools/world/geography.ts';
import { travel } from '../../../../tools/world/network.ts';
import { now, pause, START_MS } from '../../../../tools/world/virtual-time.ts';
import { currentInvocation } from '../../worker/invocation.ts';
import type { Fetch } from '../model/history.ts';
import type { Origin, Reply } from '../model/origin.ts';
import type { Network } from './sockets.ts';

export const SERVER_HEADER = 'x-server';

/** That of Cloudflare (fundamentals/reference/connection-limits). */
const CONNECT_TIMEOUT_MS = 19_000;

export const elapsedMs = (): number => now() - START_MS;

/** Adds each request that is not refused to `fetches`. The invocation of a visit must have the visit's index as its name. */
export function installOrigin(origin: Origin, fetches: Fetch[], isOnCloudflare: boolean): void {
  (globalThis as unknown as Network).portOf = (server) => origin.portOf(server, elapsedMs());
  globalThis.fetch = async (input, init) => {
    const request = new Request(input, init);
    const { host: server, pathname, search } = new URL(request.url);
    if (!origin.passesGuard(request.headers)) return new Response(null, { status: 403 });
    const fetch: Fetch = {
      purpose: purposeOf(request),
      visit: currentAttribution().object === null ? Number(currentInvocation()?.name) : null,
      server,
      target: pathname + search,
      sentMs: elapsedMs(),
      endedMs: elapsedMs(),
      workMs: 0,
      status: null,
    };
    fetches.push(fetch);
    const replying = travel(HOME, async () => {
      const port = origin.portOf(server, elapsedMs());
      if (port !== 'open') {
        fetches.splice(fetches.indexOf(fetch), 1);
        if (port === 'closed') return 521;
        await pause(CONNECT_TIMEOUT_MS);
        return 522;
      }
      const reply = origin.accept(server, fetch.target, elapsedMs(), request.headers.get('cookie') ?? '');
      fetch.workMs = reply.workMs;
      if (request.body !== null) await request.arrayBuffer();
      await pause(reply.readyMs - elapsedMs());
      return reply.isLost ? 520 : reply;
    });
    try {
      const reply = await untilAborted(replying, init?.signal ?? request.signal);
      if (typeof reply === 'number') {
        if (isOnCloudflare) return errorPage(reply);
        throw new Error('Network connection lost.');
      }
      fetch.status = reply.status;
      return responseOf(reply, server);
    } finally {
      fetch.endedMs = elapsedMs();
    }
  };
}

function errorPage(status: number): Response {
  const headers = { server: 'cloudflare', 'cf-error-type': `${status}`, 'content-type': 'text/plain' };
  return new Response(`error code: ${status}`, { status, headers });
}

function purposeOf({ method, headers }: Request): Fetch['purpose'] {
  if (method === 'OPTIONS') return 'reachability check';
  const { object, cause } = currentAttribution();
  if (object !== null) return cause === 'alarm' ? 'probe' : 'extra probe';
  return headers.get('user-agent')?.startsWith('roundel-retest') ? 'retest' : 'visit';
}

function responseOf({ status, ttlSeconds, headers: own }: Reply, server: string): Response {
  const body = `A page of ${server}`;
  const uncacheable = status === 200 ? 'private, no-store' : 'no-store';
  const headers = {
    [SERVER_HEADER]: server,
    'cache-control': ttlSeconds === undefined ? uncacheable : `public, max-age=${ttlSeconds}`,
    'content-type': 'text/html',
    'content-length': `${body.length}`,
    ...(status === 302 && { location: '/soon' }),
    ...(status > 520 && { server: 'cloudflare' }),
    ...own,
  };
  return new Response(body, { status, headers });
}
