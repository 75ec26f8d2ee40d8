// A set of backend ids that each leave it at a given time. Its revision tells callers whether what they computed from
// its members still holds.

export class ExpiringSet {
  /** Epoch ms. */
  readonly #ends = new Map<string, number>();
  /** No member leaves earlier. */
  #nextEnd = Number.POSITIVE_INFINITY;
  #revision = 0;

  /** O(1). */
  add(id: string, endsAt: number): void {
    if (!this.#ends.has(id)) this.#revision++;
    this.#ends.set(id, endsAt);
    this.#nextEnd = Math.min(this.#nextEnd, endsAt);
  }

  /** O(1). */
  delete(id: string): boolean {
    const wasMember = this.#ends.delete(id);
    if (wasMember) this.#revision++;
    return wasMember;
  }

  /** Epoch ms; null if it is no member now. O(1). */
  endOf(id: string, nowMs: number): number | null {
    const endsAt = this.#ends.size === 0 ? undefined : this.#ends.get(id);
    if (endsAt === undefined) return null;
    if (nowMs < endsAt) return endsAt;
    this.delete(id);
    return null;
  }

  /** May include ids whose time has passed. */
  keys(): Iterable<string> {
    return this.#ends.keys();
  }

  /** Grows whenever an id has joined or left. O(1); O(members) when one is due to leave. */
  revisionAt(nowMs: number): number {
    if (nowMs >= this.#nextEnd) {
      let next = Number.POSITIVE_INFINITY;
      for (const id of this.keys()) next = Math.min(next, this.endOf(id, nowMs) ?? next);
      this.#nextEnd = next;
    }
    return this.#revision;
  }
}
