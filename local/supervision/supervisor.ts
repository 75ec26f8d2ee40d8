// Supervises the workerd processes of a self-hosted server. It restarts those that crash or hang, all of them after the
// clock was set back, and the one with the Durable Objects to check a damaged database file. It drains them at
// shutdown, before a restart for the clock, and when a successor takes over. While all are full, it refuses connections.
import { setTimeout as sleep } from 'node:timers/promises';
import { HEARTBEAT_INTERVAL_MS } from '../../core/support/overload/process-lag.ts';
import { formatDuration } from '../../core/support/text/sentences.ts';
import { within } from '../../runtime/waiting.ts';
import { activityOf } from '../workerd/process-table.ts';
import type { RunningWorkerd } from '../workerd/run-workerd.ts';
import type { ListeningProcess, ServedEdge, ServedProcess } from '../workerd/serve-edge.ts';
import { Admission } from './admission/admission.ts';
import { ClockWatch } from './clock-watch.ts';
import type { EventPoster } from './event-poster.ts';
import { handleDamagedFiles } from './file-keeper.ts';
import { HangDetector } from './hang-detector.ts';
import { Heartbeat } from './heartbeat.ts';
import { keepRunning } from './keep-running.ts';
import type { Lifecycle } from './lifecycle.ts';
import { OverloadDetector } from './overload-detector.ts';

export interface SupervisorOptions {
  readonly edge: ServedEdge;
  readonly lifecycle: Lifecycle;
  readonly events: Pick<EventPoster, 'post'>;
  readonly notify: (line: string) => void;
  /** How long requests in flight may delay a restart. */
  readonly drainSeconds: number;
  /** The first process is a member of a cluster. */
  readonly isInCluster?: boolean;
  /** The system can divert connections from a full process. */
  readonly hasAdmission?: boolean;
  /** Waits before a restart. Default: a timer. */
  readonly pause?: (ms: number) => Promise<void>;
}

interface Watched {
  readonly name: string;
  readonly servesClients: boolean;
  readonly workerd: RunningWorkerd;
  readonly heartbeat: Heartbeat;
  readonly detector: HangDetector;
  readonly overload: OverloadDetector;
  /** The supervisor's count when the process was started. */
  readonly clockSteps: number;
}

type Draining = Pick<Watched, 'workerd' | 'heartbeat'>;

/** For a process that has only Redis clients to finish its commands, and for any to write its logs. */
const BRIEF_MS = 1_000;
const SIGNAL_TIMEOUT_MS = 10_000;
const CLIENTS_POLL_MS = 10;
/** A member usually exits for want of the bucket, and must join soon after that is back. */
const REJOIN_PAUSE_MAX_MS = 4_000;

export class Supervisor {
  readonly #options: SupervisorOptions;
  /** By process number. A process that is ended on purpose is removed first, so its exit is no crash. */
  readonly #watched = new Map<number, Watched>();
  readonly #clock = new ClockWatch(Date.now, () => performance.now());
  /** How often the clock was set back too far, and by how much the last time. */
  #clockSteps = 0;
  #backMs = 0;
  /** Resolves when the processes that are drained for the clock have exited. */
  #drainedForClock: Promise<unknown> = Promise.resolve();
  /** Whether the first process has only the objects. */
  readonly #hasObjectsProcess: boolean;
  /** Those that are not restarted: stand-ins, and a first process that is being released. */
  readonly #leaving = new Set<Draining>();
  /** The number of the process that serves the clients of the first in a handover. */
  #standIn: number | null = null;
  /** Called after each attempt to start the first process again. */
  #onFirstStarted = () => {};
  #isHandlingFiles = false;
  readonly #admission: Admission | null;

  constructor(options: SupervisorOptions) {
    this.#options = options;
    // In a cluster, other servers may have room. A single server's proxy would only stop sending to it.
    const isReady = () => !options.isInCluster && options.lifecycle.state !== 'stopping';
    const ping = ({ heartbeat }: ListeningProcess) => new Heartbeat(heartbeat).ping();
    this.#admission = options.hasAdmission ? new Admission({ ...options, isReady, ping }) : null;
    this.#hasObjectsProcess = options.edge.processes[0]?.first.ports.length === 0;
  }

