// Tracks an isolate's share of a global rate limit. A Durable Object (the counter) keeps the count; the isolate
// requests a grant of several requests at once and hands them out. So most requests need no call, and the limit holds
// as long as the counter is reachable. What an isolate does not use before the window ends is lost, so it takes as many
// as it recently needed.
import type { Grant, RateLimitStatus, RateRule } from './rate-windows.ts';

interface Share {
  readonly rule: RateRule;
  /** On this edge's clock, counted from before the counter was called, so that no two clocks are compared. */
  readonly endsAt: number;
  /**
   * The granted requests not yet used. It is negative if requests were admitted without a grant; the next grant pays
   * for them.
   */
  left: number;
  /** The requests that the counter had left after the last grant. */
  readonly remaining: number;
  used: number;
  readonly lastWanted: number;
}

/** Evicting a share resets no count: the object has it. */
const KEYS_MAX = 50_000;
/** An isolate takes at most 1 / PART_MAX of a limit at once, unless more requests are waiting. */
const PART_MAX = 5;

export class RateShares {
  readonly #shares = new Map<string, Share>();

  /**
   * Counts a request against the share and returns the result, or null if the counter must be called. A request belongs
   * to the window in which it arrived, even if the grant comes after that window's end.
   */
  take(key: string, rule: RateRule, nowMs: number, arrivedAt = nowMs): RateLimitStatus | null {
    const share = this.#validShare(key, rule, arrivedAt);
    if (share === null) return null;
    // Under another configuration version, the object may have more to give.
    const isExhausted = remainingOf(share, rule) === 0 && (rule.version ?? 0) <= (share.rule.version ?? 0);
    return share.left > 0 || isExhausted ? takeFrom(share, rule, nowMs) : null;
  }

  /** For when the object cannot be reached: admits up to what was last known to remain. */
  borrow(key: string, rule: RateRule, nowMs: number): RateLimitStatus {
    const share = this.#validShare(key, rule, nowMs) ?? {
      rule,
      endsAt: nowMs + rule.windowMs,
      left: 0,
      remaining: rule.requests,
      used: 0,
      lastWanted: 0,
    };
    this.#store(key, share);
    return takeFrom(share, rule, nowMs);
  }

  /** Returns the size of the grant to request, and how many of those requests are waiting or borrowed. */
  demand(key: string, rule: RateRule, waiting: number, nowMs: number): { wanted: number; needed: number } {
    const share = this.#validShare(key, rule, nowMs);
    const needed = waiting + Math.max(0, -(share?.left ?? 0));
    const lately = share ? 2 * share.lastWanted : Math.ceil((this.#shares.get(key)?.used ?? 0) / 3);
    return { wanted: Math.max(needed, Math.min(lately, Math.floor(rule.requests / PART_MAX))), needed };
  }

  granted(
    key: string,
    rule: RateRule,
    wanted: number,
    { granted, remaining, resetMs }: Grant,
    requestedAt: number,
  ): void {
    const known = this.#validShare(key, rule, requestedAt);
    const endsAt = requestedAt + resetMs;
    this.#store(key, {
      rule,
      // Overlapping calls may be granted in different windows, and leftovers must not move into the later one.
      endsAt: known && known.left > 0 ? Math.min(known.endsAt, endsAt) : endsAt,
      left: (known?.left ?? 0) + granted,
      remaining,
      used: known?.used ?? 0,
      lastWanted: wanted,
    });
  }

  /** A share survives a raised limit, and no other change of the rule. */
  #validShare(key: string, { requests, windowMs }: RateRule, atMs: number): Share | null {
    const share = this.#shares.get(key);
    return share && atMs < share.endsAt && share.rule.windowMs === windowMs && share.rule.requests <= requests
      ? share
      : null;
  }

  #store(key: string, share: Share): void {
    this.#shares.delete(key);
    if (this.#shares.size >= KEYS_MAX) {
      const [oldest] = this.#shares.keys();
      if (oldest !== undefined) this.#shares.delete(oldest);
    }
    this.#shares.set(key, share);
  }
}

const remainingOf = (share: Share, { requests }: RateRule): number =>
  share.remaining + requests - share.rule.requests;

function takeFrom(share: Share, rule: RateRule, nowMs: number): RateLimitStatus {
  const resetMs = Math.max(1, share.endsAt - nowMs);
  const available = remainingOf(share, rule) + share.left;
  if (available <= 0) return { isAllowed: false, remaining: 0, resetMs };
  share.left--;
  share.used++;
  return { isAllowed: true, remaining: available - 1, resetMs };
}
