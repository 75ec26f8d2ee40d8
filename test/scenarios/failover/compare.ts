// Lists the generated sites that this checkout serves worse than an earlier one, and exits with 1 unless all are accepted.
// Usage: node test/scenarios/failover/compare.ts 1-500 --beside FOLDER_OR_COMMIT [--healthy] [--only PATTERN] [--all]
//   [--accept SEED,SEED]
import { parseArgs } from 'node:util';
import { generateBrokenSite } from '../harm/generate/generate-broken-site.ts';
import { generateSite } from '../harm/generate/generate-site.ts';
import { seedsIn } from '../harm/seeds.ts';
import { Build, fromCheckout } from './build.ts';
import { describeRun, regressionsOf } from './regressions.ts';

const { values, positionals } = parseArgs({
  options: {
    beside: { type: 'string' },
    only: { type: 'string', default: '' },
    accept: { type: 'string', default: '' },
    healthy: { type: 'boolean' },
    all: { type: 'boolean' },
  },
  allowPositionals: true,
});
if (values.beside === undefined) throw new Error('--beside must name an installed checkout or a commit');

const seeds = (positionals.length > 0 ? positionals : ['1-500']).flatMap(seedsIn);
const [earlier, current] = [new Build(fromCheckout(values.beside)), new Build()];
let [played, worse, better] = [0, 0, 0];
try {
  for (const seed of seeds) {
    const site = (values.healthy ? generateSite : generateBrokenSite)(seed);
    if (!site.summary.match(values.only)) continue;
    const [before, after] = await Promise.all([earlier.playOnce(site), current.playOnce(site)]);
    const regressions = regressionsOf(site, before, after);
    played++;
    if (regressions.length > 0) worse++;
    else if (regressionsOf(site, after, before).length > 0) better++;
    if (regressions.length > 0 && !values.accept.split(',').includes(`${seed}`)) process.exitCode = 1;
    if (regressions.length === 0 && !values.all) continue;
    console.log(`${`${seed}`.padStart(4)} ${site.summary}: ${regressions.join(', ') || 'ok'}`);
    console.log(`       before, ${describeRun(site, before)}\n       after,  ${describeRun(site, after)}`);
  }
} finally {
  earlier.close();
  current.close();
}
console.log(`${worse} of ${played} sites are worse than on ${values.beside}, and ${better} are better.`);
