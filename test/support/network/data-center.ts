// One data center of the Cloudflare emulator, which hosts one edge. It has three servers: one for clients (`ingress`),
// one for the Worker's fetches and sockets (`outbound`), and one for the Cache API (`caches`).
import { serveCacheApi } from './cache-api.ts';
import { type GeoLocation, proxyClientUpgrade, serveClient } from './ingress.ts';
import { listen } from './listen.ts';
import type { Cache } from './stored-response.ts';
import { type DataCenterContext, proxySocket, proxyWebSocket, serveSubrequest } from './subrequests.ts';

export interface DataCenter {
  /** Ports of 127.0.0.1. */
  readonly door: number;
  readonly outbound: number;
  readonly caches: number;
  /** Sets workerd's port. workerd may start after the data center, and may restart. */
  leadTo(workerPort: number): void;
  forgetResponses(): void;
}

const LOCATIONS: readonly GeoLocation[] = [
  { colo: 'AMS', country: 'NL', continent: 'EU', latitude: '52.37', longitude: '4.90' },
  { colo: 'NRT', country: 'JP', continent: 'AS', latitude: '35.68', longitude: '139.69' },
  { colo: 'IAD', country: 'US', continent: 'NA', latitude: '38.94', longitude: '-77.46' },
  { colo: 'GRU', country: 'BR', continent: 'SA', latitude: '-23.43', longitude: '-46.47' },
];

export async function openDataCenter(
  edge: number,
  shared: Pick<DataCenterContext, 'behaviour' | 'names' | 'log'>,
): Promise<DataCenter> {
  const location = LOCATIONS[edge];
  if (!location) throw new Error(`There is no data center for edge ${edge}`);
  const workersCaches: Cache = new Map();
  const context: DataCenterContext = { ...shared, ownZone: new Map(), otherZones: new Map() };
  let workerPort = 0;

  const ingress = await listen((request, response) =>
    serveClient({ ...shared.behaviour, location, workerPort }, request, response),
  );
  ingress.server.on('upgrade', (request, socket, first) => {
    void proxyClientUpgrade({ ...shared.behaviour, location, workerPort }, request, socket, first);
  });
  const outbound = await listen((request, response) => serveSubrequest(context, request, response));
  outbound.server.on('upgrade', (request, socket, first) => {
    void proxyWebSocket(context, request, socket, first);
  });
  outbound.server.on('connect', (request, socket, first) => {
    void proxySocket(context, request, socket, first);
  });
  const caches = await listen((request, response) => {
    const { method, url, headers } = request;
    shared.log(`caches ${headers['cf-cache-namespace'] ?? 'default'} ${method} ${headers.host}${url}`);
    return serveCacheApi(workersCaches, request, response);
  });
  return {
    door: ingress.port,
    outbound: outbound.port,
    caches: caches.port,
    leadTo(port) {
      workerPort = port;
    },
    forgetResponses() {
      for (const cache of [workersCaches, context.ownZone, context.otherZones]) cache.clear();
    },
  };
}
