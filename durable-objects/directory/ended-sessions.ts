// The Directory's revocation list of browser sessions for the dashboard. Each stays listed until it would have expired.
import type { MetaStore } from './meta-store.ts';

const NAME = 'endedSessions';
/** Beyond this number, the sessions that expire soonest are dropped. */
const KEPT_MAX = 1_000;

type Ended = Readonly<Record<string, number>>;

export class EndedSessions {
  readonly #meta: MetaStore;

  constructor(meta: MetaStore) {
    this.#meta = meta;
  }

  /** `until` is when the session would have expired, in epoch ms. */
  add(id: string, until: number, nowMs: number): void {
    const kept = Object.entries({ ...this.all(), [id]: until })
      .filter(([, end]) => end > nowMs)
      .sort(([, a], [, b]) => b - a)
      .slice(0, KEPT_MAX);
    this.#meta.write(NAME, Object.fromEntries(kept));
  }

  has(id: string): boolean {
    return Object.hasOwn(this.all(), id);
  }

  all(): Ended {
    return (this.#meta.read(NAME) as Ended | undefined) ?? {};
  }
}
