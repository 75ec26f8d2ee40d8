// The features lab: the CPU time of each feature through each interface, on a small and a large input, beside its peers.
import type { Command } from 'commander';
import { repository } from '../../../local/support/repository.ts';
import type { LabOptions } from '../harness/lab.ts';
import { otherCheckout } from '../harness/other-checkout.ts';
import { cpuMicros } from '../harness/process-usage.ts';
import { onTestbed } from '../harness/testbed.ts';
import { InputError } from '../support/input-error.ts';
import { namedList } from '../support/list-options.ts';
import { CACHING } from './caching.ts';
import { CONFIGURATION } from './configuration.ts';
import { FACTOR, type Feature, type Side, Stage } from './feature.ts';
import {
  type FeaturesReport,
  featureNumbers,
  type Pair,
  type Timing,
  worstFirst,
} from './features-report.ts';
import { KEY_VALUE } from './key-value.ts';
import { measure, type Plan } from './measure.ts';
import { PROXYING } from './proxying.ts';

interface FeaturesFlags {
  /** Features and whole tables. */
  readonly feature?: readonly { readonly name: string }[];
  readonly beside?: string;
}

/** The features of a table share their servers. */
export const TABLES = [
  { name: 'proxying', features: PROXYING },
  { name: 'caching', features: CACHING },
  { name: 'configuration', features: CONFIGURATION },
  { name: 'key-value', features: KEY_VALUE },
];

const QUICK: Plan = { rounds: 3, warmUpMs: 50, turnMs: 50, sideMs: 1_200 };
const WHOLE: Plan = { rounds: 7, warmUpMs: 2_000, turnMs: 400, sideMs: 15_000 };

export function addFeaturesOptions(command: Command): void {
  const named = TABLES.flatMap((table): { name: string }[] => [table, ...table.features]);
  command
    .option(
      '--feature <list>',
      'which of the features or tables below (default: all)',
      namedList('feature', named),
    )
    .option('--beside <folder>', 'another checkout, after npm ci, as one more column');
}

async function timingOf(
  feature: Feature,
  quick: boolean,
  stage: Stage,
  otherStage: Stage | null,
): Promise<Timing> {
  const { name, input, goals, atOnce = 1 } = feature;
  const small = (quick && feature.quickSmall) || feature.small;
  const pairsOn = async (on: Stage) => {
    const [few, many] = [await feature.sides(on, small), await feature.sides(on, FACTOR * small)];
    return few.map((side, i) => [side, many[i] ?? side] as const);
  };
  const pairs = await pairsOn(stage);
  const [other] = otherStage ? await pairsOn(otherStage) : [];
  const micros = await measure([...pairs.flat(), ...(other ?? [])], atOnce, quick ? QUICK : WHOLE);
  const pairOf = ([few, many]: readonly Side[] = []): Pair => [
    (few && micros.get(few)) ?? Number.NaN,
    (many && micros.get(many)) ?? Number.NaN,
  ];
  const peers = pairs.slice(1).map((pair) => ({ name: pair[0].name, micros: pairOf(pair) }));
  return { name, input, small, goals, own: pairOf(pairs[0]), peers, ...(other && { beside: pairOf(other) }) };
}

export async function runFeatures(
  options: LabOptions & { readonly folder: string },
  { feature: named, beside }: FeaturesFlags,
): Promise<FeaturesReport> {
  if (cpuMicros(process.pid) === null) throw new InputError('Cannot measure CPU time: the lab needs Linux');
  const other = otherCheckout(options.folder, beside);
  const isChosen = (...names: string[]) => named?.some(({ name }) => names.includes(name)) ?? true;
  return onTestbed('features', options, async (bed) => {
    const timings: Timing[] = [];
    const failures: string[] = [];
    const skipped = new Set<string>();
    for (const table of TABLES) {
      const stage = new Stage(bed, repository, skipped);
      const otherStage = other === null ? null : new Stage(bed, other, skipped);
      for (const feature of table.features.filter(({ name }) => isChosen(name, table.name))) {
        bed.progress(feature.name);
        try {
          timings.push(await timingOf(feature, options.quick, stage, otherStage));
        } catch (error) {
          failures.push(`${feature.name}: ${(error as Error).message}`);
        }
      }
      await bed.stop();
    }
    const numbers = featureNumbers(timings, failures);
    return { timings: worstFirst(timings), failures, skipped: [...skipped], numbers };
  });
}
