// Runs asynchronous code on simulated time. Each event belongs to one actor, and all promises that it resolves go on
// before the next event. So timers, the clock and calls know whose they are, and an actor that has ended does nothing more.
import type { Chance } from '../../engine/chance.ts';
import { START_AT } from '../../engine/instance.ts';
import type { Scheduled, Scheduler } from '../../engine/scheduler.ts';
import type { Trace } from '../../engine/trace.ts';
import type { Host } from '../host.ts';

/** One instance of an isolate or an object, or a client. */
export class Actor {
  readonly name: string;
  /** Its node id in the groups' networks. */
  readonly nodeId: number;
  /** For each call that it has not replied to yet, a function that fails the call. */
  readonly open = new Set<() => void>();
  isGone = false;
  clock: (now: number) => number = Math.floor;
  /** The output gate. */
  behindGate: (leave: () => void) => void = (leave) => leave();
  /** Injects a fault into this actor; null if none applies. */
  strike: (() => void) | null = null;

  constructor(name: string, nodeId: number) {
    this.name = name;
    this.nodeId = nodeId;
  }

  end(): void {
    this.isGone = true;
    for (const fail of [...this.open]) fail();
    this.open.clear();
  }
}

const EVENTS_MAX = 1_000_000;
/** Errors of the language, which no fault explains. */
const BUG = /\b(TypeError|ReferenceError|RangeError)\b|is not a function|Cannot read properties/;

export class Platform {
  readonly scheduler: Scheduler;
  readonly chance: Chance;
  readonly host: Host;
  readonly trace: Trace;
  /** What happened how often, for the coverage. */
  readonly met: Record<string, number> = {};
  /** Clients and the operator. */
  readonly outside = new Actor('outside', 0);
  current = this.outside;
  #hasEntered = false;
  #failure: { readonly error: unknown } | null = null;

  constructor(scheduler: Scheduler, chance: Chance, host: Host, trace: Trace) {
    this.scheduler = scheduler;
    this.chance = chance;
    this.host = host;
    this.trace = trace;
  }

  /** True time since the start. */
  get now(): number {
    return this.scheduler.now - START_AT;
  }

  count(what: string): void {
    this.met[what] = (this.met[what] ?? 0) + 1;
  }

  print(text: () => string): void {
    this.trace.print?.(`${this.now.toFixed(1).padStart(10)}  ${text()}`);
  }

  /** Attributes the rest of this event to the actor. */
  enter(actor: Actor): void {
    this.current = actor;
    this.#hasEntered = true;
  }

  after(actor: Actor, ms: number, run: () => void): Scheduled {
    return this.scheduler.after(ms, () => {
      if (actor.isGone) return;
      this.enter(actor);
      run();
    });
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.after(this.current, ms, resolve));
  }

  /** Ends the run. For errors that the product would catch. */
  fail(error: unknown): void {
    this.#failure ??= { error };
  }

  failIfBug(error: unknown): void {
    if (BUG.test(String(error))) this.fail(error);
  }

  /** Runs `main` outside, and events until it has ended. */
  async run(main: () => Promise<void>): Promise<void> {
    let isOver = false;
    this.after(this.outside, 0, () =>
      main().then(
        () => {
          isOver = true;
        },
        (error) => this.fail(error),
      ),
    );
    await new Promise<void>((resolve) => {
      const runEvents = (): void => {
        this.#hasEntered = false;
        try {
          const isIdle = this.scheduler.run(() => this.#hasEntered || isOver || this.#failure !== null);
          if (isIdle) this.fail(new Error('Nothing happens any more, but the run has not ended'));
          if (this.scheduler.events > EVENTS_MAX)
            this.fail(new Error(`Still busy after ${EVENTS_MAX} events`));
        } catch (error) {
          this.fail(error);
        }
        const hasEnded = isOver || this.#failure !== null;
        this.host.whenSettled(hasEnded ? resolve : runEvents);
      };
      runEvents();
    });
    if (this.#failure !== null) throw this.#failure.error;
  }
}
