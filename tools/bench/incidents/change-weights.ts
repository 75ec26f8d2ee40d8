// Changes the weights of a running Roundel again and again. No stream may break, and it must still know which backend is dead.
import type { ApiClient } from '../../../worker/api/client.ts';
import { pause, until } from '../support/until.ts';
import type { Totals } from './totals.ts';

const CHANGES = 10;
const CHANGE_INTERVAL_MS = 400;
/** One for each kind of body that the edge passes on in its own way. */
const STREAM_TYPES = ['text/event-stream', 'application/octet-stream'];
/** Longer than the changes take on an idle machine, with the time until all processes have the last. */
const STREAM_MS = 7_000;
const DETECTION_TIMEOUT_MS = 60_000;

/** Resolves once the stream has begun, with whether it will end whole. */
async function openStream(url: string, accept: string): Promise<{ isWhole: Promise<boolean> }> {
  const response = await fetch(`${url}/stream`, { headers: { accept, 'x-stream-ms': `${STREAM_MS}` } });
  return {
    isWhole: response.text().then(
      (text) => text.endsWith('data: end\n\n'),
      () => false,
    ),
  };
}

/** The first backend of the pool "web" must be down. */
export async function changeWeights(url: string, api: ApiClient): Promise<Partial<Totals>> {
  const backends = (await api.config()).config.pools?.web?.backends ?? [];
  const dead = async () => (await api.health()).pools.web?.backends[backends[0]?.id ?? ''];
  await until(
    async () => (await dead())?.state === 'unhealthy',
    'the dead backend to be unhealthy',
    DETECTION_TIMEOUT_MS,
  );
  const before = await dead();
  const streams = await Promise.all(STREAM_TYPES.map((type) => openStream(url, type)));
  for (let change = 1; change <= CHANGES; change++) {
    const weighted = backends.map((backend, i) => ({ ...backend, weight: 1 + ((i + change) % 4) }));
    await api.json('/v1/pools/web', { method: 'PATCH', json: { backends: weighted } });
    await pause(CHANGE_INTERVAL_MS);
  }
  const ends = await Promise.all(streams.map(({ isWhole }) => isWhole));
  const after = await dead();
  return {
    brokenStreams: ends.filter((isWhole) => !isWhole).length,
    lostStatuses: after?.state === 'unhealthy' && after.since === before?.since ? 0 : 1,
  };
}
