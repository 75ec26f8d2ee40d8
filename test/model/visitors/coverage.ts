// Controls: what must have happened in a large run for the properties to mean anything.
import { SLICE_BYTES } from '../../../core/cache/storing/slices.ts';
import { BLAME_SOURCES } from './blame.ts';
import { ordinaryFetchesOf } from './isolation.ts';
import { ODD_KINDS, TRANSFER_KINDS, UPLOAD_PATHS } from './odd-clients.ts';
import type { Exchange, History, TransferResult } from './types.ts';

type Control = (history: History) => boolean;

/** An odd client of this kind reached the origin, and got one of these statuses there. */
const fetched =
  (kind: string, ...statuses: number[]): Control =>
  ({ site, mixed }) => {
    const odd = Object.values(site.steps).flatMap((steps) => steps.flatMap((step) => step.odd));
    const ids = odd.filter((request) => request.kind === kind).map(({ id }) => id);
    return mixed.fetches.some(
      ({ requestId, status }) =>
        ids.includes(requestId ?? 0) && (statuses.length === 0 || statuses.includes(status)),
    );
  };

const exchanged =
  (condition: (exchange: Exchange) => boolean): Control =>
  ({ mixed }) =>
    mixed.exchanges.some(condition);

const transferred =
  (condition: (result: TransferResult) => boolean): Control =>
  ({ mixed }) =>
    mixed.transfers.some(condition);

const cacheStatusOf = ({ received }: Exchange): string => received.headers['cache-status'] ?? '';

export const CONTROLS: Readonly<Record<string, Control>> = {
  ...Object.fromEntries(ODD_KINDS.map((kind) => [`${kind} at the origin`, fetched(kind)])),
  'refused bot': fetched('bot', 403),
  'refused hotlink': fetched('hotlink', 403),
  'refused Accept header': fetched('unusual Accept', 400, 406),
  'limited scraper': fetched('scraper', 429),
  'poller with a 304': exchanged(
    ({ request, received }) => request.kind === 'poller' && received.status === 304,
  ),
  'private page': exchanged(({ received }) => received.headers['cache-control'] === 'private'),
  'range with 206': fetched('range probe', 206),
  'range with 200': exchanged(
    (one) =>
      one.direct.status === 200 && 'content-range' in one.direct.headers && /fwd=/.test(cacheStatusOf(one)),
  ),
  'hit from slices': ({ site: { cache }, mixed }) =>
    cache.maxSlicedBytes !== undefined &&
    mixed.exchanges.some(
      (one) => one.received.body.length > SLICE_BYTES && cacheStatusOf(one).includes('; hit'),
    ),
  'slice that an odd client has left missing': exchanged(
    (one) => cacheStatusOf(one).includes('fwd=partial') && one.request.kind === 'ordinary',
  ),
  "download in slices that outlives its origin's timeout": ({ site, mixed }) =>
    site.cache.maxSlicedBytes !== undefined &&
    mixed.transfers.some((one) => one.isTimedOutByOrigin && one.hasSucceeded),
  'compressed response': exchanged(({ received }) => 'content-encoding' in received.headers),
  'visitor who waits for the fetch of an odd client': exchanged(
    (one) => one.isOverlapped === true && cacheStatusOf(one).includes('collapsed'),
  ),
  'crowd that waits for the fetch of an odd client': ({ site, mixed }) =>
    Object.values(site.steps)
      .flat()
      .some(
        ({ visits }) =>
          visits.length > 1 && mixed.exchanges.some((one) => one.request === visits[1] && one.isOverlapped),
      ),
  'stale response in an outage': exchanged((one) => cacheStatusOf(one).includes('stale-if-error')),
  'cache that spares the origin': ({ alone }) => ordinaryFetchesOf(alone) < alone.exchanges.length / 2,
  ...Object.fromEntries(
    TRANSFER_KINDS.map(({ direction, interruption }) => [
      `${direction} with ${interruption}`,
      transferred(
        ({ transfer }) => transfer.direction === direction && transfer.interruption === interruption,
      ),
    ]),
  ),
  ...Object.fromEntries(
    ['upload', 'download'].flatMap((direction) => [
      [
        `resumed ${direction}`,
        transferred((one) => one.transfer.direction === direction && one.hasSucceeded),
      ],
      [
        `${direction} that the origin closes`,
        transferred((one) => one.transfer.direction === direction && one.isTimedOutByOrigin),
      ],
    ]),
  ),
  'upload with an early response': transferred(({ transfer }) => transfer.request.path === UPLOAD_PATHS[1]),
  'upload that the edge times out': transferred(({ status }) => status === 408),
  ...Object.fromEntries(
    (['hasFallback', 'hasCircuitBreaker', 'passHost'] as const).map((trait): [string, Control] => [
      `crowd of transfers in a pool with ${trait}`,
      ({ site, mixed }) => site.pool[trait] && mixed.transfers.length > 1,
    ]),
  ),
  ...Object.fromEntries(
    BLAME_SOURCES.map((source): [string, Control] => [
      `${source} that blames a failing backend`,
      ({ mixed }) => mixed.blame.afterOutage.some((text) => text.startsWith(source)),
    ]),
  ),
};
