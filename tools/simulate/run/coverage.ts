// How often each fault happened in each phase of the protocol. A run tests only what it has met.
import { FAULTS, type FaultName } from '../engine/faults.ts';
import { PHASES, type Phase } from './phase.ts';
import { isSharded, type ProfileName } from './profiles.ts';

export class Coverage {
  /** Fault by fault, phase by phase. */
  readonly counts: number[];

  constructor(counts: readonly number[] = []) {
    this.counts = Array.from({ length: FAULTS.length * PHASES.length }, (_, i) => counts[i] ?? 0);
  }

  count(fault: FaultName, phase: Phase): void {
    const at = FAULTS.indexOf(fault) * PHASES.length + PHASES.indexOf(phase);
    this.counts[at] = (this.counts[at] as number) + 1;
  }

  add(counts: readonly number[]): void {
    for (let i = 0; i < this.counts.length; i++) {
      this.counts[i] = (this.counts[i] as number) + (counts[i] ?? 0);
    }
  }

  of(fault: FaultName, phase: Phase): number {
    return this.counts[FAULTS.indexOf(fault) * PHASES.length + PHASES.indexOf(phase)] as number;
  }

  /** Pairs that must happen but never did: `fault in phase`. */
  missing(profile: ProfileName): string[] {
    return FAULTS.flatMap((fault) =>
      PHASES.filter((phase) => this.of(fault, phase) === 0 && !isImpossible(fault, phase, profile)).map(
        (phase) => `${fault} in ${phase}`,
      ),
    );
  }
}

/** A fault of an object in memory cannot happen without one, and clocks jump only when an object begins. */
export function isImpossible(fault: FaultName, phase: Phase, profile: ProfileName): boolean {
  if (profile === 'overload' || isSharded(profile)) return true;
  if (profile === 'only-copy') return !OF_ONLY_COPIES.has(fault) || (phase !== 'quiet' && phase !== 'away');
  if (profile !== 'invalidation' && OF_RESPONSES.has(fault)) return true;
  if (fault === 'clock-jump') return !BEGINS_IN.has(phase);
  // A replica has written everything before it quiesces.
  if (fault === 'slow-disk' && phase === 'at-rest') return true;
  // A replica that lost its storage has lost its alarm with it.
  if (fault.startsWith('alarm-') && phase === 'lost') return true;
  return phase === 'away' && NEEDS_OBJECT.has(fault);
}

const OF_RESPONSES: ReadonlySet<FaultName> = new Set(['slow-origin', 'failing-origin', 'coordinator-crash']);

/** The profile `only-copy` has only two phases: its one replica is in memory or not. */
const OF_ONLY_COPIES: ReadonlySet<FaultName> = new Set(['eviction', 'storage-loss', 'rollback']);

const BEGINS_IN: ReadonlySet<Phase> = new Set(['at-rest', 'recovering', 'view-change']);

const NEEDS_OBJECT: ReadonlySet<FaultName> = new Set([
  'crash-before-durable',
  'crash-after-durable',
  'zombie-twin',
  'eviction',
  'slow-disk',
]);
