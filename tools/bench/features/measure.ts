// Measures the CPU time of one operation on each side of a feature. The sides take turns, so that all meet the same machine.
import { inTurn } from '../harness/compare.ts';
import { inBatches, timeOf } from '../harness/kv-load.ts';
import { cpuMicros, endedChildrenCpuMicros } from '../harness/process-usage.ts';
import { median } from '../support/statistics.ts';
import { pause } from '../support/until.ts';
import type { Side } from './feature.ts';

export interface Plan {
  readonly rounds: number;
  readonly warmUpMs: number;
  readonly turnMs: number;
  /** A side that takes this long in all sits out the remaining rounds. */
  readonly sideMs: number;
}

/** What a side prepares is part of its input, which must stay about the same size. */
const PREPARED_MAX = 8;
/** For the work that a server does after its reply. */
const SETTLE_MS = 5;
/** An operation that takes this long counts as wrong, like a watch that is never notified. */
const TURN_TIMEOUT_MS = 120_000;

/** Includes commands that the lab has run, since they are the product's too. */
function usedMicros(pid: number): number {
  // A thread that ends during the reading spoils it.
  const micros = cpuMicros(pid) ?? cpuMicros(pid);
  if (micros === null) throw new Error('its process has ended');
  return micros + endedChildrenCpuMicros();
}

class Runner {
  readonly samples: number[] = [];
  spentMs = 0;
  readonly #side: Side;
  readonly #atOnce: number;
  #count: number;
  #next = 0;

  constructor(side: Side, atOnce: number) {
    this.#side = side;
    this.#atOnce = atOnce;
    this.#count = atOnce;
  }

  /** Returns µs per operation, and adjusts the next turn so that it takes about `turnMs`. */
  async turn(turnMs: number): Promise<number> {
    const { pid, run, prepare, verify } = this.#side;
    const [first, count] = [this.#next, this.#count];
    const all = (work: Side['run']) =>
      inBatches(count, this.#atOnce, async ([i = 0]) => void (await work(first + i)), 1);
    this.#next += count;
    if (prepare) await all(prepare).then(() => pause(SETTLE_MS));
    const before = usedMicros(pid);
    const ms = await timeOf(() => all(run));
    await pause(SETTLE_MS);
    const micros = (usedMicros(pid) - before) / count;
    if (verify) await all(verify);
    this.spentMs += ms;
    const fitting = Math.max(this.#atOnce, Math.round((count * turnMs) / ms));
    this.#count = prepare ? Math.min(fitting, PREPARED_MAX) : fitting;
    return micros;
  }

  /** Like `turn`, but an error names the side. */
  async guardedTurn(turnMs: number): Promise<number> {
    const late = Promise.withResolvers<never>();
    const timer = setTimeout(() => late.reject(new Error('no result in time')), TURN_TIMEOUT_MS);
    try {
      return await Promise.race([this.turn(turnMs), late.promise]);
    } catch (cause) {
      throw new Error(`${this.#side.name}: ${(cause as Error).message}`, { cause });
    } finally {
      clearTimeout(timer);
    }
  }
}

/** Returns the median µs per operation of each side. Rejects at the first wrong result. */
export async function measure(
  sides: readonly Side[],
  atOnce: number,
  plan: Plan,
): Promise<Map<Side, number>> {
  const runners = sides.map((side) => ({ side, runner: new Runner(side, atOnce) }));
  for (const { runner } of runners) {
    const endAt = performance.now() + plan.warmUpMs;
    do await runner.guardedTurn(plan.turnMs);
    while (performance.now() < endAt);
  }
  for (let round = 0; round < plan.rounds; round++) {
    for (const { runner } of inTurn(runners, round)) {
      if (round === 0 || runner.spentMs < plan.sideMs)
        runner.samples.push(await runner.guardedTurn(plan.turnMs));
    }
  }
  return new Map(runners.map(({ side, runner }) => [side, median(runner.samples)]));
}
