// Everything that `npm run cost -- --measure` measures.

import { MEASURED_CONFIG, measureEvents } from './events.ts';
import { measureTakes } from './measure-takes.ts';
import type { Measured } from './measured-file.ts';
import { startStand } from './stand.ts';

export async function measureAll(
  progress: (line: string) => void,
): Promise<Pick<Measured, 'events' | 'takes'>> {
  progress('single events');
  const stand = await startStand(MEASURED_CONFIG);
  const events = await measureEvents(stand).finally(() => stand.stop());
  return { events, takes: await measureTakes(progress) };
}
