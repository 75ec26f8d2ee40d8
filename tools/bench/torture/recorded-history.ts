// Records what clients saw, in the order of real time, as lines that `npm run linearize` reads.

export type OperationOutcome = 'ok' | 'fail' | 'info';

export class RecordedHistory {
  readonly #lines: string[] = [];
  #processes = 0;

  /** After an operation with an unknown outcome, a client needs a new process number, as in Jepsen. */
  newProcess(): number {
    return this.#processes++;
  }

  /** `value` is what was written or read; null means nothing. */
  add(
    process: number,
    type: 'invoke' | OperationOutcome,
    f: 'put' | 'get',
    key: string,
    value: string | null,
  ): void {
    const text = value === null ? 'nil' : JSON.stringify(value);
    this.#lines.push(
      `{:process ${process}, :type :${type}, :f :${f}, :key ${JSON.stringify(key)}, :value ${text}}`,
    );
  }

  get events(): number {
    return this.#lines.length;
  }

  text(): string {
    return `${this.#lines.join('\n')}\n`;
  }
}
