// The comparison lab: contenders take turns in a closed loop. A preset says who they are, and what the goals are.
import { CONNECTIONS, compare, type Plan, type Scenario } from '../harness/compare.ts';
import type { LabOptions, LabReport } from '../harness/lab.ts';
import { type Load, type Round, type Summary, summariesOf } from '../harness/summarize.ts';
import { onTestbed, type Testbed } from '../harness/testbed.ts';
import type { NumberRow } from '../report/number-row.ts';

/** One scenario with one number of connections. */
export interface Measured {
  readonly name: string;
  readonly connections: number;
  readonly rounds: ReadonlyMap<string, readonly Round[]>;
  readonly summaries: readonly Summary[];
}

export interface Preset {
  readonly name: string;
  readonly plan: { readonly quick: Plan; readonly whole: Plan };
  /** The contender to which ratios are relative. */
  readonly base: string;
  /** Starts the contenders. They still run when `numbers` is called, so it can measure more. */
  start(
    bed: Testbed,
    plan: Plan,
  ): Promise<{
    readonly scenarios: readonly Scenario[];
    numbers(measured: readonly Measured[]): NumberRow[] | Promise<NumberRow[]>;
  }>;
  /** Further fields of `--json`. */
  fields?(measured: readonly Measured[]): object;
}

export interface ComparisonReport extends LabReport<string> {
  readonly load: Load<number | readonly number[]>;
  readonly base: string;
  /** The base's commit, if it is another checkout. */
  readonly beside?: string | null;
  readonly workloads: readonly Pick<Measured, 'name' | 'summaries'>[];
}

export function runPreset(preset: Preset, options: LabOptions): Promise<ComparisonReport> {
  const { base } = preset;
  const plan = preset.plan[options.quick ? 'quick' : 'whole'];
  return onTestbed(preset.name, options, async (bed) => {
    const { scenarios, numbers } = await preset.start(bed, plan);
    const measured: Measured[] = [];
    // In rounds of all scenarios, a turn would pay for the garbage of another.
    for (const scenario of scenarios) {
      for (const { connections, rounds } of (await compare(bed, plan, [scenario])).closed) {
        const name = plan.connections ? `${scenario.name}, ${connections} connections` : scenario.name;
        measured.push({ name, connections, rounds, summaries: summariesOf({ rounds }, base) });
      }
    }
    return {
      load: { connections: plan.connections ?? CONNECTIONS, rounds: plan.rounds, roundMs: plan.roundMs },
      base,
      workloads: measured.map(({ name, summaries }) => ({ name, summaries })),
      ...preset.fields?.(measured),
      numbers: await numbers(measured),
    };
  });
}
