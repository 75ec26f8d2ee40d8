// Labeled counters in the isolate's memory, each with a reservoir sample of durations, which telemetry-recorder.ts
// takes and resets for each batch. Adding is on every request's path, so it does as little as possible.

type Label = string | number;

export interface DurationCount<Labels> {
  readonly labels: Labels;
  readonly count: number;
  /** A uniform sample (Vitter 1985, algorithm R). */
  readonly durationsMs: readonly number[];
}

interface Counter<Labels> extends DurationCount<Labels> {
  count: number;
  readonly durationsMs: number[];
}

const SAMPLE_MAX = 32;

/**
 * Keyed by the first label, below it by the second, and so on: joining the labels into one string would take five times
 * as long.
 */
type Tree<Labels> = Map<Label, Tree<Labels> | Counter<Labels>>;

export interface DurationCountsOptions<Labels> {
  readonly random: { next(): number };
  /** Distinct counts between two batches. */
  readonly countsMax?: number;
  /** Which labels to count instead beyond `countsMax`; by default nothing is counted then. */
  readonly beyondMax?: (labels: Labels) => Labels;
}

/** All label tuples of one instance must have the same length. */
export class DurationCounts<Labels extends readonly Label[]> {
  readonly #options: DurationCountsOptions<Labels>;
  #tree: Tree<Labels> = new Map();
  #counts: Counter<Labels>[] = [];

  constructor(options: DurationCountsOptions<Labels>) {
    this.#options = options;
  }

  get isEmpty(): boolean {
    return this.#counts.length === 0;
  }

  /** True when the counts should be taken, before the limit makes further ones merge. */
  get isHalfFull(): boolean {
    return 2 * this.#counts.length >= (this.#options.countsMax ?? Number.POSITIVE_INFINITY);
  }

  add(labels: Labels, durationMs: number): void {
    const counter = this.#find(labels) ?? this.#begin(labels);
    if (counter === null) return;
    const count = ++counter.count;
    const { durationsMs } = counter;
    if (count <= SAMPLE_MAX) {
      durationsMs.push(durationMs);
      return;
    }
    const slot = Math.floor(this.#options.random.next() * count);
    if (slot < SAMPLE_MAX) durationsMs[slot] = durationMs;
  }

  /** Returns the counts since the last call. */
  take(): readonly DurationCount<Labels>[] {
    const taken = this.#counts;
    if (taken.length > 0) {
      this.#counts = [];
      this.#tree = new Map();
    }
    return taken;
  }

  #find(labels: Labels): Counter<Labels> | undefined {
    let found: Tree<Labels> | Counter<Labels> | undefined = this.#tree;
    for (let i = 0; i < labels.length && found !== undefined; i++) {
      found = (found as Tree<Labels>).get(labels[i] as Label);
    }
    return found as Counter<Labels> | undefined;
  }

  #begin(requested: Labels): Counter<Labels> | null {
    const { countsMax = Number.POSITIVE_INFINITY, beyondMax } = this.#options;
    let labels = requested;
    if (this.#counts.length >= countsMax) {
      if (beyondMax === undefined) return null;
      labels = beyondMax(requested);
      const known = this.#find(labels);
      if (known !== undefined) return known;
    }
    const counter: Counter<Labels> = { labels, count: 0, durationsMs: [] };
    this.#counts.push(counter);
    let tree = this.#tree;
    for (const label of labels.slice(0, -1)) {
      const next = (tree.get(label) as Tree<Labels> | undefined) ?? new Map();
      tree.set(label, next);
      tree = next;
    }
    tree.set(labels.at(-1) as Label, counter);
    return counter;
  }
}
