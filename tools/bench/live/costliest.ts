// Adds the live lab's goals for the costliest requests to another lab: a large page, a stored miss and a key-value write.
import type { LabOptions, LabReport } from '../harness/lab.ts';
import { liveInputs } from './live-options.ts';
import { runLive } from './run-live.ts';
import { WORKLOADS, type WorkloadName } from './workloads.ts';

const COSTLIEST: readonly WorkloadName[] = ['proxy-100k', 'fill-50k', 'kv-write'];

export function withCostliest<Report extends LabReport<string>>(
  run: (options: LabOptions) => Promise<Report>,
) {
  return async (options: LabOptions): Promise<Report> => {
    const report = await run(options);
    const workload = WORKLOADS.filter(({ name }) => COSTLIEST.includes(name));
    const { numbers } = await runLive({ ...options, ...liveInputs({ workload, rate: [] }, options.quick) });
    return { ...report, numbers: [...report.numbers, ...numbers.filter(({ goal }) => goal !== null)] };
  };
}
