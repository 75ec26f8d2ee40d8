// Counts the missed, the needless and the untrue alerts on generated sites.
// Usage: node test/scenarios/alerts/count.ts 1-40 [--on FOLDER_OR_COMMIT] [--verbose]
import { parseArgs } from 'node:util';
import { fromCheckout } from '../failover/build.ts';
import { seedsIn } from '../harm/seeds.ts';
import { judge } from './judge.ts';
import { openPlayer } from './player.ts';
import { controlOf, withLoneUrl, withTrap, withTwoFaults } from './sites.ts';

const { values, positionals } = parseArgs({
  options: { on: { type: 'string' }, verbose: { type: 'boolean' } },
  allowPositionals: true,
});
const player = values.on === undefined ? openPlayer() : openPlayer(fromCheckout(values.on));
const totals: Record<string, number> = {};
try {
  for (const seed of (positionals.length > 0 ? positionals : ['1-40']).flatMap(seedsIn))
    for (const site of [withTwoFaults(seed), controlOf(seed), withLoneUrl(seed), withTrap(seed)]) {
      const history = await player.play(site);
      const findings = judge(site, history);
      for (const [name, { length }] of Object.entries(findings)) totals[name] = (totals[name] ?? 0) + length;
      const { failing: _, messages: __, ...faults } = findings;
      const found = Object.entries(faults).flatMap(([name, all]) => all.map((one) => `  ${name}: ${one}`));
      const alerts = values.verbose ? (history.owner?.alerts ?? []) : [];
      if (found.length + alerts.length > 0) console.log([`${seed} ${site.summary}`, ...found].join('\n'));
      for (const { atMs, state, type, subject, what } of alerts)
        console.log(`    ${Math.round(atMs / 1_000)} s ${state} ${type} ${subject}: ${what}`);
    }
} finally {
  player.close();
}
console.log(totals);
