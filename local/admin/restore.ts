// `roundel restore`: loads an export or backup file into a deployment. It makes every check before the first write,
// hands over to restore-whole.ts or restore-namespaces.ts, and reports what was restored.

import { resolve } from 'node:path';
import { plain } from '../../core/text/plain-text.ts';
import { type ApiClient, ApiError } from '../../worker/api/client.ts';
import { verifyExport } from '../backup/read-export.ts';
import { surveyExport } from '../backup/survey-export.ts';
import { withRetriesAndTimeout } from '../backup/with-retries.ts';
import { keepHeapSmall } from '../support/keep-heap-small.ts';
import { UnreadableFile } from '../support/named-file.ts';
import { callersFolder } from '../support/repository.ts';
import { diffText } from './config.ts';
import { Failure } from './failure.ts';
import { restoreAndReleaseHolds } from './held-backups.ts';
import { type Output, show } from './inspect.ts';
import { keyCountText, Progress } from './progress.ts';
import { checkNamespaces, restoreNamespaces } from './restore-namespaces.ts';
import { type Plan, refusal } from './restore-plan.ts';
import { checkWhole, hasKeys, restoreWhole } from './restore-whole.ts';

export interface RestoreFlags {
  readonly config: boolean;
  readonly dryRun?: boolean;
  readonly replace?: boolean;
  readonly namespace?: readonly string[];
  readonly fence?: number;
}

export async function restoreFrom(
  api: ApiClient,
  output: Output,
  file: string,
  flags: RestoreFlags,
): Promise<void> {
  const namespaces = flags.namespace && [...new Set(flags.namespace)];
  if (namespaces && flags.fence !== undefined)
    throw new Failure(
      'usage',
      'Cannot use --fence with --namespace: only a whole restore raises fencing tokens',
    );
  keepHeapSmall();
  // A wrong address or token should not wait for the verification of a large file.
  const current = await api.config();
  const plan: Plan = {
    api,
    output,
    file,
    replace: flags.replace ?? false,
    ...(await readFile(file, namespaces)),
    target: await targetOf(api),
  };
  const { header, end, pairs } = plan.verified;
  const config = flags.config && !namespaces ? header.config : null;
  if (namespaces) await checkNamespaces(plan, namespaces);
  const configChanges = namespaces ? [] : await checkWhole(plan, current, config);
  const exportedAt = new Date(end.endedAt).toISOString();
  const report = { file, exportedAt, configChanges, ...(namespaces && { namespaces }) };
  const scope = namespaces ? ` of ${namespaces.join(', ')}` : '';
  const endsBackups = config !== null && 'backup' in (current.config as object) && !('backup' in config);
  const warnOfBackups = () => output.warn('backup', "the file's configuration turns scheduled backups off");

  if (flags.dryRun) {
    const { live, expired, slotBytes } = plan.survey;
    if (endsBackups) warnOfBackups();
    if (!namespaces && !plan.replace && (await hasKeys(plan)))
      output.warn('', 'the deployment has keys, so a new restore needs --replace or --namespace');
    const bytes = slotBytes.reduce((sum, ofSlot) => sum + ofSlot, 0);
    const except = namespaces && !plan.replace ? ', except those that exist' : '';
    const lines = [
      `${plain(file)} is intact: ${keyCountText(pairs)}, exported at ${exportedAt}\n`,
      namespaces && plan.replace ? `Would first delete all keys${scope}\n` : '',
      `Would restore ${keyCountText(live)}${scope}${except}\n`,
      skipped(expired, 'expired'),
      configChanges.length > 0 ? `Would change the configuration:\n${diffText(configChanges)}` : '',
    ];
    show(output, { ...report, pairs, live, expired, bytes }, () => lines.join(''));
    return;
  }

  const fence = Math.max(end.fence, flags.fence ?? 0);
  const done = namespaces
    ? await restoreNamespaces(plan, namespaces)
    : {
        ...(await restoreAndReleaseHolds(api, header.startedAt, () => restoreWhole(plan, config, fence))),
        kept: 0,
      };
  if (endsBackups) warnOfBackups();
  const configured = done.configVersion === null ? '' : `; configuration ${done.configVersion} is in use`;
  const lines = [
    namespaces && plan.replace ? `Deleted all keys${scope}\n` : '',
    `Restored ${keyCountText(done.written)}${scope} from the export of ${exportedAt}${configured}\n`,
    skipped(done.expired, 'expired'),
    skipped(done.kept, 'existing, left unchanged'),
    configChanges.length > 0 ? `Changed the configuration:\n${diffText(configChanges)}` : '',
  ];
  show(output, { ...report, ...done }, () => lines.join(''));
}

const skipped = (count: number, why: string): string =>
  count === 0 ? '' : `Skipped ${keyCountText(count)}: ${why}\n`;

async function readFile(file: string, namespaces: readonly string[] | undefined) {
  const path = resolve(callersFolder(), file);
  try {
    const verified = await verifyExport(path);
    return { path, verified, survey: await surveyExport(path, verified, namespaces) };
  } catch (error) {
    throw error instanceof UnreadableFile ? refusal(file, error.message) : error;
  }
}

async function targetOf(api: ApiClient): Promise<Plan['target']> {
  try {
    return await withRetriesAndTimeout((options) => api.restoreTarget(options), new Progress().retrying);
  } catch (error) {
    if (error instanceof ApiError && error.code === 'not-found') return null;
    throw error;
  }
}
