// The large-files lab's measurements of how bytes flow: requests for a download, the first byte, and slow viewers.
import { setTimeout as sleep } from 'node:timers/promises';
import { bytesRead } from '../harness/process-usage.ts';
import { type NumberRow, row } from '../report/number-row.ts';
import { median } from '../support/statistics.ts';
import type { Contender } from './contenders.ts';
import { type FileOrigin, MIB } from './file-origin.ts';
import { published } from './read-file.ts';

/** 100 Mbit/s, in bytes. */
const LINK_RATE = 12_500_000;
const VIEWER_RATE = 600_000;
const [VIEWERS, SLOW_FILLS] = [200, 12];

export async function firstDownload(
  origin: FileOrigin,
  cache: Contender,
  rounds: number,
): Promise<NumberRow[]> {
  const before = origin.requests;
  await published(origin, cache.url, '/whole', 200 * MIB)();
  const requests = origin.requests - before;
  const timesAt = async (url: string) => {
    const times = { miss: [] as number[], seek: [] as number[] };
    for (let round = 0; round < 2 + rounds; round++) {
      const read = published(origin, url, `/first/${round}`, 200 * MIB, LINK_RATE);
      for (const [kind, first] of [
        ['miss', 0],
        ['seek', 103 * MIB],
      ] as const) {
        const startedAt = performance.now();
        const arrivals: number[] = [];
        await read({ first, bytes: 16_384 }, () => arrivals.push(performance.now()));
        times[kind].push(Math.min(...arrivals) - startedAt);
        // The cache completes the slice meanwhile.
        if (url === cache.url) await sleep(500);
      }
    }
    return times;
  };
  const [direct, cached] = [await timesAt(origin.url), await timesAt(cache.url)];
  return [
    row('origin requests for a first download of 200 MiB', requests, 'count', '≤', 1),
    row('first byte from the origin directly', median(direct.seek), 'ms'),
    ...(['miss', 'seek'] as const).map((kind) =>
      row(`first byte of a ${kind}`, median(cached[kind]), 'ms', '≤', 2 * median(direct[kind]) + 20),
    ),
  ];
}

export async function slowViewers(origin: FileOrigin, cache: Contender, bytes: number): Promise<NumberRow[]> {
  const paths = [0, 1, 2, 3].map((n) => `/stored/${n}`);
  const films = paths.map((path) => published(origin, cache.url, path, 48 * MIB));
  for (const read of [...films, ...films]) await read();
  const fromOrigin = () => paths.reduce((sum, path) => sum + origin.sentBytesOf(path), 0);
  // The fills outlast the viewers.
  const slowRate = bytes / 2 / (bytes / VIEWER_RATE + 4);
  const fills = Array.from({ length: SLOW_FILLS }, (_, n) =>
    published(origin, cache.url, `/cold/${n}`, 48 * MIB, slowRate)({ first: 0, bytes: bytes / 2 }),
  );
  await sleep(2_000);
  const [sent, all, read] = [fromOrigin(), origin.sentBytes, bytesRead(cache.serverPid)];
  const view = (_: unknown, n: number) =>
    films[n % films.length]?.({ first: n * 200_003, bytes }, (length) =>
      sleep((1_000 * length) / VIEWER_RATE),
    );
  await Promise.all(Array.from({ length: VIEWERS }, view));
  // The process also reads the bytes of the fills, from its sockets.
  const fromStore = (bytesRead(cache.serverPid) ?? Number.NaN) - (read ?? 0) - (origin.sentBytes - all);
  await Promise.all(fills);
  return [
    row(
      `origin bytes for ${VIEWERS} slow viewers, during ${SLOW_FILLS} slow fills`,
      fromOrigin() - sent,
      'bytes',
      '≤',
      0,
    ),
    ...(read === null
      ? []
      : [row('bytes read from the store per byte sent', fromStore / VIEWERS / bytes, '×', '≤', 1.1)]),
  ];
}
