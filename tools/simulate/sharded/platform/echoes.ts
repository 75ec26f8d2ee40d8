// Duplicates steps of a handover at the worst moment, as if the first try had been delayed and the driver had retried
// it.
import type { Chance } from '../../engine/chance.ts';

/** By step: the later call, to any object, after which it arrives again. */
const WORST_AFTER: Readonly<Record<string, string>> = {
  take: 'begin-attempt',
  seal: 'end',
  unseal: 'publish',
};

export class Echoes {
  readonly #chance: Chance;
  readonly #share: number;
  readonly #waiting = new Map<string, (() => void)[]>();

  constructor(chance: Chance) {
    this.#chance = chance;
    this.#share = chance.pick([0, 0.3, 0.9]);
  }

  /** A call of this kind has arrived, and `again` would repeat it. Returns the earlier calls that are due. */
  after(kind: string, again: () => void): (() => void)[] {
    const trigger = WORST_AFTER[kind];
    if (trigger !== undefined && this.#chance.hits(this.#share)) {
      this.#waiting.set(trigger, [...(this.#waiting.get(trigger) ?? []), again]);
    }
    return this.#waiting.get(kind)?.splice(0) ?? [];
  }
}
