// What a row of the features lab consists of, and the servers that the rows of one table share.
import type { EdgeProcess, EdgeProcessOptions } from '../harness/edge-process.ts';
import { type Neighbour, type Recipe, startNeighbour } from '../harness/neighbours/neighbour.ts';
import { nginx } from '../harness/neighbours/recipes.ts';
import { startPlainWorkers } from '../harness/plain-workers.ts';
import type { Testbed } from '../harness/testbed.ts';

/** The large input is this many times the small one. */
export const FACTOR = 100;

export const ROUNDEL = 'Roundel';
export const BARE = 'bare Worker';

/** One server's way to do the job. Each function throws if a result is wrong, and `n` is new for each operation. */
export interface Side {
  readonly name: string;
  /** The CPU time of this process and its descendants counts. */
  readonly pid: number;
  run(n: number): Promise<unknown>;
  /** Not timed: they run before and after the turn that has operation `n`. */
  prepare?(n: number): Promise<unknown>;
  verify?(n: number): Promise<unknown>;
}

export interface Feature {
  readonly name: string;
  /** What the size counts. */
  readonly input: string;
  readonly small: number;
  /** For `--quick`, if the large input takes long. */
  readonly quickSmall?: number;
  /** Operations at a time. Default: 1. */
  readonly atOnce?: number;
  readonly goals?: Goals | undefined;
  /** Roundel's side, and then its peers. The ratio is against the first peer. */
  sides(stage: Stage, size: number): Promise<readonly Side[]>;
}

export interface Goals {
  /** The least ratio, a peer's CPU time over Roundel's, on the small input. */
  readonly ratioMin?: number;
  /** The most CPU time on the large input, over the peer's. */
  readonly overPeerMax?: number;
  /** The most CPU time on the large input, over that on the small one. */
  readonly growthMax?: number;
  /** The most CPU time on the small input, over that of the last release as `--beside`. */
  readonly overBesideMax?: number;
}

/** For work that must not depend on the size of the input. */
export const CONSTANT: Goals = { growthMax: 2 };

/** Starts each server when a row first asks for it. */
export class Stage {
  readonly bed: Testbed;
  readonly checkout: string;
  /** Why a peer does not take part. */
  readonly #skipped: Set<string>;
  readonly #started = new Map<string, Promise<unknown>>();

  constructor(bed: Testbed, checkout: string, skipped: Set<string>) {
    this.bed = bed;
    this.checkout = checkout;
    this.#skipped = skipped;
  }

  once<T>(key: string, start: () => Promise<T>): Promise<T> {
    return this.#started.getOrInsertComputed(key, start) as Promise<T>;
  }

  async origin(): Promise<string> {
    return (await this.once('origin', () => this.bed.origin('tools/bench/features/origin.ts'))).url;
  }

  edge(key: string, options: EdgeProcessOptions = {}): Promise<EdgeProcess> {
    return this.once(`edge ${key}`, () => this.bed.edge({ ...options, checkout: this.checkout }));
  }

  bare() {
    return this.once('bare', async () => this.bed.keep(await startPlainWorkers(await this.origin())));
  }

  /** Empty if this machine does not have the program. */
  neighbour<T>(key: string, recipe: Recipe<T>, settings: T): Promise<Neighbour[]> {
    return this.once(`${recipe.name} ${key}`, async () => {
      const started = await startNeighbour(recipe, settings);
      if (!('reason' in started)) return [this.bed.keep(started)];
      this.#skipped.add(`${started.name}: ${started.reason}`);
      return [];
    });
  }

  /** `tuning` applies to its cache. */
  async nginx(role: 'proxy' | 'cache', tuning = '') {
    const origin = await this.origin();
    const found = await this.neighbour(tuning, nginx, { proxied: [origin], cached: origin, tuning });
    return found.map(({ name, pid, urls }) => ({ name, pid, url: urls.get(role) ?? '' }));
  }
}
