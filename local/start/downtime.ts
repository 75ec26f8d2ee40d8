// Records each start in the event log, and for how long the server was stopped. A file carries the time of the stop to
// the next start.
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { EventPoster } from '../supervision/event-poster.ts';

const FILE = 'stopped-at';

/** Never rejects, since the disk may be full. */
export const recordStop = (statePath: string): Promise<void> =>
  writeFile(join(statePath, FILE), `${Date.now()}`).catch(() => {});

/** Never rejects. */
export async function reportDowntime(statePath: string, events: EventPoster): Promise<void> {
  const file = join(statePath, FILE);
  const stoppedAt = Number(await readFile(file, 'utf8').catch(() => ''));
  // Also after a crash or `roundel restart`: the status must know that the old processes' ejections are gone.
  events.post('server-started', 'server', {
    durationMs: stoppedAt > 0 ? Math.max(0, Date.now() - stoppedAt) : 0,
  });
  await rm(file).catch(() => {});
}
