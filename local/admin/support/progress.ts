// Shows the progress of a long command on standard error: one line that is rewritten in a terminal, and an occasional
// line in a log. It also words the failure of a step.
import { plain } from '../../../core/support/text/plain-text.ts';
import { ApiError } from '../../../worker/api/client.ts';
import { UnreadableFile } from '../../support/named-file.ts';
import { StartError } from '../../support/start-error.ts';

const TERMINAL_EVERY_MS = 200;
const LOG_EVERY_MS = 5_000;
const CLEAR_LINE = '\r\u001b[K';

export const thousands = (count: number): string => count.toLocaleString('en-US');
export const keyCountText = (count: number): string => `${thousands(count)} ${count === 1 ? 'key' : 'keys'}`;

export class Progress {
  #shownAt = Date.now();

  show(text: string): void {
    const { isTTY } = process.stderr;
    if (Date.now() - this.#shownAt < (isTTY ? TERMINAL_EVERY_MS : LOG_EVERY_MS)) return;
    this.#shownAt = Date.now();
    process.stderr.write(isTTY ? `${CLEAR_LINE}${text}` : `${text}\n`);
  }

  readonly retrying = ({ message }: Error): void => {
    this.clear();
    process.stderr.write(`Retrying: ${plain(message)}\n`);
  };

  clear(): void {
    if (process.stderr.isTTY) process.stderr.write(CLEAR_LINE);
  }
}

/**
 * Runs `step`. If it fails, the message starts with `state`, which tells the user in what state that leaves the
 * deployment.
 */
export async function withFailureMessage<Result>(
  state: string,
  progress: Progress,
  step: () => Promise<Result>,
): Promise<Result> {
  try {
    return await step();
  } catch (error) {
    if (!(error instanceof ApiError || error instanceof UnreadableFile)) throw error;
    throw new StartError(`${state}: ${plain(error.message)}`);
  } finally {
    progress.clear();
  }
}
