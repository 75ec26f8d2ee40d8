// The part of a URL's record (coalescing/url-state.ts) that only a file above `maxObjectBytes` needs.

import { WAIT_FACTOR_MAX } from '../../sharding/leases/overtaking.ts';
import type { Slice } from '../storing/slices.ts';
import type { SliceFill } from './slice-fill.ts';

const WINDOW_MS = 60_000;
export const PASS_THROUGH_MS = 600_000;

export class LargeFile {
  readonly #lockAgeMs: number;
  #fills: SliceFill[] = [];
  #change = { at: -Infinity, until: -Infinity, generation: '', isRepeat: false };

  constructor(lockAgeMs: number) {
    this.#lockAgeMs = lockAgeMs;
  }

  /** The record should be kept. */
  isInUse(nowMs: number): boolean {
    return this.fills(nowMs).length > 0 || nowMs < this.#change.until;
  }

  /** Drops those that have long been silent, since the runtime can cancel a request without running `finally`. */
  fills(nowMs: number): SliceFill[] {
    const lostAt = nowMs - WAIT_FACTOR_MAX * this.#lockAgeMs;
    this.#fills = this.#fills.filter(({ isStopped, dueAt }) => !isStopped && dueAt > lostAt);
    return this.#fills;
  }

  /** The fill that has the byte at `at`, or else the one to wait for. Undefined if one more viewer may fetch. */
  findFill({ name }: Slice, at: number, nowMs: number): SliceFill | undefined {
    const fills = this.fills(nowMs).filter(({ slice }) => slice.name === name);
    fills.sort((a, b) => a.dueAt - b.dueAt);
    const running = fills.findLast(({ dueAt }) => nowMs - dueAt < this.#lockAgeMs);
    return fills.find((fill) => fill.bytesFrom(at)) ?? running;
  }

  /** Returns true if it overtakes another. */
  addFill(fill: SliceFill): boolean {
    this.#fills.push(fill);
    return this.#fills.some((other) => other !== fill && other.slice.name === fill.slice.name);
  }

  /** One fill's outcome ends the wait for the slice's others, except that a refusal spares those that have bytes. */
  endFills({ name }: Slice, outcome: 'stored' | 'unshared'): void {
    const ends = ({ slice, whole }: SliceFill) =>
      slice.name === name && (outcome === 'stored' || whole.length === 0);
    for (const fill of this.#fills.filter(ends)) fill.isUnshared = outcome === 'unshared';
    this.#fills = this.#fills.filter((fill) => !ends(fill));
  }

  /** Records that a slice did not fit the head that was requested at `requestedAt`. True if the file becomes unstable. */
  recordChange(generation: string, requestedAt: number, nowMs: number): boolean {
    const last = this.#change;
    // Every download in progress notices the same change, so only a head that was fetched afterwards counts again.
    if (last.generation === generation || requestedAt < last.at || this.isUnstable(nowMs)) return false;
    const isRepeat = nowMs < last.until;
    this.#change = {
      at: nowMs,
      until: nowMs + (isRepeat ? PASS_THROUGH_MS : WINDOW_MS),
      generation,
      isRepeat,
    };
    return isRepeat;
  }

  /** Slicing would abort one download after another, as when the backends of a pool give the file different ETags. */
  isUnstable(nowMs: number): boolean {
    return this.#change.isRepeat && nowMs < this.#change.until;
  }
}
