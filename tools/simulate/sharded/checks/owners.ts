// I17: a group serves a key only while the map on the Directory's disk gives it that key. So at most one does.
import { must } from '../../engine/violation.ts';

interface Era {
  readonly from: number;
  ownerOf(key: string): string | undefined;
}

export class Owners {
  readonly #eras: Era[] = [];

  /** The disk has another map from now on. */
  recordMap(from: number, ownerOf: Era['ownerOf']): void {
    this.#eras.push({ from, ownerOf });
  }

  /** Call it when the group has replied to a write or a linearizable read that reached it at `receivedAt`. */
  checkServed(groupId: string, key: string, receivedAt: number): void {
    const first = this.#eras.findLastIndex(({ from }) => from < receivedAt);
    must(
      this.#eras.slice(Math.max(0, first)).some((era) => era.ownerOf(key) === groupId),
      'I17',
      () => `group ${groupId} serves ${key}, which the map gives to ${this.#eras.at(-1)?.ownerOf(key)}`,
    );
  }
}
