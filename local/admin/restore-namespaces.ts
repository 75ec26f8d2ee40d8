// `roundel restore --namespace`: restores some key-value namespaces of an export file into a deployment that keeps
// serving the others. Existing keys stay, unless `--replace` purges the namespace first.
import { databasesOf } from '../../core/redis/databases.ts';
import { fenceCeiling } from '../../core/replication/state/fence.ts';
import { plain } from '../../core/text/plain-text.ts';
import { exportedWrites } from '../backup/read-export.ts';
import { sendWrites } from '../backup/send-writes.ts';
import { withRetriesAndTimeout } from '../backup/with-retries.ts';
import { keyCountText, Progress, thousands } from './progress.ts';
import { checkCapacity, type Plan, refusal, withFailureMessage } from './restore-plan.ts';

const NAMES_SHOWN_MAX = 20;
/** How far a file's fencing tokens may be ahead through clock skew alone: those of a minute. */
const FENCE_SKEW = fenceCeiling('', 60_000);

/** Throws unless all of the namespaces can be restored. */
export async function checkNamespaces(plan: Plan, selected: readonly string[]): Promise<void> {
  const { api, output, file, survey, target, verified } = plan;
  if (target === null) throw refusal(file, 'the edge is too old for --namespace');
  const absent = selected.find((name) => !survey.namespaces.has(name));
  if (absent !== undefined) {
    const names = [...survey.namespaces].sort();
    const shown = names.slice(0, NAMES_SHOWN_MAX).join(', ') + (names.length > NAMES_SHOWN_MAX ? ', …' : '');
    throw refusal(file, `it has no keys in namespace "${plain(absent)}". Its namespaces: ${shown || 'none'}`);
  }
  const expired = selected.find((name) => !survey.liveNamespaces.has(name));
  if (plan.replace && expired !== undefined)
    throw refusal(file, `all its keys in "${plain(expired)}" have expired, so --replace would only delete`);
  if ((await api.shardJob()).job?.kind === 'restore') {
    const cancel = `${output.roundel} shards cancel${output.flags}`;
    throw refusal(file, `another restore is replacing all data. Wait for it, or run \`${cancel}\``);
  }
  const usedBytes = target.usedBytes.filter((bytes) => bytes !== null);
  if (usedBytes.length < target.usedBytes.length)
    throw refusal(file, `shard ${target.usedBytes.indexOf(null)} does not respond`);
  // Replaced keys count too, since a purge frees their space only in the background.
  checkCapacity(plan, target, usedBytes);

  const others = selected
    .flatMap(databasesOf)
    .filter((name) => survey.namespaces.has(name) && !selected.includes(name));
  if (others.length > 0)
    output.warn('', `other Redis databases in the file need their own --namespace: ${others.join(', ')}`);
  if (verified.end.fence > target.fence + FENCE_SKEW)
    output.warn('', "the file's source issued higher fencing tokens, and only a whole restore raises them");
}

export async function restoreNamespaces(plan: Plan, selected: readonly string[]) {
  const { api, path, verified, survey, replace } = plan;
  const progress = new Progress();
  const counts = { writes: 0, expired: 0, kept: 0 };
  async function* writesOf(namespace: string) {
    const parts = exportedWrites(path, verified, Date.now, (key) => {
      if (key.namespace === namespace) counts.expired += 1;
    });
    for await (const writes of parts)
      yield writes.filter((write) => write.namespace === namespace && !('gone' in write));
  }
  await withFailureMessage('The restore is incomplete; run it again to complete it', progress, async () => {
    for (const namespace of selected) {
      // This is not retried: a purge that is still pending could remove restored keys.
      if (replace) await api.purge({ namespaces: [namespace] });
      await sendWrites(writesOf(namespace), async (body, count) => {
        const { kept } = await withRetriesAndTimeout(
          (options) => api.restoreNamespace(namespace, body, replace, options),
          progress.retrying,
        );
        counts.writes += count;
        counts.kept += kept;
        progress.show(`Restoring: ${thousands(counts.writes)} of ${keyCountText(survey.live)}`);
      });
    }
  });
  return { resumed: false, ...counts, written: counts.writes - counts.kept, configVersion: null };
}
