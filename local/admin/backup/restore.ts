// `roundel restore`: loads an export or backup file into a deployment. It makes every check before the first write,
// hands over to restore-whole.ts or restore-part.ts, and reports what was restored.

import { resolve } from 'node:path';
import { slotOfKey } from '../../../core/sharding/slot-map.ts';
import { plain } from '../../../core/support/text/plain-text.ts';
import { entryKeyOf, verifyExport } from '../../backup/read-export.ts';
import { surveyExport } from '../../backup/survey-export.ts';
import { withRetriesAndTimeout } from '../../backup/with-retries.ts';
import { keepHeapSmall } from '../../support/keep-heap-small.ts';
import { UnreadableFile } from '../../support/named-file.ts';
import { callersFolder } from '../../support/repository.ts';
import { diffText } from '../config/config.ts';
import { Failure } from '../support/failure.ts';
import { type Cli, show } from '../support/output.ts';
import { keyCountText, Progress } from '../support/progress.ts';
import { restoreAndReleaseHolds } from './held-backups.ts';
import { countExisting } from './restore-counts.ts';
import { checkNamespaces, checkTarget, differingText, restorePart, slotsOfShards } from './restore-part.ts';
import { type Plan, refusal } from './restore-plan.ts';
import { checkWhole, hasKeys, restoreWhole } from './restore-whole.ts';

export interface RestoreFlags {
  readonly config: boolean;
  readonly dryRun?: boolean;
  readonly replace?: boolean;
  readonly namespace?: readonly string[];
  readonly shard?: readonly number[];
  readonly fence?: number;
}

export async function restoreFrom({ api, output }: Cli, file: string, flags: RestoreFlags): Promise<void> {
  const namespaces = flags.namespace && [...new Set(flags.namespace)];
  const shards = flags.shard && [...new Set(flags.shard)];
  if (namespaces && flags.fence !== undefined)
    throw new Failure(
      'usage',
      'Cannot use --fence with --namespace: only a whole restore raises fencing tokens',
    );
  if (shards && (namespaces || flags.replace || flags.fence !== undefined))
    throw new Failure('usage', 'Cannot use --shard with --namespace, --replace or --fence');
  const isWhole = !namespaces && !shards;
  keepHeapSmall();
  // A wrong address or token should not wait for the verification of a large file.
  const current = await api.config();
  const path = resolve(callersFolder(), file);
  const read = <T>(reading: Promise<T>) =>
    reading.catch((error: unknown) => {
      throw error instanceof UnreadableFile ? refusal(file, error.message) : error;
    });
  const verified = await read(verifyExport(path));
  const target = await withRetriesAndTimeout(
    (options) => api.restoreTarget(options),
    new Progress().retrying,
  );
  const known = { api, output, file, path, verified, target };
  const slots = shards && (await slotsOfShards(known, shards));
  const isSelected: Plan['isSelected'] = (key) =>
    slots?.has(slotOfKey(entryKeyOf(key))) ?? namespaces?.includes(key.namespace) ?? true;
  const survey = await read(surveyExport(path, verified, isSelected));
  const plan: Plan = { ...known, isSelected, survey, replace: flags.replace ?? false };
  const { header, end, pairs } = verified;
  const config = flags.config && isWhole ? header.config : null;
  if (namespaces) await checkNamespaces(plan, namespaces);
  if (shards) await checkTarget(plan, plan.target);
  const configChanges = isWhole ? await checkWhole(plan, current, config) : [];
  const exportedAt = new Date(end.endedAt).toISOString();
  const part = { ...(namespaces && { namespaces }), ...(shards && { shards }) };
  const report = { file, exportedAt, configChanges, ...part };
  const scope = isWhole ? '' : ` of ${(namespaces ?? shards?.map((shard) => `shard ${shard}`))?.join(', ')}`;
  const endsBackups = config !== null && 'backup' in (current.config as object) && !('backup' in config);
  const warnOfBackups = () => output.warn('backup', "the file's configuration turns scheduled backups off");

  if (flags.dryRun) {
    const { live, expired, slotBytes } = survey;
    if (endsBackups) warnOfBackups();
    if (isWhole && !plan.replace && (await hasKeys(plan)))
      output.warn('', 'the deployment has keys, so a new restore needs --replace or --namespace');
    const bytes = slotBytes.reduce((sum, ofSlot) => sum + ofSlot, 0);
    const counts = isWhole && !plan.replace ? {} : await countExisting(plan, namespaces);
    const { kept, discarded, overwritten = 0 } = counts;
    const except = !isWhole && !plan.replace && kept === undefined ? ', except those that exist' : '';
    const lines = [
      `${plain(file)} is intact: ${keyCountText(pairs)}, exported at ${exportedAt}\n`,
      namespaces && plan.replace ? `Would first delete all keys${scope}\n` : '',
      discarded === undefined
        ? ''
        : `Would discard ${keyCountText(discarded)} that the file lacks, and overwrite ${keyCountText(overwritten)}\n`,
      `Would restore ${keyCountText(live - (kept ?? 0))}${scope}${except}\n`,
      kept ? `Would skip ${keyCountText(kept)}: existing\n` : '',
      skipped(expired, 'expired'),
      configChanges.length > 0 ? `Would change the configuration:\n${diffText(configChanges)}` : '',
    ];
    show(output, { ...report, pairs, live, expired, bytes, ...counts }, () => lines.join(''));
    return;
  }

  const fence = Math.max(end.fence, flags.fence ?? 0);
  const done = await restoreAndReleaseHolds(api, { startedAt: header.startedAt, ...part }, async () =>
    isWhole
      ? { ...(await restoreWhole(plan, config, fence)), kept: 0, differing: 0, differingKeys: [] }
      : restorePart(plan, namespaces),
  );
  if (endsBackups) warnOfBackups();
  const configured = done.configVersion === null ? '' : `; configuration ${done.configVersion} is in use`;
  const lines = [
    namespaces && plan.replace ? `Deleted all keys${scope}\n` : '',
    `Restored ${keyCountText(done.written)}${scope} from the export of ${exportedAt}${configured}\n`,
    skipped(done.expired, 'expired'),
    skipped(done.kept, 'existing, left unchanged'),
    differingText(done),
    configChanges.length > 0 ? `Changed the configuration:\n${diffText(configChanges)}` : '',
  ];
  show(output, { ...report, ...done }, () => lines.join(''));
}

const skipped = (count: number, why: string): string =>
  count === 0 ? '' : `Skipped ${keyCountText(count)}: ${why}\n`;
