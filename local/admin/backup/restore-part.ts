// `roundel restore --namespace` and `--shard`: restore some keys of an export file into a deployment that keeps serving.
// Existing keys stay, unless `--replace` purges a namespace first.
import { randomUUID } from 'node:crypto';
import type { RestoreTarget } from '../../../core/control-plane/api/backup.ts';
import { isStartedAt } from '../../../core/control-plane/backup/backup-files.ts';
import { RESTORE_PURGE } from '../../../core/control-plane/backup/retention.ts';
import { databasesOf } from '../../../core/key-value/redis/databases.ts';
import { fenceCeiling } from '../../../core/replication/state/fence.ts';
import { mayOverlap, slotRangesOf, slotsIn } from '../../../core/sharding/slot-map.ts';
import { plain } from '../../../core/support/text/plain-text.ts';
import { exportedWrites } from '../../backup/read-export.ts';
import { sendWrites } from '../../backup/send-writes.ts';
import { withRetriesAndTimeout } from '../../backup/with-retries.ts';
import { keyCountText, Progress, thousands, withFailureMessage } from '../support/progress.ts';
import { heldBackupsOf } from './held-backups.ts';
import { checkCapacity, type Plan, refusal } from './restore-plan.ts';

const NAMES_SHOWN_MAX = 20;
const DIFFERING_LISTED_MAX = 10_000;
/** How far a file's fencing tokens may be ahead through clock skew alone: those of a minute. */
const FENCE_SKEW = fenceCeiling('', 60_000);

/** Throws unless all of the namespaces can be restored. */
export async function checkNamespaces(plan: Plan, selected: readonly string[]): Promise<void> {
  const { output, file, survey, target } = plan;
  const absent = selected.find((name) => !survey.namespaces.has(name));
  if (absent !== undefined) {
    const names = [...survey.namespaces].sort();
    const shown = names.slice(0, NAMES_SHOWN_MAX).join(', ') + (names.length > NAMES_SHOWN_MAX ? ', …' : '');
    throw refusal(file, `it has no keys in namespace "${plain(absent)}". Its namespaces: ${shown || 'none'}`);
  }
  const expired = selected.find((name) => !survey.liveNamespaces.has(name));
  if (plan.replace && expired !== undefined)
    throw refusal(file, `all its keys in "${plain(expired)}" have expired, so --replace would only delete`);
  await checkTarget(plan, target);
  const others = selected
    .flatMap(databasesOf)
    .filter((name) => survey.namespaces.has(name) && !selected.includes(name));
  if (others.length > 0)
    output.warn('', `other Redis databases in the file need their own --namespace: ${others.join(', ')}`);
  if (plan.verified.end.fence > target.fence + FENCE_SKEW)
    output.warn('', "the file's source issued higher fencing tokens, and only a whole restore raises them");
}

/**
 * Returns the slots that the shards had when they were reset, since a resize may have moved them. Without a held backup,
 * they are the present ones.
 */
export async function slotsOfShards(
  { api, file, verified, target }: Pick<Plan, 'api' | 'file' | 'verified' | 'target'>,
  shards: readonly number[],
): Promise<Set<number>> {
  const { held } = await heldBackupsOf(api);
  const own = held.filter((hold) => isStartedAt(hold.file, verified.header.startedAt));
  const ranges = shards.flatMap((shard) => {
    const resets = (own.length > 0 ? own : held).filter((hold) => hold.shard === shard);
    const present = slotRangesOf(target.slots, shard);
    const lost = resets.length === 0 ? present : resets.flatMap(({ slots = present }) => slots);
    if (lost.length === 0) throw refusal(file, `there is no key-value shard ${shard}`);
    return lost;
  });
  // Existing keys stay, so the older file's values would shut out the newer ones.
  const later = held.findLast(
    (hold) => own[0] && !hold.differing && hold.file > own[0].file && mayOverlap(hold.slots, ranges),
  );
  if (later)
    throw refusal(file, `${plain(later.file)} has newer values of these keys. Restore or release it first`);
  return new Set(slotsIn(ranges));
}

