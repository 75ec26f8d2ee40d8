// Batches log lines for the console of plain workerd, where each console call costs more than building its line.
import { isDraining } from '../../runtime/drain.ts';
import { type Background, sleep } from '../../runtime/waiting.ts';

export const LINE_BATCH_MS = 100;
/** This many typical lines take less than 64 KiB, which fits in a pipe's buffer. */
const LINES_MAX = 100;

export class BatchedLines {
  readonly #write: (text: string) => void;
  #lines: string[] = [];
  /** Epoch ms until which a request's timer will write the lines, unless that request was cancelled. */
  #awaitedUntil = 0;

  constructor(write: (text: string) => void) {
    this.#write = write;
  }

  /**
   * `executionCtx` belongs to the request that the line is about. The flush extends that request, but does not delay
   * its response.
   */
  add(line: string, executionCtx: Background, nowMs: number): void {
    this.#lines.push(line);
    // A draining process exits with its last response, before any timer.
    if (this.#lines.length >= LINES_MAX || isDraining()) {
      this.#flush();
      return;
    }
    if (nowMs < this.#awaitedUntil) return;
    this.#awaitedUntil = nowMs + 2 * LINE_BATCH_MS;
    executionCtx.waitUntil(
      sleep(LINE_BATCH_MS).then(() => {
        this.#awaitedUntil = 0;
        this.#flush();
      }),
    );
  }

  #flush(): void {
    if (this.#lines.length === 0) return;
    const text = this.#lines.join('\n');
    this.#lines = [];
    this.#write(text);
  }
}
