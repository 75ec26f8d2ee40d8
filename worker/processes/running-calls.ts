// Calls that came together and are answered as they end: a slow one delays the answers of others by a moment only.
import { isOverloaded } from '../../core/overload/backoff.ts';
import { within } from '../../runtime/waiting.ts';
import type { CallAnswers, CallOutcome } from './door-protocol.ts';

const PATIENCE_MS = 10;

export class RunningCalls {
  #open: number;
  #answered: [number, CallOutcome][] = [];
  #tell = (): void => {};

  constructor(calls: readonly Promise<unknown>[]) {
    this.#open = calls.length;
    for (const [number, call] of calls.entries()) void this.#follow(number, call);
  }

  /** Waits for the first answer, and then a moment for the others. */
  async answers(): Promise<CallAnswers> {
    await this.#until(() => this.#answered.length > 0);
    if (this.#open > 0)
      await within(
        this.#until(() => this.#open === 0),
        PATIENCE_MS,
      );
    const answered = this.#answered;
    this.#answered = [];
    return this.#open === 0 ? { answered } : { answered, more: () => this.answers() };
  }

  async #follow(number: number, call: Promise<unknown>): Promise<void> {
    const outcome = await call.then((value): CallOutcome => ({ value }), failed);
    this.#answered.push([number, outcome]);
    this.#open -= 1;
    this.#tell();
  }

  #until(isSo: () => boolean): Promise<void> {
    return new Promise((resolve) => {
      this.#tell = () => {
        if (isSo()) resolve();
      };
      this.#tell();
    });
  }
}

function failed(error: unknown): CallOutcome {
  const overloaded = isOverloaded(error);
  return { error: { message: error instanceof Error ? error.message : String(error), overloaded } };
}
