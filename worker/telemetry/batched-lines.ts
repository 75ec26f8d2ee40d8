// Sends the access log of a self-hosted process to its supervisor, in batches. The console would block all requests
// while the supervisor does not read. Here lines wait in a bounded buffer instead, and further ones are counted.
import { isDraining, onDrain } from '../../runtime/drain.ts';
import { type Background, sleep, within } from '../../runtime/waiting.ts';

export const LINE_BATCH_MS = 100;
export const WAITING_CHARACTERS_MAX = 4 * 1024 * 1024;
/** A sender that is this late belongs to a request that was cancelled. */
const SENDER_LOST_MS = 1_000;

export interface LineOutputs {
  /** `dropped`: the number of lines that were lost since the last batch. */
  send(text: string, dropped: number): Promise<unknown>;
  /** Blocks until the text is written. */
  print(text: string): void;
}

export class BatchedLines {
  readonly #outputs: LineOutputs;
  #lines: string[] = [];
  #characters = 0;
  #dropped = 0;
  /** When the request that sends the lines last ran. */
  #senderAt = Number.NEGATIVE_INFINITY;

  constructor(outputs: LineOutputs) {
    this.#outputs = outputs;
  }

  /**
   * `executionCtx` belongs to the request that the line is about. The sending extends that request, but does not delay
   * its response.
   */
  add(line: string, executionCtx: Background, nowMs: number): void {
    if (this.#characters >= WAITING_CHARACTERS_MAX) this.#dropped++;
    else {
      this.#lines.push(line);
      this.#characters += line.length;
    }
    if (isDraining()) this.#print();
    else if (nowMs - this.#senderAt >= SENDER_LOST_MS) {
      this.#senderAt = nowMs;
      executionCtx.waitUntil(this.#sendAll());
    }
  }

  async #sendAll(): Promise<void> {
    const unsubscribe = onDrain(() => this.#print());
    for (await sleep(LINE_BATCH_MS); this.#lines.length > 0; await sleep(LINE_BATCH_MS)) {
      const [lines, dropped] = [this.#take(), this.#dropped];
      this.#dropped = 0;
      const sent = this.#outputs.send(lines.join('\n'), dropped).then(
        () => true,
        () => (this.#dropped += dropped + lines.length),
      );
      do this.#senderAt = Date.now();
      while ((await within(sent, LINE_BATCH_MS)) === null);
    }
    unsubscribe();
    this.#senderAt = Number.NEGATIVE_INFINITY;
  }

  /** A draining process exits with its last response, before anything could be sent. */
  #print(): void {
    if (this.#lines.length > 0) this.#outputs.print(this.#take().join('\n'));
  }

  #take(): string[] {
    this.#characters = 0;
    return this.#lines.splice(0);
  }
}
