// The processes lab: what several workerd processes on one port give and cost, compared to one.
import { compare } from '../harness/compare.ts';
import type { EdgeProcess } from '../harness/edge-process.ts';
import type { LabOptions, LabReport } from '../harness/lab.ts';
import { MAIN_PATHS, sampleSite } from '../harness/sample-site.ts';
import {
  comparisonText,
  type Load,
  loadOf,
  ratioPlot,
  type Summary,
  summariesOf,
} from '../harness/summarize.ts';
import { onTestbed } from '../harness/testbed.ts';
import { row } from '../report/number-row.ts';
import type { Plot } from '../report/plot.ts';

export interface ProcessesReport extends LabReport<'processes'> {
  readonly load: Load;
  /** Ratios are relative to one process. */
  readonly workloads: readonly { readonly name: string; readonly summaries: readonly Summary[] }[];
}

const PLAN = {
  quick: { rounds: 4, roundMs: 500, warmUpMs: 1_500 },
  whole: { rounds: 16, roundMs: 1_000, warmUpMs: 1_500 },
};
const BASE = 'one process';
/** Two serve together. With three, the first does nothing but run the objects. */
const PROCESSES = [1, 2, 3];

export function runProcesses(options: LabOptions): Promise<ProcessesReport> {
  const plan = options.quick ? PLAN.quick : PLAN.whole;
  return onTestbed('processes', options, async (bed) => {
    const config = sampleSite((await bed.plainOrigin('cacheable')).url);
    const edges: (readonly [name: string, edge: EdgeProcess])[] = [];
    for (const processes of PROCESSES) {
      edges.push([processes === 1 ? BASE : `${processes} processes`, await bed.edge({ config, processes })]);
    }
    const workloads = [];
    for (const [name, requestsOf] of Object.entries(MAIN_PATHS)) {
      const contenders = edges.map(([name, edge]) => ({
        name,
        pid: edge.pid,
        requestSpec: requestsOf(edge),
      }));
      const { closed } = await compare(bed, plan, [{ name, contenders }]);
      workloads.push({ name, summaries: summariesOf(closed[0]) });
    }
    const numbers = workloads.flatMap(({ name, summaries }) =>
      summaries
        .slice(1)
        .map((one) =>
          row(`${name}, ${one.name}: requests/s against one process`, one.perSecondRatio, 'ratio'),
        ),
    );
    return { load: loadOf(plan), workloads, numbers };
  });
}

export const processesTable = (report: ProcessesReport): string =>
  comparisonText(report, BASE, report.workloads);

export function processesPlots({ workloads }: ProcessesReport): Plot[] {
  const names = workloads[0]?.summaries.slice(1).map(({ name }) => name) ?? [];
  const rows = workloads.map(({ name, summaries }) => ({
    label: name,
    values: summaries.slice(1).map(({ perSecondRatio }) => perSecondRatio),
  }));
  const lead = `Times the requests/s of one process in the same rounds, with ${names.join(' and ')}`;
  return [ratioPlot({ title: 'Requests/s of several processes', lead, base: BASE }, rows, names)];
}
