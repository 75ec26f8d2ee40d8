// Counts the missed and the needless alerts on generated sites.
// Usage: node test/scenarios/alerts/count.ts 1-40 [--on FOLDER_OR_COMMIT] [--verbose]
import { parseArgs } from 'node:util';
import { Build, fromCheckout } from '../failover/build.ts';
import { seedsIn } from '../harm/seeds.ts';
import { judge } from './judge.ts';
import { controlOf, withTwoFaults } from './sites.ts';

const { values, positionals } = parseArgs({
  options: { on: { type: 'string' }, verbose: { type: 'boolean' } },
  allowPositionals: true,
});
const build = values.on === undefined ? new Build() : new Build(fromCheckout(values.on));
const totals: Record<string, number> = {};
try {
  for (const seed of (positionals.length > 0 ? positionals : ['1-40']).flatMap(seedsIn))
    for (const site of [withTwoFaults(seed), controlOf(seed)]) {
      const history = await build.playOnce(site);
      const verdict = judge(site, history);
      for (const [name, { length }] of Object.entries(verdict)) totals[name] = (totals[name] ?? 0) + length;
      const { failing: _, messages: __, ...faults } = verdict;
      const found = Object.entries(faults).flatMap(([name, all]) => (all.length > 0 ? `${name} ${all}` : []));
      const alerts = values.verbose ? (history.owner?.alerts ?? []) : [];
      if (found.length + alerts.length > 0)
        console.log(`${seed} ${site.summary}: ${found.join('; ') || 'ok'}`);
      for (const { atMs, state, type, subject, what } of alerts)
        console.log(`    ${Math.round(atMs / 1_000)} s ${state} ${type} ${subject}: ${what}`);
    }
} finally {
  build.close();
}
console.log(totals);
