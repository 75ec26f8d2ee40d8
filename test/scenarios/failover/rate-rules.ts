// Prints each rule's gains minus its losses, over the broken and the healthy sites with these seeds. A site is played again
// without each rule that has come into play on it.
// Usage: node test/scenarios/failover/rate-rules.ts 1-500 [--healthy 1-100] [--only PATTERN]
import { parseArgs } from 'node:util';
import { sum } from '../../../tools/bench/support/statistics.ts';
import { generateBrokenSite } from '../harm/generate/generate-broken-site.ts';
import { generateSite } from '../harm/generate/generate-site.ts';
import { seedsIn } from '../harm/seeds.ts';
import { Build } from './build.ts';
import { type Costs, costsOf } from './costs.ts';
import { RULES, SWITCHES } from './rules.ts';

const { values, positionals } = parseArgs({
  options: { healthy: { type: 'string', default: '1-100' }, only: { type: 'string', default: '' } },
  allowPositionals: true,
});
const sites = [
  ...(positionals.length > 0 ? positionals : ['1-500'])
    .flatMap(seedsIn)
    .map((seed) => generateBrokenSite(seed)),
  ...seedsIn(values.healthy).map(generateSite),
];
const build = new Build(SWITCHES);
try {
  for (const withoutRule of Object.keys(RULES).filter((name) => name.match(values.only))) {
    const pairs: [on: Costs, off: Costs][] = [];
    for (const site of sites) {
      const history = await build.playOnce(site);
      if (history.rules?.includes(withoutRule))
        pairs.push([costsOf(site, history), costsOf(site, await build.playOnce({ ...site, withoutRule }))]);
    }
    const figures = (['failed', 'maintenance', 'slow', 'extra'] as const).map((cost) => {
      const saved = pairs.map(([on, off]) => off[cost] - on[cost]);
      const gains = sum(saved.filter((count) => count > 0));
      return `${cost} ${gains}-${gains - sum(saved)}=${sum(saved)}`.padEnd(26);
    });
    console.log(`${withoutRule.padEnd(42)} ${`${pairs.length} sites`.padEnd(10)} ${figures.join(' ')}`);
  }
} finally {
  build.close();
}
