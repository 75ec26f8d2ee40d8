// The figures for which the design sets goals for Maglev hashing, and the npm package with which the time to build
// the table is compared.
import { createBalancer } from '../../../core/load-balancing/strategies/create-balancer.ts';
import { seededRandom } from '../../../core/random.ts';
import { type Member, makeMembers } from '../load/workload.ts';
import { type NumberRow, row } from '../report/number-row.ts';
import { bestsMs, movementOf, ownersOf } from './measure.ts';
import { hashringPackage } from './npm-packages.ts';

const build = (members: readonly Member[]) =>
  createBalancer({ type: 'maglev', maxShare: 1.1, hashSeed: 0 }, members, seededRandom(0));

function worstShare(members: readonly Member[]): number {
  const total = members.reduce((sum, { weight }) => sum + weight, 0);
  const shares = build(members).shares?.() ?? [];
  return Math.max(...members.map(({ weight }, i) => Math.abs(((shares[i] ?? 0) * total) / weight - 1)));
}

/** `keys` is the sample of keys with which moves are counted. */
export function maglevNumbers(keys: readonly string[], budgetMs: number): NumberRow[] {
  const rows: NumberRow[] = [];
  for (const count of [10, 100]) {
    const what = `Maglev: share furthest from its target, ${count} backends`;
    rows.push(row(what, worstShare(makeMembers(count, [1])), 'ratio', '≤', 0.01));
  }
  const weighted = makeMembers(100, [1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
  const what = 'Maglev: share furthest from its target, 100 backends of weight 1–10';
  rows.push(row(what, worstShare(weighted), 'ratio', '≤', 0.03));

  const members = makeMembers(100, [1]);
  const pick = (of: readonly Member[]) => {
    const balancer = build(of);
    const locate = (key: string) => balancer.first?.(key, { inFlight: () => 0 }) ?? -1;
    return ownersOf({ locate, pick: locate }, keys);
  };
  // The result depends on which member leaves: by table entries, from 0.58 to 0.74 %. Here it is the last of the
  // list.
  const parts = members.map((leaver, i) => {
    const others = members.toSpliced(i, 1);
    return movementOf(members, pick([...others, leaver]), pick(others)).needless;
  });
  const needless = parts.reduce((sum, part) => sum + part, 0) / parts.length;
  const moved = 'Maglev: keys that move without need when one of 100 leaves, mean of all hundred';
  rows.push(row(moved, needless, 'ratio', '≤', 0.006));

  const [own = 0, other = 0] = bestsMs(
    [() => build(members), () => hashringPackage.build(members, seededRandom(0))],
    2 * budgetMs,
  );
  rows.push(row('Maglev: build, 100 backends', own, 'ms'));
  rows.push(row('Maglev: build, times as fast as hashring, 100 backends', other / own, '×', '≥', 4));
  return rows;
}
