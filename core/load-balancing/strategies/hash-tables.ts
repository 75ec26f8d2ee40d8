// Keeps the hash rings and Maglev tables of one pool across versions of its configuration. A large one takes tens of
// milliseconds, so it is built only when a key is first looked up in it, and again only if its own inputs change.
import { keepOnly } from '../keep-only.ts';
import type { BalancerBackend, BalancerParameters } from './balancer.ts';
import { eligibleBackends } from './eligible-backends.ts';

/** Equal for the balancers that have equal tables. O(n log n). */
export function tableKey(
  { type, maxShare, hashSeed }: BalancerParameters,
  backends: readonly BalancerBackend[],
): string {
  const members = eligibleBackends(backends).map(({ id, weight }) => [id, weight]);
  return JSON.stringify([type, type === 'consistent-hash' ? maxShare : null, hashSeed, members]);
}

/** Returns a function for a balancer's table. Without `parameters.tables`, the table is built at once. */
export function tableOf<T>(
  parameters: BalancerParameters,
  backends: readonly BalancerBackend[],
  build: () => T,
): () => T {
  const { tables } = parameters;
  let table = tables ? undefined : build();
  return () => {
    if (table === undefined) {
      const key = tableKey(parameters, backends);
      // The key names the strategy, and thereby the type of the table.
      table = (tables?.get(key) as T | undefined) ?? build();
      tables?.set(key, table);
    }
    return table;
  };
}

/** Deletes the tables that none of these groups of backends would use. O(n log n). */
export function keepTablesOf(
  parameters: BalancerParameters,
  groups: Iterable<readonly BalancerBackend[]>,
): void {
  const { tables } = parameters;
  if (!tables?.size) return;
  keepOnly(
    Array.from(groups, (backends) => tableKey(parameters, backends)),
    tables,
  );
}
