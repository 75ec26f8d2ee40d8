// Holds responses back until a test releases them, so that the test decides the order of events, not the machine's
// speed.
import { covers } from './script-list.ts';

export interface HoldOptions {
  /** Method and path, as in a script. Default: all requests. */
  readonly on?: string;
  /** Applies to this many requests. Default: all. */
  readonly times?: number;
  /** What is held: the entire response (default), or the body after its first chunk. */
  readonly part?: 'response' | 'rest-of-body';
}

export interface Hold {
  readonly part: NonNullable<HoldOptions['part']>;
  readonly released: Promise<void>;
}

interface Entry extends Hold {
  readonly on: string;
  left: number;
  release(): void;
}

export class Holds {
  readonly #entries = new Set<Entry>();

  /** Returns the function that releases the responses and ends the hold. */
  add({ on = '*', times = Number.POSITIVE_INFINITY, part = 'response' }: HoldOptions = {}): () => void {
    let resolveReleased = (): void => {};
    const released = new Promise<void>((resolve) => {
      resolveReleased = resolve;
    });
    const release = () => {
      this.#entries.delete(entry);
      resolveReleased();
    };
    const entry: Entry = { on, left: times, part, released, release };
    this.#entries.add(entry);
    return release;
  }

  /** The first hold that applies to a request, which uses up one of its `times`. */
  take(method: string, target: string): Hold | null {
    const entry = [...this.#entries].find(({ on, left }) => left > 0 && covers(on, method, target));
    if (entry) entry.left -= 1;
    return entry ?? null;
  }

  releaseAll(): void {
    for (const { release } of this.#entries) release();
  }
}
