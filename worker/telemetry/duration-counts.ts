// Counts what has ended in the isolate's memory until the next batch, by a few words, with a sample of durations for each
// count. A request does as little as possible here: names for the batch are made when it is sent.

type Word = string | number;

export interface DurationCount<Words> {
  readonly words: Words;
  readonly count: number;
  /** A uniform sample (Vitter 1985, algorithm R). */
  readonly durationsMs: readonly number[];
}

interface Counting<Words> extends DurationCount<Words> {
  count: number;
  readonly durationsMs: number[];
}

const SAMPLE_MAX = 32;

/** By the first word; below it by the second, and so on: joining the words to one text would take five times as long. */
type Tree<Words> = Map<Word, Tree<Words> | Counting<Words>>;

export interface DurationCountsParts<Words> {
  readonly random: { next(): number };
  /** Distinct counts between two batches. */
  readonly countsMax?: number;
  /** Which words to count instead beyond `countsMax`; by default nothing is counted then. */
  readonly beyondMax?: (words: Words) => Words;
}

/** All words of one object must have the same length. */
export class DurationCounts<Words extends readonly Word[]> {
  readonly #parts: DurationCountsParts<Words>;
  #tree: Tree<Words> = new Map();
  #counts: Counting<Words>[] = [];

  constructor(parts: DurationCountsParts<Words>) {
    this.#parts = parts;
  }

  get isEmpty(): boolean {
    return this.#counts.length === 0;
  }

  /** Time to take the counts, before further ones are merged. */
  get isHalfFull(): boolean {
    return 2 * this.#counts.length >= (this.#parts.countsMax ?? Number.POSITIVE_INFINITY);
  }

  add(words: Words, durationMs: number): void {
    const counting = this.#find(words) ?? this.#begin(words);
    if (counting === null) return;
    const count = ++counting.count;
    const { durationsMs } = counting;
    if (count <= SAMPLE_MAX) {
      durationsMs.push(durationMs);
      return;
    }
    const slot = Math.floor(this.#parts.random.next() * count);
    if (slot < SAMPLE_MAX) durationsMs[slot] = durationMs;
  }

  /** Returns the counts since the last call. */
  take(): readonly DurationCount<Words>[] {
    const taken = this.#counts;
    if (taken.length > 0) {
      this.#counts = [];
      this.#tree = new Map();
    }
    return taken;
  }

  #find(words: Words): Counting<Words> | undefined {
    let found: Tree<Words> | Counting<Words> | undefined = this.#tree;
    for (let i = 0; i < words.length && found !== undefined; i++) {
      found = (found as Tree<Words>).get(words[i] as Word);
    }
    return found as Counting<Words> | undefined;
  }

  #begin(requested: Words): Counting<Words> | null {
    const { countsMax = Number.POSITIVE_INFINITY, beyondMax } = this.#parts;
    let words = requested;
    if (this.#counts.length >= countsMax) {
      if (beyondMax === undefined) return null;
      words = beyondMax(requested);
      const known = this.#find(words);
      if (known !== undefined) return known;
    }
    const counting: Counting<Words> = { words, count: 0, durationsMs: [] };
    this.#counts.push(counting);
    let tree = this.#tree;
    for (const word of words.slice(0, -1)) {
      const next = (tree.get(word) as Tree<Words> | undefined) ?? new Map();
      tree.set(word, next);
      tree = next;
    }
    tree.set(words.at(-1) as Word, counting);
    return counting;
  }
}
