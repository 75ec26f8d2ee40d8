// Least recently used: evicts the entry whose last use is longest ago. One scan over new keys removes everything
// else.
import { Fifo } from './fifo.ts';

/** First in, first out, where a use counts as a new arrival. */
export class Lru extends Fifo {
  override access(slot: number): void {
    this.remove(slot);
    this.insert(slot);
  }
}
