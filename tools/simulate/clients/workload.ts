// The clients of one run, each at one of the edges. The profile decides what they do; this file decides how often and
// when.
import { DEFAULT_LIMITS, type ReplicaLimits } from '../../../core/replication/state/limits.ts';
import type { World } from '../engine/world.ts';
import { ConfiguredBound } from './configured-bound.ts';
import { Coordinator } from './coordinator.ts';
import { Edge } from './edge.ts';
import { History } from './history.ts';
import { Session } from './session.ts';

/** Probability of a lull after an operation. */
const LULL = 0.01;
/** Probability of a quiet phase after an operation. */
const QUIET = 0.012;
/** The share of a quiet phase's operations that are like any other. */
const QUIET_ACTIVE_SHARE = 0.04;

/** The share of a browsed run's operations that are like any other. */
const BROWSED_ACTIVE_SHARE = 0.15;

/**
 * Performs one operation and calls `done` once. Work that continues in the background is counted through
 * `inBackground`.
 */
export type Operate = (session: Session, workload: Workload, done: () => void) => void;

export class Workload {
  readonly world: World;
  readonly coordinator: Coordinator;
  /** Equal in all groups. */
  readonly limits: ReplicaLimits;
  readonly history: History;
  readonly edges: readonly Edge[];
  readonly sessions: readonly Session[];
  /** Clients, and work beside them, that have not finished. */
  running = 0;
  readonly bound: ConfiguredBound;
  /** Operations started. */
  operations = 0;
  /** Clients mostly read, throughout the run, and seldom fetch what is missing. So no fill hides a missed purge. */
  readonly isBrowsed: boolean;
  /** URLs that have just moved to another group. */
  readonly justMoved: string[] = [];
  private readonly operate: Operate;
  /** All clients pause until then, now and then long enough for a group to quiesce. */
  private lullUntil = 0;
  /** Until then clients mostly read, with long pauses, so copies outlive their own bounds. */
  private quietUntil = 0;

  constructor(
    world: World,
    options: { edges: number; clients: number; operate: Operate; isBrowsed?: boolean; isMoving?: boolean },
  ) {
    this.isBrowsed = options.isBrowsed ?? false;
    this.world = world;
    this.operate = options.operate;
    this.limits = { ...DEFAULT_LIMITS, ...world.cluster(0).limits };
    const { chance, scheduler } = world;
    this.bound = new ConfiguredBound(chance, scheduler, this.limits.boundMs, options.edges);
    this.history = new History(scheduler);
    this.coordinator = new Coordinator(world, options.edges);
    // Edges may share a data center, and may remember so few changes that they forget some within a run.
    const cache = {
      shared: chance.hits(options.isMoving ? 0.8 : 0.4) ? new Map() : undefined,
      marksMax: chance.hits(0.3) ? 2 : undefined,
    };
    this.edges = Array.from({ length: options.edges }, (_, id) => new Edge(id, world, this.bound, cache));
    this.sessions = Array.from({ length: options.clients }, (_, id) => {
      const edge = this.edges[id % options.edges] as Edge;
      return new Session(id, edge, this.coordinator, this.history);
    });
  }

  /** Starts all clients. They share the operations, and pause for up to `thinkMs`. */
  start(operations: number, thinkMs: number): void {
    this.bound.start();
    const share = Math.floor(operations / this.sessions.length);
    const rest = operations - share * this.sessions.length;
    for (const session of this.sessions) {
      this.running += 1;
      this.work(session, session.id < rest ? share + 1 : share, thinkMs);
    }
  }

  private work(session: Session, left: number, thinkMs: number): void {
    if (left === 0) {
      this.running -= 1;
      return;
    }
    this.operations += 1;
    this.operate(session, this, () => {
      const { chance, scheduler } = this.world;
      if (chance.hits(this.isBrowsed ? LULL / 5 : LULL))
        this.lullUntil = scheduler.now + chance.between(1_000, 8_000);
      if (!this.isBrowsed && chance.hits(QUIET))
        this.quietUntil = scheduler.now + chance.between(3_000, 15_000);
      const isQuiet = scheduler.now < this.quietUntil;
      const leisureMs = isQuiet ? chance.between(20, 800) : chance.next() * (this.isBrowsed ? 300 : thinkMs);
      const isExtra = isQuiet || (this.isBrowsed && chance.hits(0.7));
      const pauseMs = Math.max(0, this.lullUntil - scheduler.now) + leisureMs;
      // Extra operations do not count toward the client's share.
      this.later(pauseMs, () => this.work(session, isExtra ? left : left - 1, thinkMs));
    });
  }

  /** Whether the next operation should change nothing. */
  isReadOnly(): boolean {
    if (this.isBrowsed) return !this.world.chance.hits(BROWSED_ACTIVE_SHARE);
    return this.world.scheduler.now < this.quietUntil && !this.world.chance.hits(QUIET_ACTIVE_SHARE);
  }

  /** Work that no client waits for. The run ends only after it. */
  inBackground(delayMs: number, work: (done: () => void) => void): void {
    this.running += 1;
    this.later(delayMs, () =>
      work(() => {
        this.running -= 1;
      }),
    );
  }

  later(delayMs: number, run: () => void): void {
    this.world.scheduler.after(delayMs, run);
  }
}
