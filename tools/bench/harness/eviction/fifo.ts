// First in, first out: a policy that ignores use. It shows what learning from use is worth.
import type { EvictionPolicy } from '../../../../core/cache/eviction/policy.ts';
import { SlotLists } from '../../../../core/cache/eviction/slot-lists.ts';

export class Fifo implements EvictionPolicy {
  readonly remembered = 0;
  readonly #queue = new SlotLists(1);

  grow(slots: number): void {
    this.#queue.grow(slots);
  }

  insert(slot: number): void {
    this.#queue.push(0, slot);
  }

  access(_: number): void {}

  remove(slot: number): void {
    this.#queue.remove(0, slot);
  }

  victim(): number {
    return this.#queue.shift(0);
  }
}

/** Least recently used: a use counts as a new arrival. One scan over new keys evicts everything else. */
export class Lru extends Fifo {
  override access(slot: number): void {
    this.remove(slot);
    this.insert(slot);
  }
}
