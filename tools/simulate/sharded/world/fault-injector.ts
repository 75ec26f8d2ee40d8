// Injects the faults of one run of a sharded world, and draws the limits that make a small run reach the rare paths.
import { freshMsOf } from '../../../../core/cache/stored-response.ts';
import type { ReplicaLimits } from '../../../../core/replication/state/limits.ts';
import type { Chance } from '../../engine/chance.ts';
import { drawFaults, type Faults, NO_FAULTS } from '../../engine/faults.ts';
import { EDGES_FROM } from '../../engine/network.ts';
import type { Calls } from '../platform/calls.ts';
import type { Platform } from '../platform/platform.ts';
import type { Deployment } from './deployment.ts';
import { EDGES } from './edges.ts';
import type { Group } from './group.ts';

const HOUR_MS = 3_600_000;

export function drawLimits(chance: Chance): Partial<ReplicaLimits> {
  return {
    freshMsOf,
    windowMax: chance.pick([1, 2]),
    hashEveryOps: 10,
    // Copies take many pages.
    ...(chance.hits(0.4) && { feedRows: 1 + chance.below(4) }),
    ...(chance.hits(0.25) && { feedBytes: chance.pick([150, 600]) }),
    ...(chance.hits(0.5) && { overlayRowsMax: 2 }),
    ...(chance.hits(0.7) && { idleMs: 2_500 }),
    // A replica that was down needs a snapshot, and a feed may lose its log position.
    ...(chance.hits(0.3) && { logOps: 8, logBytes: 0, logOpsMax: 10, overlayOpsMax: 3 }),
  };
}

export class FaultInjector {
  readonly #platform: Platform;
  readonly #calls: Calls;
  readonly #hasSkew: boolean;
  readonly #aimsAtSources: boolean;
  /** The share of groups that have the faults of the engine. */
  #faultyShare: number;
  #isOver = false;

  constructor(platform: Platform, calls: Calls) {
    this.#platform = platform;
    this.#calls = calls;
    this.#hasSkew = platform.chance.hits(0.7);
    this.#aimsAtSources = platform.chance.hits(0.5);
    this.#faultyShare = platform.chance.pick([0, 0, 0.3, 0.7]);
  }

  /** The clocks of one group agree, so that TTLs can be checked exactly. The other profiles test clocks that differ. */
  readonly drawFaults = (): Faults => {
    const { chance } = this.#platform;
    if (!chance.hits(this.#faultyShare)) return NO_FAULTS;
    return { ...drawFaults(chance), clockSkewMs: 0, clockDrift: 0, clockJump: 0 };
  };

  readonly drawAheadMs = (): number =>
    this.#hasSkew ? Math.round(this.#platform.chance.between(-3, 3) * HOUR_MS) : 0;

  start({ objects, edges }: Deployment): void {
    const { chance } = this.#platform;
    if (chance.hits(0.3)) this.#calls.faults = drawFaults(chance);
    this.#calls.hunts.share = chance.pick([0, 0.2, 0.3, 0.4, 0.4, 0.6, 0.6]);
    this.#repeat(0.4, 500, 3_000, () => {
      const { stale } = this.#calls;
      if (!stale.delete(EDGES_FROM)) stale.add(EDGES_FROM);
    });
    for (const name of ['shard-driver', 'purge-coordinator', 'directory']) {
      this.#repeat(0.2, 300, 4_000, () => objects.get(name)?.strike());
    }
    this.#repeat(0.25, 300, 3_000, () => edges.end(chance.below(EDGES)));
    this.#repeat(0.05, 1_000, 8_000, () => {
      this.#platform.count('directory lost');
      objects.get('directory')?.loseStorage();
    });
  }

  /**
   * Called for each call of the driver. A backup misses the seal, and perhaps its primary is down when the map changes.
   */
  aim({ serving }: Deployment, kind: string): void {
    if (this.#isOver || !this.#aimsAtSources) return;
    const { chance } = this.#platform;
    for (const group of serving) {
      if (kind === 'intakes' && chance.hits(0.5)) group.cutBackupOff(chance.between(500, 4_000));
      if (kind === 'publish' && chance.hits(0.5)) group.crashPrimary(chance.between(2_000, 8_000));
    }
  }

  /** The backups get the seal only with a new primary, or one of them only by a snapshot. */
  readonly sealed = (group: Group): void => {
    if (this.#isOver || this.#aimsAtSources) return;
    const { chance } = this.#platform;
    if (chance.hits(0.4)) group.mutePrimary(chance.between(3_000, 8_000));
    else if (chance.hits(0.6)) group.loseBackup();
  };

  heal({ objects, groups }: Deployment): void {
    this.#platform.print(() => 'everything heals');
    this.#isOver = true;
    this.#faultyShare = 0;
    this.#calls.heal();
    for (const group of groups.values()) group.heal();
    for (const object of objects.values()) object.endSuperseded();
  }

  #repeat(probability: number, minMs: number, maxMs: number, strike: () => void): void {
    const { chance, scheduler } = this.#platform;
    if (!chance.hits(probability)) return;
    const everyMs = chance.between(minMs, maxMs);
    const again = (): void => {
      scheduler.after(chance.next() * 2 * everyMs, () => {
        if (this.#isOver) return;
        strike();
        again();
      });
    };
    again();
  }
}
