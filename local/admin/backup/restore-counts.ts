// For `roundel restore --dry-run`: counts the deployment's keys that a restore would keep, overwrite or discard.
import { plain } from '../../../core/support/text/plain-text.ts';
import { type ApiClient, ApiError, kvPath } from '../../../worker/api/client.ts';
import { goneOf } from '../../backup/read-export.ts';
import { sendWrites } from '../../backup/send-writes.ts';
import { allNames } from '../key-value/key-value.ts';
import { selectedEntries } from './restore-part.ts';
import type { Plan } from './restore-plan.ts';

const GROUPS_AT_ONCE = 16;

type Counts = Partial<Record<'kept' | 'overwritten' | 'discarded', number>>;

/** Warns and returns no counts if the keys cannot be read, so that a file can be checked while a shard is lost. */
export async function countExisting(plan: Plan, namespaces?: readonly string[]): Promise<Counts> {
  const { api, output, replace } = plan;
  async function* withoutValues() {
    for await (const entries of selectedEntries(plan)) yield entries.map(goneOf);
  }
  let inBoth = 0;
  const send: Parameters<typeof sendWrites>[1] = async (body, _, namespace) => {
    const { kept } = await api.countRestored(namespace, body);
    inBoth += kept;
  };
  try {
    await sendWrites(withoutValues(), send, true);
    if (!replace) return { kept: inBoth };
    let existing = 0;
    for (const namespace of namespaces ?? (await allNames(api, null)))
      existing += await keysIn(api, namespace);
    return { overwritten: inBoth, discarded: Math.max(0, existing - inBoth) };
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    output.warn('', `cannot count the existing keys: ${plain(error.message)}`);
    return {};
  }
}

async function keysIn(api: ApiClient, namespace: string): Promise<number> {
  const countOf = async (group?: string) => {
    const request = { method: 'POST', query: { group }, json: {} };
    const totals = await api.json<{ groups: { count: number }[] }>(kvPath(namespace, 'aggregate'), request);
    return totals.groups[0]?.count ?? 0;
  };
  let count = await countOf();
  for (const groups = await allNames(api, namespace); groups.length > 0;)
    for (const one of await Promise.all(groups.splice(-GROUPS_AT_ONCE).map(countOf))) count += one;
  return count;
}
