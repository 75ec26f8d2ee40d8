// The figures for which the design sets goals for Maglev hashing, and the npm package with which the time to build
// the table is compared.

import { createBalancer } from '../../../core/load-balancing/strategies/create-balancer.ts';
import { seededRandom } from '../../../core/random.ts';
import { makeBackends, type WeightedBackend } from '../load/workload.ts';
import { type NumberRow, row, seeded } from '../report/number-row.ts';
import { bestsMs, furthestOff, movementOf, ownersOf } from './measure.ts';
import { hashringPackage } from './npm-packages.ts';

const build = (backends: readonly WeightedBackend[]) =>
  createBalancer({ type: 'maglev', maxShare: 1.1, hashSeed: 0 }, backends, seededRandom(0));

const worstShare = (backends: readonly WeightedBackend[]) =>
  furthestOff(backends, build(backends).shares?.() ?? []);

/** `keys` is the sample of keys with which moves are counted. */
export function maglevNumbers(keys: readonly string[], budgetMs: number): NumberRow[] {
  const rows: NumberRow[] = [];
  for (const count of [10, 100]) {
    const what = `Maglev: share furthest from its target, ${count} backends`;
    rows.push(seeded(row(what, worstShare(makeBackends(count, [1])), 'ratio', '≤', 0.01)));
  }
  const weighted = makeBackends(100, [1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
  const what = 'Maglev: share furthest from its target, 100 backends of weight 1–10';
  rows.push(seeded(row(what, worstShare(weighted), 'ratio', '≤', 0.03)));

  const backends = makeBackends(100, [1]);
  const pick = (of: readonly WeightedBackend[]) => {
    const balancer = build(of);
    const locate = (key: string) => balancer.first?.(key, { inFlight: () => 0 }) ?? -1;
    return ownersOf({ locate, pick: locate }, keys);
  };
  // The result depends on which backend leaves: by table entries, from 0.58 to 0.74 %. Each one leaves in turn, as the
  // last of the list.
  const parts = backends.map((leaver, i) => {
    const others = backends.toSpliced(i, 1);
    return movementOf(backends, pick([...others, leaver]), pick(others)).needless;
  });
  const needless = parts.reduce((sum, part) => sum + part, 0) / parts.length;
  const moved = 'Maglev: keys that move without need when one of 100 leaves, mean of all hundred';
  // The paper's order of turns stays below 0.6 %. This is the limit for the released order, which maglev-table.ts keeps.
  rows.push(seeded(row(moved, needless, 'ratio', '≤', 0.007)));

  const [own = 0, other = 0] = bestsMs(
    [() => build(backends), () => hashringPackage.build(backends, seededRandom(0))],
    2 * budgetMs,
  );
  rows.push(row('Maglev: build, 100 backends', own, 'ms'));
  rows.push(row('Maglev: build, times as fast as hashring, 100 backends', other / own, '×', '≥', 4));
  return rows;
}
