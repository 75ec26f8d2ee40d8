// Splits a client's batch of key-value reads and writes into waves: sets of operations that may be sent together.
// Operations on the same key run in the given order, all others at once. The usual batch is one wave, and so one log
// entry.

export interface BatchStep {
  readonly key: string;
  readonly isWrite: boolean;
  /** True if the write's value is large and was uploaded beforehand as chunks. */
  readonly isStaged?: boolean;
}

/**
 * The wave of each step, from 0. Writes of the same key share a wave, since the log keeps their order. A read after a
 * write, or a write after a read, goes to the next wave. So does what follows a staged write: that may be refused for
 * its chunks and sent again, and must not be overtaken meanwhile. O(steps).
 */
export function wavesOf(steps: readonly BatchStep[]): number[] {
  const last = new Map<string, { readonly wave: number; readonly step: BatchStep }>();
  return steps.map((step) => {
    const before = last.get(step.key);
    const sharesWave = before?.step.isWrite === step.isWrite && !before.step.isStaged;
    const wave = before === undefined ? 0 : before.wave + (sharesWave ? 0 : 1);
    last.set(step.key, { wave, step });
    return wave;
  });
}
