// Session revocation for the dashboard: which of its browser sessions were signed out. The Directory, a singleton
// Durable Object, stores them; an isolate queries it periodically for each session that it sees, and never for other
// requests.
import type { DirectoryRpc } from '../../durable-objects/interfaces/directory.ts';
import { within } from '../../runtime/waiting.ts';

/** A copied cookie may still work in other isolates for this long. */
const RECHECK_MS = 30_000;
const REPLY_TIMEOUT_MS = 1_000;
const CONFIRM_WAIT_MS = 5_000;
const KNOWN_MAX = 1_000;

export interface EndedSessionsDependencies {
  now(): number;
  directory(): Pick<DirectoryRpc, 'endSession' | 'isSessionEnded'>;
}

export class EndedSessions {
  readonly #deps: EndedSessionsDependencies;
  readonly #known = new Map<string, { readonly isEnded: boolean; readonly checkedAt: number }>();

  constructor(deps: EndedSessionsDependencies) {
    this.#deps = deps;
  }

  /**
   * Fails open: if the Directory does not reply, the session stays valid, because that is when its user needs the page
   * most.
   */
  async has(id: string): Promise<boolean> {
    const checkedAt = this.#deps.now();
    const known = this.#known.get(id);
    if (known !== undefined && (known.isEnded || checkedAt - known.checkedAt < RECHECK_MS))
      return known.isEnded;
    const reply = await within(this.#deps.directory().isSessionEnded(id), REPLY_TIMEOUT_MS).catch(() => null);
    this.#record(id, reply ?? false, checkedAt);
    return reply ?? false;
  }

  /**
   * For open streams: queries the Directory every time, and returns false without a reply. A long request can use up
   * its subrequests, and would otherwise never learn of a sign-out.
   */
  async confirmActive(id: string): Promise<boolean> {
    try {
      const isEnded = await within(this.#deps.directory().isSessionEnded(id), CONFIRM_WAIT_MS);
      if (isEnded) this.#record(id, true, this.#deps.now());
      return isEnded === false;
    } catch {
      return false;
    }
  }

  /** `until`: when the session would have expired. Rejects if the Directory does not reply. */
  async add(id: string, until: number): Promise<void> {
    this.#record(id, true, this.#deps.now());
    await this.#deps.directory().endSession(id, until);
  }

  #record(id: string, isEnded: boolean, checkedAt: number): void {
    // A reply that was in flight during the sign-out must not revive the session.
    if (this.#known.get(id)?.isEnded) return;
    if (this.#known.size >= KNOWN_MAX) this.#known.clear();
    this.#known.set(id, { isEnded, checkedAt });
  }
}
