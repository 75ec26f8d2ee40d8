// The supervisor's periodic response to damaged SQLite files (workerd/damaged-files.ts). It posts an event for each
// file that was found damaged or moved aside, and restarts the process with the Durable Objects if a check of a
// suspected file may help.
import { VANTAGE_DEFAULT } from '../../core/config/schema/health-checks.ts';
import { REGIONS } from '../../core/config/values/regions.ts';
import { clientOf } from '../workerd/call-edge.ts';
import { ownerOf } from '../workerd/object-files.ts';
import type { ServedEdge } from '../workerd/serve-edge.ts';
import type { EventPoster } from './event-poster.ts';

/** `stopObjects`: ends the process with the objects, whose next start checks the files. Never rejects. */
export async function handleDamagedFiles(
  { files, control }: Pick<ServedEdge, 'files' | 'control'>,
  events: Pick<EventPoster, 'post'>,
  notify: (line: string) => void,
  stopObjects: () => Promise<void>,
): Promise<void> {
  const found = files.takeFindings();
  if (found.length === 0 && !files.hasSuspects) return;
  const api = clientOf(control);
  const [shards, version] = await Promise.all([
    api.shards().catch(() => null),
    api.config().catch(() => null),
  ]);
  const mustStop = files.hasSuspects && files.isWorthStopping(shards);
  const monitors = Object.keys(version?.config.pools ?? {}).flatMap((pool) =>
    [VANTAGE_DEFAULT, ...REGIONS].map((vantage) => `${pool}/${vantage}`),
  );
  for (const { file, reason, isReplaced, path } of [...found, ...files.takeFindings()]) {
    const owner = ownerOf(file, shards ?? [], monitors);
    // The line that reported the move could name only the kind of its owner.
    if (isReplaced && owner !== ownerOf(file)) notify(`${path} was the file of ${owner}`);
    events.post(isReplaced ? 'file-replaced' : 'file-damaged', owner, { reason, path });
  }
  if (mustStop) await stopObjects();
}
