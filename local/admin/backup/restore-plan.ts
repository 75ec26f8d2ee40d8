// What the steps of `roundel restore` share: the `Plan` (the verified export file and what is known about the target
// deployment), the check that the data fits into the shards, and the error messages.
import type { RestoreTarget } from '../../../core/control-plane/api/backup.ts';
import type { EntryAddress } from '../../../core/control-plane/backup/export-lines.ts';
import { overflowOf } from '../../../core/control-plane/backup/restore-capacity.ts';
import type { VerifiedExport } from '../../backup/read-export.ts';
import type { Survey } from '../../backup/survey-export.ts';
import { StartError } from '../../support/start-error.ts';
import type { Cli } from '../support/output.ts';
import { thousands } from '../support/progress.ts';

export interface Plan extends Cli {
  /** As the user named it. */
  readonly file: string;
  readonly path: string;
  readonly verified: VerifiedExport;
  /** Whether the key is in the chosen namespaces or shards. */
  readonly isSelected: (key: EntryAddress) => boolean;
  readonly survey: Survey;
  readonly target: RestoreTarget;
  readonly replace: boolean;
}

export const refusal = (file: string, why: string): StartError =>
  new StartError(`Cannot restore ${file}, nothing was written: ${why}`);

const mebibytes = (bytes: number): string => `${thousands(Math.ceil(bytes / 2 ** 20))} MiB`;

/** `keptBytes`: by shard, the data that stays beside the file's. */
export function checkCapacity(
  { file, survey, output }: Plan,
  target: RestoreTarget,
  keptBytes: readonly number[],
): void {
  const overflow = overflowOf(survey.slotBytes, target, keptBytes);
  if (overflow === null) return;
  const { shard, bytes, count } = overflow;
  const { roundel, flags } = output;
  const existing = keptBytes.some((kept) => kept > 0) ? ' with its existing keys' : '';
  const remedy =
    count === null
      ? 'More shards would not help, because the keys of one group stay together'
      : `Run \`${roundel} shards resize --count ${count}${flags}\` and \`${roundel} shards wait${flags}\` first`;
  throw refusal(
    file,
    `shard ${shard} would hold ${mebibytes(bytes)}${existing}, and its limit is ${mebibytes(target.shardBytesMax)}. ${remedy}`,
  );
}