/** Throws unless the deployment can take the selected keys. */
export async function checkTarget(plan: Plan, target: RestoreTarget): Promise<void> {
  const { api, output, file, survey } = plan;
  if ((await api.shardJob()).job?.kind === 'restore') {
    const cancel = `${output.roundel} shards cancel${output.flags}`;
    throw refusal(file, `another restore is replacing all data. Wait for it, or run \`${cancel}\``);
  }
  const silent = target.slots.find(
    (shard, slot) => survey.slotBytes[slot] && target.usedBytes[shard] === null,
  );
  if (silent !== undefined) throw refusal(file, `shard ${silent} does not respond`);
  // Replaced keys count too, since a purge frees their space only in the background.
  checkCapacity(
    plan,
    target,
    target.usedBytes.map((bytes) => bytes ?? 0),
  );
}

/** The selected entries of the file that have not expired. */
export async function* selectedEntries({ path, verified, isSelected }: Plan, onExpired = () => {}) {
  for await (const writes of exportedWrites(
    path,
    verified,
    Date.now,
    (key) => isSelected(key) && onExpired(),
  ))
    yield writes.filter((write) => 'value' in write).filter(isSelected);
}

export async function restorePart(plan: Plan, namespaces: readonly string[] = []) {
  const { api, survey, replace } = plan;
  const progress = new Progress();
  const counts = { writes: 0, expired: 0, kept: 0 };
  const differingKeys: { namespace: string; group?: string | undefined; key: string }[] = [];
  let [differingCount, isCompared] = [0, true];
  const send: Parameters<typeof sendWrites>[1] = async (body, count, namespace) => {
    const { kept, differing } = await withRetriesAndTimeout(
      (options) => api.restoreNamespace(namespace, body, replace, options),
      progress.retrying,
    );
    counts.writes += count;
    counts.kept += kept;
    isCompared &&= kept === 0 || differing !== undefined;
    for (const key of differing ?? [])
      if (differingCount++ < DIFFERING_LISTED_MAX) differingKeys.push({ namespace, ...key });
    progress.show(`Restoring: ${thousands(counts.writes)} of ${keyCountText(survey.live)}`);
  };
  await withFailureMessage('The restore is incomplete; run it again to complete it', progress, async () => {
    // This is not retried: a purge that is still pending could remove restored keys.
    for (const namespace of replace ? namespaces : [])
      await api.purge({ namespaces: [namespace], purgeId: RESTORE_PURGE + randomUUID() });
    await sendWrites(
      selectedEntries(plan, () => counts.expired++),
      send,
      true,
    );
  });
  return {
    resumed: false,
    ...counts,
    written: counts.writes - counts.kept,
    configVersion: null,
    differing: isCompared ? differingCount : null,
    differingKeys,
  };
}

/** Names the skipped keys whose values only the file has, and says how to get those. */
export function differingText({
  differing,
  differingKeys,
}: Pick<Awaited<ReturnType<typeof restorePart>>, 'differing' | 'differingKeys'>): string {
  if (differing === null) return 'The edge is too old to compare the skipped keys, so keep the file\n';
  if (differing === 0) return '';
  const names = differingKeys
    .slice(0, NAMES_SHOWN_MAX)
    .map(
      ({ namespace, group, key }) =>
        `  ${namespace}  ${plain(key)}${group ? `  (group ${plain(group)})` : ''}`,
    );
  return [
    `Not restored: ${keyCountText(differing)} with other values than in the file`,
    ...names.sort(),
    ...(differing > names.length ? [`  … (--json lists up to ${thousands(DIFFERING_LISTED_MAX)})`] : []),
    "To get the file's values, stop the writers of these keys, rename or delete the keys, and run this restore again.",
    'Or restore the file into an empty deployment with --no-config, and merge from there. Keep the file until then.\n',
  ].join('\n');
}
