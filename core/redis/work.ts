// The work of commands and scripts, counted in steps. A step takes about 10 ns. Workers have no clock that advances during
// a computation, and a count gives the same result on every machine.

/** After this much work, other requests should get a turn. */
export const SLICE_STEPS = 1_000_000;

export class WorkMeter {
  #spent = 0;

  /** Only grows: work that was rolled back took its time too. */
  get spent(): number {
    return this.#spent;
  }

  spend(steps: number): void {
    this.#spent += steps;
  }
}
