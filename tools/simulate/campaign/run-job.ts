// Runs the seeds of one job in this thread.

import { Trace } from '../engine/trace.ts';
import { asViolation } from '../engine/violation.ts';
import { Coverage } from '../run/coverage.ts';
import { addMet, addSums, emptySums, type FoundViolation, type SeedJob, type SeedJobResult } from './job.ts';
import { runAnySeed } from './run-seed.ts';

export async function runJob({
  profile,
  firstSeed,
  seeds,
  operations,
  stopAtFirst,
}: SeedJob): Promise<SeedJobResult> {
  const met: Record<string, number> = {};
  const sums = emptySums();
  const coverage = new Coverage();
  const violations: FoundViolation[] = [];
  const failoversMs: number[] = [];
  const cutOffsMs: number[] = [];
  const trace = new Trace();
  const beganCpu = process.threadCpuUsage();
  for (let seed = firstSeed; seed < firstSeed + seeds; seed++) {
    try {
      const run = await runAnySeed(seed, { profile, operations });
      addSums(sums, { ...run, seeds: 1 });
      coverage.add(run.coverage);
      addMet(met, run.met ?? {});
      if (run.failoverMs !== null) failoversMs.push(run.failoverMs);
      if (run.cutOffMs !== null) cutOffsMs.push(run.cutOffMs);
      trace.mixText(run.traceHash);
    } catch (error) {
      const { invariant, message, stack = '' } = asViolation(error);
      sums.seeds += 1;
      violations.push({ profile, seed, invariant, sentence: message, stack });
      if (stopAtFirst) break;
    }
  }
  const { user, system } = process.threadCpuUsage(beganCpu);
  const cpuMs = (user + system) / 1_000;
  const { counts } = coverage;
  return {
    profile,
    sums,
    coverage: counts,
    met,
    failoversMs,
    cutOffsMs,
    violations,
    traceHash: trace.hash,
    cpuMs,
  };
}
