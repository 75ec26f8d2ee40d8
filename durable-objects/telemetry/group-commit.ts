// Group commit: under load, the telemetry batches of a second share one transaction, so that the rows of all isolates
// are written once. A batch is acknowledged only when it is stored, and its isolate sends it again otherwise, so no
// restart loses one.
import type { TelemetryBatch } from '../interfaces/telemetry.ts';

const COMMIT_DELAY_MS = 1_000;

interface Waiting {
  readonly batch: TelemetryBatch;
  resolve(): void;
  reject(error: unknown): void;
}

export class GroupCommit {
  readonly #store: (batches: readonly TelemetryBatch[]) => void;
  #waiting: Waiting[] = [];
  #timer: ReturnType<typeof setTimeout> | null = null;

  /** `store` stores all of the batches, or throws and stores none. */
  constructor(store: (batches: readonly TelemetryBatch[]) => void) {
    this.#store = store;
  }

  /** Resolves when the batch is stored. Unless it `mayWait`, that is at once, with all that wait. */
  add(batch: TelemetryBatch, mayWait: boolean): Promise<void> {
    const stored = new Promise<void>((resolve, reject) => this.#waiting.push({ batch, resolve, reject }));
    if (mayWait) this.#timer ??= setTimeout(() => this.#flush(), COMMIT_DELAY_MS);
    else this.#flush();
    return stored;
  }

  #flush(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    this.#write(this.#waiting.splice(0));
  }

  #write(all: readonly Waiting[]): void {
    try {
      this.#store(all.map(({ batch }) => batch));
      for (const { resolve } of all) resolve();
    } catch (error) {
      // One bad batch must not fail the others, at every retry.
      if (all.length > 1) for (const one of all) this.#write([one]);
      else all[0]?.reject(error);
    }
  }
}
