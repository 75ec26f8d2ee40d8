// Seeded configurations that combine route features, run against the whole product and checked by test/model/oracle.ts.
// ROUNDEL_TEST_CONFIGS=N runs N of them. ROUNDEL_TEST_SEED=S replays one, or is the first of those N.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { CACHE_CONTROLS } from '../../model/cache-coverage.ts';
import { casesOf } from '../../model/cases.ts';
import { ROUTE_CONTROLS } from '../../model/coverage.ts';
import { FEATURES, POSSIBLE_PAIRS, pairsOf } from '../../model/feature-pairs.ts';
import { generateSite } from '../../model/generator.ts';
import { PROPERTIES, violationsOf } from '../../model/oracle.ts';
import { describeViolation } from '../../model/report.ts';
import { groupOf } from '../../model/route-defaults.ts';
import { type Runner, startRunner } from '../../model/runner.ts';
import { SHARING_CONTROLS } from '../../model/sharing-coverage.ts';
import { SLICE_CONTROLS } from '../../model/slices.ts';
import { FOR_RELEASE } from '../../support/runner/tiers.ts';

const DEFAULT_CONFIGS = 160;
/** Whether a rare case occurs can depend on timing, so up to this many more are run until each has. */
const SPARE_CONFIGS = 280;
const CONTROLS = { ...ROUTE_CONTROLS, ...CACHE_CONTROLS, ...SLICE_CONTROLS, ...SHARING_CONTROLS };

function setting(name: string): number | undefined {
  const value = process.env[name];
  if (!value) return undefined;
  if (!/^[1-9]\d{0,8}$/.test(value)) throw new Error(`${name} must be from 1 to 999999999, not "${value}"`);
  return Number(value);
}

const seed = setting('ROUNDEL_TEST_SEED');
const requested = setting('ROUNDEL_TEST_CONFIGS') ?? (seed ? 1 : undefined);

if (requested) {
  describe(`in ${requested} generated configurations`, () => checkConfigs(seed ?? 1, requested));
} else {
  describe(`in ${DEFAULT_CONFIGS} generated configurations`, FOR_RELEASE, () =>
    checkConfigs(1, DEFAULT_CONFIGS),
  );
  // Six each of two groups of route defaults, with all themes that are about the cache.
  describe('in 12 further configurations', () => checkConfigs(195, 12));
}

function checkConfigs(firstSeed: number, configs: number): void {
  /** By kind of violation, with the first of each as its example. */
  const failures = new Map<string, { property: string; count: number; example: string }>();
  const coverage = new Map<string, number>();
  const missing = () => Object.keys(CONTROLS).filter((name) => !coverage.get(name));
  const pairs = new Set<string>();
  const missingPairs = () => POSSIBLE_PAIRS.filter((pair) => !pairs.has(pair));
  const checksCoverage = configs >= DEFAULT_CONFIGS;
  let runner: Runner;

  beforeAll(
    async () => {
      runner = await startRunner();
      const groupsOf = (first: number, length: number) =>
        Map.groupBy(
          Array.from({ length }, (_, n) => first + n),
          groupOf,
        ).values();
      const spare = checksCoverage ? [...groupsOf(firstSeed + configs, SPARE_CONFIGS)] : [];
      for (const group of [...groupsOf(firstSeed, configs), ...spare]) {
        if (spare.includes(group) && missing().length + missingPairs().length === 0) break;
        for (const history of await runner.play(group.map(generateSite))) {
          const cases = casesOf(history);
          for (const violation of violationsOf(cases)) {
            const { property, message } = violation;
            const [kind = ''] = message.split(':');
            const failure = failures.get(kind) ?? {
              property,
              count: 0,
              example: describeViolation(history, violation),
            };
            failures.set(kind, { ...failure, count: failure.count + 1 });
          }
          for (const pair of cases.flatMap(pairsOf)) pairs.add(pair);
          for (const [name, control] of Object.entries(CONTROLS)) {
            coverage.set(name, (coverage.get(name) ?? 0) + cases.filter((one) => control(one, cases)).length);
          }
        }
      }
    },
    600_000 + configs * 2_000,
  );
  afterAll(() => runner?.stop());

  it.each(Object.keys(PROPERTIES))('%s', (name) => {
    const found = [...failures.values()].filter(({ property }) => property === name);
    if (found.length > 0)
      expect.fail(found.map(({ count, example }) => `${count} like this. ${example}`).join('\n\n'));
  });

  if (!checksCoverage) return;
  it('hits, refusals, purges, every transport and every feature occurred', () => {
    console.log(Object.fromEntries(coverage));
    expect(missing()).toEqual([]);
  });

  it('every possible pair of route and pool features occurred', () => {
    const met = POSSIBLE_PAIRS.length - missingPairs().length;
    console.log(`${met} of ${POSSIBLE_PAIRS.length} possible pairs occurred among: ${FEATURES.join(', ')}`);
    expect(missingPairs()).toEqual([]);
  });
}
