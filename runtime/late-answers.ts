// Keeps listening to members whose try has timed out, while the next member is asked. Without this, a group that needs a
// little longer than one try, because it is busy or far away, would never be heard.
import { type Background, within } from './waiting.ts';

/** Another request may bring the answer, so the waiting one looks for it by a timer of its own. */
const LOOK_EVERY_MS = 20;

/** For the tries of one operation. Each answer is either taken or discarded. */
export class LateAnswers<A> {
  readonly #background: Background;
  readonly #discard: (unused: A) => void;
  #first: A | null = null;
  #isClosed = false;

  constructor(background: Background, discard: (unused: A) => void) {
    this.#background = background;
    this.#discard = discard;
  }

  add(answer: A): void {
    if (this.#isClosed || this.#first !== null) this.#discard(answer);
    else this.#first = answer;
  }

  /** null if none has come. */
  take(): A | null {
    const first = this.#first;
    this.#first = null;
    return first;
  }

  /** What the current try brings, or a late answer that comes before that. */
  async orElse(current: Promise<A>): Promise<A> {
    for (;;) {
      const late = this.take();
      if (late !== null) {
        this.#background.waitUntil(current.then(this.#discard));
        return late;
      }
      const answer = await within(current, LOOK_EVERY_MS);
      if (answer !== null) return answer;
    }
  }

  /** The operation has ended. */
  close(): void {
    this.#isClosed = true;
    const unused = this.take();
    if (unused !== null) this.#discard(unused);
  }
}