  async start(): Promise<void> {
    setInterval(() => this.#check(), HEARTBEAT_INTERVAL_MS).unref();
    void this.#admission?.run();
    await Promise.all(this.#options.edge.processes.map((served, number) => this.#supervise(served, number)));
    this.#wakeObjects();
    void this.#handleDamagedFiles();
  }

  /**
   * Stops accepting, and resolves when all requests have finished. The process with the objects exits last, since
   * the others' connections to it count as requests. A member of a cluster would not wait for them, so it is left to `handOver`.
   */
  async drain(): Promise<void> {
    this.#admission?.stop();
    const member = this.#options.isInCluster ? this.#watched.get(0) : undefined;
    const draining = [...this.#watched.values(), ...this.#leaving].filter((one) => one !== member);
    await Promise.all([...draining.map((one) => end(one, 'drain')), this.#drainedForClock]);
  }

  /** Ends the requests that a drain has left, and gives the objects to the other servers of the cluster. */
  async handOver(): Promise<void> {
    await Promise.all(
      [...this.#watched].map(([n, one]) => (n === 0 ? end(one, 'drain') : one.workerd.kill9())),
    );
  }

  kill(): Promise<void> {
    return this.#options.edge.workerd.kill9();
  }

  /** Ends the process with the objects, for a successor. Clients are served meanwhile. `resume` or `retire` must follow. */
  async release(): Promise<void> {
    const { edge, lifecycle, drainSeconds } = this.#options;
    const first = this.#watched.get(0);
    if (first === undefined || this.#watched.size < edge.processes.length)
      throw new Error('a workerd process has crashed, and is not running again yet');
    if (lifecycle.dispatch('successor-prepared') !== 'release')
      throw new Error(`the server is ${lifecycle.state}`);
    // A stand-in's connection keeps the first from exiting, so elsewhere nothing would show that its clients are gone.
    if (first.servesClients && process.platform === 'linux') {
      const standIn = await edge.startStandIn();
      const heartbeat = new Heartbeat(standIn.heartbeat);
      await heartbeat.send();
      this.#leaving.add({ workerd: standIn.first, heartbeat });
      this.#standIn = standIn.number;
    }
    const callers = [...this.#watched.values(), ...this.#leaving].filter((one) => one !== first);
    await within(Promise.all(callers.map(({ heartbeat }) => heartbeat.announceHandover())), BRIEF_MS);
    await edge.handover.keepFirstSockets();
    this.#watched.delete(0);
    this.#leaving.add(first);
    await leave(first);
    const exited = first.workerd.exited.then(() => true);
    const limitAt = performance.now() + (first.servesClients ? drainSeconds * 1_000 : BRIEF_MS);
    while (first.workerd.hasClients() && performance.now() < limitAt) {
      if (await within(exited, CLIENTS_POLL_MS)) break;
    }
    await first.workerd.kill9();
    this.#leaving.delete(first);
  }

  /** Takes the objects back after a failed handover. Resolves when they run, or have failed to start once. */
  async resume(): Promise<void> {
    const { edge, lifecycle } = this.#options;
    if (lifecycle.dispatch('successor-failed') !== 'resume') return;
    if (!this.#watched.has(0)) {
      await new Promise<void>((resolve) => {
        this.#onFirstStarted = resolve;
      });
    }
    if (this.#standIn !== null) edge.handover.detachSockets(this.#standIn);
    this.#standIn = null;
    for (const standIn of this.#leaving) {
      void leave(standIn);
      void standIn.workerd.exited.then(() => this.#leaving.delete(standIn));
    }
  }

  /** Leaves new connections to the successor. Resolves when the processes know it. */
  async retire(): Promise<void> {
    if (this.#options.lifecycle.dispatch('successor-ready') !== 'retire') return;
    this.#admission?.stop();
    this.#options.edge.handover.detachSockets();
    await Promise.all([...this.#watched.values(), ...this.#leaving].map(leave));
  }

  #supervise(served: ServedProcess, number: number): Promise<void> {
    const { lifecycle, events, notify, pause = sleep } = this.#options;
    const name = `process-${number}`;
    const watch = (workerd: RunningWorkerd, clockSteps: number) => {
      const heartbeat = new Heartbeat(served.heartbeat);
      const detector = new HangDetector(() => activityOf(workerd.pid));
      this.#watched.set(number, {
        name,
        servesClients: workerd.ports.length > 0,
        workerd,
        heartbeat,
        detector,
        overload: new OverloadDetector(() => activityOf(workerd.pid)?.isActive ?? true),
        clockSteps,
      });
      return heartbeat.send();
    };
    void keepRunning({
      first: served.first,
      startAgain: async () => {
        const clockSteps = this.#clockSteps;
        try {
          const again = await served.startAgain();
          await watch(again, clockSteps);
          this.#wakeObjects();
          return again;
        } finally {
          if (number === 0) this.#onFirstStarted();
        }
      },
      wasHandedOver: async () =>
        lifecycle.dispatch('workerd-exited') === 'defer' &&
        (await lifecycle.dispatchWhenDue('workerd-exited')) === 'respawn',
      onExit: (reason) => {
        if (this.#watched.delete(number) && !lifecycle.isOver)
          events.post('process-crashed', name, { reason });
      },
      isOver: () => lifecycle.dispatch('workerd-exited') !== 'respawn',
      notify,
      now: () => performance.now(),
      pauseMaxMs: this.#options.isInCluster ? REJOIN_PAUSE_MAX_MS : undefined,
      pause: async (ms) => {
        await pause(ms);
        // A new process would connect to objects that are draining, and keep them from ending.
        if (!this.#hasObjectsProcess) await this.#drainedForClock;
      },
    });
    return watch(served.first, this.#clockSteps);
  }

  #check(): void {
    const { lifecycle, events, notify } = this.#options;
    if (lifecycle.dispatch('check-due') !== 'check') return;
    void this.#handleDamagedFiles();
    this.#checkClock();
    for (const { name, heartbeat, overload } of this.#watched.values()) {
      const lagMs = Math.round(heartbeat.latencyMs);
      if (overload.check(lagMs)) events.post('process-overloaded', name, { lagMs });
    }
    const checks = [...this.#watched].map(([number, watched]) => ({
      ...watched,
      number,
      result: watched.heartbeat.beat(),
    }));
    const isServed = checks.some(({ servesClients, result }) => servesClients && result === 'responded');
    for (const { number, name, workerd, servesClients, detector, result } of checks) {
      const reason = detector.check(result, servesClients && isServed);
      if (reason === null) continue;
      this.#watched.delete(number);
      notify(`killing ${name} (PID ${workerd.pid}): ${reason}`);
      events.post('process-hung', name, { reason });
      void workerd.kill9();
    }
  }

  #checkClock(): void {
    const backMs = this.#clock.setBackMs();
    if (backMs > 0) {
      this.#clockSteps++;
      this.#backMs = Math.round(backMs);
    }
    // A process that was starting during the step is found by a later check.
    const running = [...this.#watched.values()];
    if (running.every(({ clockSteps }) => clockSteps === this.#clockSteps)) return;
    this.#watched.clear();
    this.#drainedForClock = Promise.all([this.#drainedForClock, this.#drainForClock(running, this.#backMs)]);
  }

  async #drainForClock(running: readonly Watched[], backMs: number): Promise<void> {
    const { events, notify, drainSeconds } = this.#options;
    notify(
      `the clock was set back by ${formatDuration(backMs)}: workerd must restart, or its clock would stand still; ` +
        `requests in flight have up to ${drainSeconds} s`,
    );
    const limit = setTimeout(() => {
      notify(`the drain timeout of ${drainSeconds} s has expired: closing the remaining connections`);
      for (const { workerd } of running) void workerd.kill9();
    }, drainSeconds * 1_000);
    // Requests in flight need objects whose timers run. A process with only the objects is therefore replaced at once,
    // while the others repeat their calls.
    await Promise.all(running.map((watched) => end(watched, watched.servesClients ? 'drain' : 'stop')));
    clearTimeout(limit);
    // Only now: the status distrusts the events that were stored before this one and are dated after it.
    events.post('clock-set-back', 'clock', { backMs });
  }

  async #handleDamagedFiles(): Promise<void> {
    const { edge, lifecycle, events, notify } = this.#options;
    const objects = this.#watched.get(0);
    if (this.#isHandlingFiles || objects === undefined) return;
    this.#isHandlingFiles = true;
    await handleDamagedFiles(edge, events, notify, async () => {
      if (lifecycle.isOver || this.#watched.get(0) !== objects) return;
      this.#watched.delete(0);
      notify(`SQLite reports a damaged file: restarting ${objects.name} to check the files`);
      await end(objects, 'stop');
    });
    this.#isHandlingFiles = false;
  }

  /**
   * The monitors' alarms may lie far ahead if the clock was set back. Calling through every process also reconnects
   * each to the objects, which it could not do during a drain.
   */
  #wakeObjects(): void {
    const { control, processes } = this.#options.edge;
    for (const { ownSocket } of processes) {
      control('/v1/health', ownSocket === null ? {} : { socketPath: ownSocket }).catch(() => {});
    }
  }
}

/** Drains a process whose sockets others serve. Clients are told to reconnect only when that cannot lead back to it. */
async function leave({ heartbeat, workerd }: Draining): Promise<void> {
  await within(heartbeat.holdResponses(), SIGNAL_TIMEOUT_MS);
  void workerd.drain();
  await within(workerd.stoppedAccepting(), SIGNAL_TIMEOUT_MS);
  await within(heartbeat.announceDrain(), BRIEF_MS);
}

function end({ heartbeat, workerd }: Draining, how: 'drain' | 'stop'): Promise<void> {
  void heartbeat.announceDrain();
  return workerd[how]();
}
