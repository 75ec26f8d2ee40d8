// An edge's own copies of what it has read and filled, by the rules of the product's memory tier. Each serves bounded
// reads until its limit, counted from when the edge asked (core/cache/held-answers). After that it lasts while any
// answer of its group says that nothing has changed (core/replication/client/group-freshness).
import { freshUntil, type HeldAnswer, HeldAnswers } from '../../../core/cache/held-answers.ts';
import { GroupFreshness } from '../../../core/replication/client/group-freshness.ts';
import type { ClientAnswer, CopyTerms, LiveRow } from '../../../core/replication/state/client-requests.ts';
import { copyEndsAt } from '../../../core/replication/state/copies.ts';
import type { Viewstamp } from '../../../core/replication/state/viewstamp.ts';
import { freshMsOf } from './origin.ts';

export interface Copy extends HeldAnswer {
  readonly rows: readonly LiveRow[];
  /** The variant that it shows; null = all. */
  readonly variant: string | null;
  readonly bookmark: Viewstamp;
  readonly t: number;
}

type Rows = Extract<ClientAnswer, { type: 'rows' }>;
type Result = Extract<ClientAnswer, { type: 'result' }>;

/** Enough for every key of a run. */
const BYTES_MAX = 10_000;

export class IsolateCache {
  private readonly held = new HeldAnswers<Copy>(BYTES_MAX, { isSame: () => true, bytesOf: () => 1 });
  private readonly contacts = new GroupFreshness();

  /**
   * `askedAt`: when the edge asked, by its own clock. Without an age nothing is known about how old the answer may
   * be. Without `mayCopy` the answer only tells about the group.
   */
  hear(groupId: string, key: string, answer: Rows, askedAt: number, now: number, mayCopy: boolean): void {
    const { rows, bookmark, t, ageMs, latestT } = answer;
    if (ageMs === null) return;
    const usableUntil = this.tell(groupId, answer, askedAt - ageMs);
    if (rows.length === 0 || !mayCopy) return;
    const isFresh = latestT !== null && rows.every(({ staleFrom }) => staleFrom === null);
    const freshMs = Math.min(...rows.map((row) => copyEndsAt(row, { freshMsOf }) - (latestT ?? 0)));
    const lasting = isFresh
      ? { endsAt: freshUntil(askedAt, freshMs), renewedUntil: this.renewal(groupId, answer) }
      : undefined;
    this.held.keep(key, { rows, variant: null, bookmark, t, askedAt, usableUntil, lasting }, now);
  }

  /** A stored fill is a copy at once. */
  filled(
    groupId: string,
    row: LiveRow,
    { bookmark, copy }: Pick<Result, 'bookmark' | 'copy'>,
    askedAt: number,
    now: number,
  ): void {
    if (copy === undefined) return;
    const usableUntil = this.tell(groupId, copy, askedAt);
    const { key, variant } = row;
    const freshMs = copyEndsAt({ ...row, writtenAt: 0 }, { freshMsOf });
    const renewedUntil = this.renewal(groupId, copy);
    const lasting = { endsAt: freshUntil(askedAt, freshMs), renewedUntil };
    this.held.keep(key, { rows: [row], variant, bookmark, t: 0, askedAt, usableUntil, lasting }, now);
  }

  find(key: string, now: number): Copy | undefined {
    const [copy] = this.held.usable(key, now);
    // A copy that has expired by the group's time is useless, whatever its age.
    const isExpired =
      copy?.variant === null && copy.rows.some(({ expireAt }) => expireAt !== null && expireAt <= now);
    return isExpired ? undefined : copy;
  }

  forget(key: string, now: number): void {
    this.held.forget(key, now);
  }

  forgetAll(now: number): void {
    this.held.forgetAll(now);
  }

  /** How long an answer counts that shows everything committed before `asOf`. */
  private tell(groupId: string, { changedT, boundMs }: CopyTerms, asOf: number): number {
    this.contacts.heard(groupId, changedT, asOf + boundMs, boundMs);
    return asOf + boundMs;
  }

  private renewal(groupId: string, { appliedT, boundMs }: CopyTerms): () => number {
    return () => this.contacts.usableUntil(groupId, appliedT, boundMs);
  }
}
