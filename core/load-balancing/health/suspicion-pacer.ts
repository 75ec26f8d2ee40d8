// Limits how often an edge asks the health monitor to check a failing backend: at the first failure, then less and
// less often while probes succeed. So a dead backend is detected within a second, and one that fails a few clients
// all day while its probes succeed costs one call a minute.
import { keepOnly } from '../keep-only.ts';

const PAUSE_MS_MIN = 500;
const PAUSE_MS_MAX = 60_000;
/** Longer than nearly every probe takes. */
const REPLY_MS_MAX = 4_000;
/** After this long without a question, the backend starts afresh. */
const FORGET_MS = 120_000;

/**
 * `pending` means that no probe was made for this report, since one was running or had just ended, or that no monitor
 * replied.
 */
export type SuspicionReply = 'confirmed' | 'refuted' | 'pending' | 'not-probed';

interface Pace {
  askedAt: number;
  pauseMs: number;
  hasReply: boolean;
}

/** The pacing for one pool, by backend id. All calls are O(1). */
export class SuspicionPacer {
  readonly #paces = new Map<string, Pace>();

  /**
   * True if the edge may ask now, which is then counted. `isOutlier`: there was more than one failure, so the
   * shortest pause applies.
   */
  mayAsk(backend: string, isOutlier: boolean, nowMs: number): boolean {
    const pace = this.#paces.get(backend);
    if (!pace || nowMs - pace.askedAt >= FORGET_MS) {
      this.#paces.set(backend, { askedAt: nowMs, pauseMs: PAUSE_MS_MIN, hasReply: false });
      return true;
    }
    if (nowMs - pace.askedAt < (isOutlier ? PAUSE_MS_MIN : pace.pauseMs)) return false;
    pace.askedAt = nowMs;
    pace.hasReply = false;
    return true;
  }

  /** True if the result of a probe is expected soon. */
  isAwaited(backend: string, nowMs: number): boolean {
    const pace = this.#paces.get(backend);
    return pace !== undefined && !pace.hasReply && nowMs - pace.askedAt < REPLY_MS_MAX;
  }

  heard(backend: string, reply: SuspicionReply): void {
    const pace = this.#paces.get(backend);
    if (!pace) return;
    pace.hasReply = true;
    switch (reply) {
      case 'confirmed':
        pace.pauseMs = PAUSE_MS_MIN;
        return;
      case 'pending':
        return;
      case 'refuted':
      case 'not-probed':
        pace.pauseMs = Math.min(2 * pace.pauseMs, PAUSE_MS_MAX);
        return;
      default:
        reply satisfies never;
        throw new Error(`Cannot pace suspicions by the answer ${String(reply)}`);
    }
  }

  /** Forgets backends that a new configuration no longer has. O(n). */
  keepOnly(backends: readonly string[]): void {
    keepOnly(backends, this.#paces);
  }
}
