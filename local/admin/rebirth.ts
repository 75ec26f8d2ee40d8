// `roundel shards rebirth`: disaster recovery for a shard that has lost a majority of its replicas. It resets the shard
// to new replicas, either empty or with the data of a surviving one.
import { plain } from '../../core/support/text/plain-text.ts';
import { StartError } from '../support/start-error.ts';
import { type Cli, show } from './support/output.ts';

interface Flags {
  readonly keep?: true;
  readonly loseData?: true;
  readonly force?: true;
}

export async function resetShard(
  { api, output }: Cli,
  shard: string,
  { keep, loseData, force }: Flags,
): Promise<void> {
  if (!/^\d{1,6}$/.test(shard))
    throw new StartError('Cannot reset the shard: name it by its number, as "roundel shards" shows it');
  if (keep === loseData) {
    throw new StartError(
      "Cannot reset the shard: give either --keep, for the surviving replica's data, or --lose-data",
    );
  }
  const options = { ...(keep && { keep }), ...(force && { force }) };
  const reset = await api.resetShard(Number(shard), options);
  if (keep && reset.keptUntil === undefined)
    output.warn(
      '',
      '--keep has kept nothing, because no replica had key-value data. "roundel status" names any backup to restore',
    );
  else if (keep && reset.unreached.length > 0)
    output.warn(
      '',
      `writes that only these unreachable replicas had are not kept: ${plain(reset.unreached.join(', '))}`,
    );
  show(output, reset, ({ keptUntil, isDone }) => {
    if (keptUntil === undefined) return `Shard ${shard} has new, empty replicas\n`;
    const kept = `its data as of ${new Date(keptUntil).toISOString()}`;
    return isDone
      ? `Shard ${shard} has new replicas, with ${kept}\n`
      : `Shard ${shard} is getting new replicas, with ${kept}; "roundel shards wait" shows the progress\n`;
  });
}
