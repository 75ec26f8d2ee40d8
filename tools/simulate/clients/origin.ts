// The origin of the profile `invalidation`. Each URL has a version that grows with every change, and responses name
// which version they show. The origin also remembers what acknowledged purges have promised: from then on, no older
// version may be shown.
import type { Chance } from '../engine/chance.ts';
import type { FaultName } from '../engine/faults.ts';

export type OriginResponse =
  | { readonly type: 'failed' }
  /** `text`: unlike any other response. `bodyMs`: how long the body takes after the version was decided. */
  | { readonly type: 'response'; readonly text: string; readonly bodyMs: number };

/** A purge that began after the change to this version was acknowledged at tick `at`. */
export interface Promised {
  readonly at: number;
  readonly version: number;
  /** Older versions may still be shown as stale. */
  readonly soft: boolean;
  /**
   * Promised to readers of every level but `any`; otherwise only to linearizable readers and to those of the edge
   * that made the purge.
   */
  readonly strict: boolean;
  readonly edge: number;
}

export class Origin {
  /** The probability that it fails, and that a body arrives slowly. */
  private readonly failing: number;
  private readonly crawling: number;
  private readonly chance: Chance;
  private readonly versions = new Map<string, number>();
  private readonly promises = new Map<string, Promised[]>();
  private readonly happened: (fault: FaultName) => void;
  private fetches = 0;

  constructor(
    chance: Chance,
    faults: { readonly failing: number; readonly crawling: number },
    happened: (fault: FaultName) => void,
  ) {
    this.chance = chance;
    this.failing = faults.failing;
    this.crawling = faults.crawling;
    this.happened = happened;
  }

  fetch(key: string): OriginResponse {
    const { chance } = this;
    if (chance.hits(this.failing)) {
      this.happened('failing-origin');
      return { type: 'failed' };
    }
    this.fetches += 1;
    const crawls = chance.hits(this.crawling);
    if (crawls) this.happened('slow-origin');
    const bodyMs = crawls
      ? chance.pick([
          chance.between(200, 3_000),
          chance.between(3_000, 20_000),
          chance.between(58_000, 63_000),
        ])
      : chance.next() * 150;
    return { type: 'response', text: this.textOf(this.version(key)), bodyMs };
  }

  /** The response for a version that it shows from now on. */
  responseFor(version: number): string {
    this.fetches += 1;
    return this.textOf(version);
  }

  /** Some responses go stale during a run, some soon. */
  private textOf(version: number): string {
    const { chance } = this;
    const freshMs = chance.pick([chance.between(50, 1_500), chance.between(1_000, 8_000), 60_000]);
    return `${version} ${this.fetches} ${Math.round(freshMs)}`;
  }

  /** Starts the next version and returns it. */
  change(key: string): number {
    const version = this.version(key) + 1;
    this.versions.set(key, version);
    return version;
  }

  promise(key: string, promised: Promised): void {
    const promises = this.promises.get(key) ?? [];
    this.promises.set(key, promises);
    promises.push(promised);
  }

  /**
   * The lowest versions that may still be shown as fresh, and at all, after what was acknowledged before. O(purges of
   * the key).
   */
  promisedBefore(
    key: string,
    at: number,
    reader: { readonly isLinearizable: boolean; readonly edge: number },
  ): { readonly fresh: number; readonly any: number } {
    let [fresh, any] = [0, 0];
    for (const promise of this.promises.get(key) ?? []) {
      if (promise.at >= at) continue;
      if (!promise.strict && !reader.isLinearizable && promise.edge !== reader.edge) continue;
      fresh = Math.max(fresh, promise.version);
      if (!promise.soft) any = Math.max(any, promise.version);
    }
    return { fresh, any };
  }

  private version(key: string): number {
    return this.versions.get(key) ?? 1;
  }
}

/** The origin's version that a stored response shows. */
export function versionOf(text: string): number {
  return Number(text.split(' ')[0]);
}

/** How long the response stays fresh; null if its text has no freshness. */
export function freshMsOf(text: string): number | null {
  const field = text.split(' ')[2];
  return field === undefined ? null : Number(field);
}

/** Two responses of one version differ in every third fetch, like a page that is edited without a purge. */
export function isRenewal(next: string, previous: string): boolean {
  const contentOf = (text: string) => `${versionOf(text)} ${Number(text.split(' ')[1]) % 3 === 0}`;
  return freshMsOf(next) !== null && contentOf(next) === contentOf(previous);
}
