// Asks all vantages of a pool about a suspicion at the same time, and returns as soon as a majority agrees.
import type { SuspicionAnswer } from '../../core/load-balancing/health/suspicion-pacer.ts';
import { majorityAnswer } from '../../core/load-balancing/health/vantage-majority.ts';
import { within } from '../../runtime/waiting.ts';

/** As long as an edge waits. A vantage that does not answer must not delay the next suspicion. */
const ANSWER_WAIT_MS = 10_000;

/** Never rejects. A vantage that fails or takes too long counts as `pending`. */
export function askVantages(asked: readonly Promise<SuspicionAnswer>[]): Promise<SuspicionAnswer> {
  return new Promise((resolve) => {
    const answers: SuspicionAnswer[] = [];
    const hear = (answer: SuspicionAnswer | null): void => {
      answers.push(answer ?? 'pending');
      const joint = majorityAnswer(answers, asked.length);
      if (joint !== null) resolve(joint);
    };
    for (const answer of asked) {
      within(answer, ANSWER_WAIT_MS).then(hear, (error: unknown) => {
        console.warn(`Cannot confirm a failure from another vantage point: ${String(error)}`);
        hear(null);
      });
    }
  });
}
