// Which sessions of browsers were ended. The Directory keeps them; an isolate asks it once in a while for each session that it
// meets, and never for other requests.
import type { DirectoryRpc } from '../../durable-objects/interfaces/directory.ts';
import { within } from '../../runtime/waiting.ts';

/** So long may a copied cookie still work in other isolates. */
const ASK_AGAIN_MS = 30_000;
const ANSWER_WAIT_MS = 1_000;
const CONFIRM_WAIT_MS = 5_000;
const KNOWN_MAX = 1_000;

export interface EndedSessionsParts {
  now(): number;
  directory(): Pick<DirectoryRpc, 'endSession' | 'isSessionEnded'>;
}

export class EndedSessions {
  readonly #parts: EndedSessionsParts;
  readonly #known = new Map<string, { readonly isEnded: boolean; readonly askedAt: number }>();

  constructor(parts: EndedSessionsParts) {
    this.#parts = parts;
  }

  /** If the Directory does not answer, the session goes on: then its user needs the page most. */
  async has(id: string): Promise<boolean> {
    const askedAt = this.#parts.now();
    const known = this.#known.get(id);
    if (known !== undefined && (known.isEnded || askedAt - known.askedAt < ASK_AGAIN_MS))
      return known.isEnded;
    const answer = await within(this.#parts.directory().isSessionEnded(id), ANSWER_WAIT_MS).catch(() => null);
    this.#note(id, answer ?? false, askedAt);
    return answer ?? false;
  }

  /**
   * For open streams: asks the Directory every time, and is false without an answer. A long request can use up its
   * subrequests, and would otherwise never learn of a sign-out.
   */
  async confirmActive(id: string): Promise<boolean> {
    try {
      const isEnded = await within(this.#parts.directory().isSessionEnded(id), CONFIRM_WAIT_MS);
      if (isEnded) this.#note(id, true, this.#parts.now());
      return isEnded === false;
    } catch {
      return false;
    }
  }

  /** `until`: when it would have ended by itself. Rejects if the Directory does not answer. */
  async add(id: string, until: number): Promise<void> {
    this.#note(id, true, this.#parts.now());
    await this.#parts.directory().endSession(id, until);
  }

  #note(id: string, isEnded: boolean, askedAt: number): void {
    // An answer that was in flight during the sign-out must not revive the session.
    if (this.#known.get(id)?.isEnded) return;
    if (this.#known.size >= KNOWN_MAX) this.#known.clear();
    this.#known.set(id, { isEnded, askedAt });
  }
}
