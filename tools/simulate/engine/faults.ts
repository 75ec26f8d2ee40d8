// The fault injection settings of one run. Each seed draws its own mixture, with a probability for each fault, and many
// seeds omit some faults altogether: a run with every fault at once hides what a single one would show.
import type { MessageBody } from '../../../core/replication/state/messages.ts';
import type { Chance } from './chance.ts';

/** Every fault by name: the rows of the coverage table. */
export const FAULTS = [
  'drop',
  'delay',
  'duplicate',
  'reorder',
  'error-after-execution',
  'partition',
  'one-way-partition',
  'edge-partition',
  'crash-before-durable',
  'crash-after-durable',
  'zombie-twin',
  'eviction',
  'reset-all',
  'slow-disk',
  'storage-loss',
  'rollback',
  'clock-jump',
  'alarm-late',
  'alarm-twice',
  'alarm-lost',
  'overload',
  'stale-edge',
  'slow-origin',
  'failing-origin',
  'coordinator-crash',
] as const;

export type FaultName = (typeof FAULTS)[number];

/** How often an episode begins, on average; null = never. */
type EveryMs = number | null;

export const NO_FAULTS = {
  /** Probabilities for each message. */
  drop: 0,
  errorAfterExecution: 0,
  duplicate: 0,
  /** One kind of message gets lost much more often than the others. */
  dropMore: null as { readonly type: MessageBody['type']; readonly probability: number } | null,
  /** The share of lost messages whose sender gets no error. */
  silent: 0,
  /** A message may take seconds, and many others overtake it. */
  slow: 0,
  /** Messages of one link may overtake each other by milliseconds. */
  reorder: false,
  /** Probabilities for each step that the object ends before, or after, its writes are durable. */
  crashBeforeDurable: 0,
  crashAfterDurable: 0,
  /** The same, after a step that gives the object's storage up. */
  crashGivingUp: 0,
  /** The share of crashes that keep the replica down for many seconds. */
  longOutage: 0,
  /** How often a new primary is cut off or reset soon after. */
  primaryHunt: 0,
  partition: null as EveryMs,
  oneWayPartition: null as EveryMs,
  edgePartition: null as EveryMs,
  zombieTwin: null as EveryMs,
  eviction: null as EveryMs,
  resetAll: null as EveryMs,
  overload: null as EveryMs,
  storageLoss: null as EveryMs,
  rollback: null as EveryMs,
  /** How often a replica loses its storage soon after it promised a view. */
  promiseLoss: 0,
  /**
   * How often a replica that takes over a log is cut off: first from all, until its source may have moved on, then only
   * from the others.
   */
  pullHunt: 0,
  /** The share of messages about leaving a view that arrive late. */
  lateLeaving: 0,
  staleEdge: null as EveryMs,
  coordinatorCrash: null as EveryMs,
  /**
   * For waiting strict purges: how often the coordinator ends meanwhile, and starts again at once with a clock that
   * is ahead.
   */
  coordinatorAhead: 0,
  /** Mean time until a write is durable, ms, sometimes much longer; 0 = at once. */
  diskMs: 0,
  /**
   * Clocks of objects differ by up to this much, newly drawn for each instance, and their rates by up to this share.
   */
  clockSkewMs: 0,
  clockDrift: 0,
  /** The share of instances whose clock is off by up to an hour. */
  clockJump: 0,
  /** Probabilities for each alarm. */
  alarmLate: 0,
  alarmTwice: 0,
  alarmLost: 0,
};
export type Faults = Readonly<typeof NO_FAULTS>;

/** Losing these messages leaves replicas with different knowledge. */
const DROPPED: readonly MessageBody['type'][] = [
  'prepare',
  'prepareOk',
  'confirm',
  'joinView',
  'pull',
  'exitView',
];

/** The rates of clocks differ from true time by at most this share (an assumption of I8 and I9). */
const DRIFT_MAX = 0.01;

export function drawFaults(chance: Chance): Faults {
  // One run in sixteen has no faults: what fails there fails without any.
  if (chance.hits(1 / 16)) return NO_FAULTS;
  const sometimes = (max: number): number => (chance.hits(0.5) ? chance.next() * max : 0);
  const every = (probability: number, min: number, max: number): EveryMs =>
    chance.hits(probability) ? chance.between(min, max) : null;
  const losesPromises = chance.hits(0.25);
  return {
    drop: sometimes(0.12),
    errorAfterExecution: sometimes(0.1),
    duplicate: sometimes(0.15),
    dropMore: chance.hits(0.3) ? { type: chance.pick(DROPPED), probability: chance.between(0.3, 0.9) } : null,
    silent: chance.next(),
    slow: chance.hits(0.6) ? chance.next() ** 2 * 0.15 : 0,
    reorder: chance.hits(0.7),
    crashBeforeDurable: sometimes(0.006),
    crashAfterDurable: sometimes(0.006),
    crashGivingUp: sometimes(0.8),
    longOutage: sometimes(0.7),
    primaryHunt: chance.hits(0.25) ? 1 : sometimes(0.8),
    partition: every(0.4, 1_000, 6_000),
    oneWayPartition: every(0.4, 1_000, 6_000),
    edgePartition: every(0.25, 2_000, 8_000),
    zombieTwin: every(0.4, 1_000, 6_000),
    eviction: every(0.3, 500, 5_000),
    resetAll: every(0.2, 3_000, 12_000),
    overload: every(0.25, 2_000, 8_000),
    staleEdge: every(0.25, 1_000, 5_000),
    coordinatorCrash: every(0.4, 500, 5_000),
    coordinatorAhead: chance.hits(0.5) ? 0.9 : 0,
    diskMs: sometimes(12),
    clockSkewMs: sometimes(5_000),
    clockDrift: sometimes(DRIFT_MAX),
    clockJump: sometimes(0.1),
    alarmLate: sometimes(0.9),
    alarmTwice: sometimes(0.5),
    alarmLost: sometimes(0.6),
    storageLoss: every(0.35, 1_000, 8_000),
    rollback: every(0.35, 1_000, 8_000),
    pullHunt: chance.hits(0.6) ? 1 : 0,
    promiseLoss: losesPromises ? chance.between(0.2, 0.9) : 0,
    lateLeaving: losesPromises ? chance.between(0.2, 0.9) : 0,
  };
}
