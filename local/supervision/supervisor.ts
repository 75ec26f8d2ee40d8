// Supervises the workerd processes of a self-hosted server. It restarts those that crash or hang, all of them after the
// clock was set back, and the one with the Durable Objects to check a damaged database file. It drains them at
// shutdown.
import { setTimeout as pause } from 'node:timers/promises';
import { activityOf } from '../workerd/process-table.ts';
import type { RunningWorkerd } from '../workerd/run-workerd.ts';
import type { ServedEdge, ServedProcess } from '../workerd/serve-edge.ts';
import type { EventPoster } from './event-poster.ts';
import { handleDamagedFiles } from './file-keeper.ts';
import { CHECK_INTERVAL_MS, HangDetector } from './hang-detector.ts';
import { Heartbeat } from './heartbeat.ts';
import { keepRunning } from './keep-running.ts';

export interface SupervisorOptions {
  readonly edge: ServedEdge;
  readonly events: Pick<EventPoster, 'post'>;
  readonly notify: (line: string) => void;
}

interface Watched {
  readonly name: string;
  readonly servesClients: boolean;
  readonly workerd: RunningWorkerd;
  readonly heartbeat: Heartbeat;
  readonly detector: HangDetector;
}

export class Supervisor {
  readonly #options: SupervisorOptions;
  /** By process number. A process that is ended on purpose is removed first, so its exit is no crash. */
  readonly #watched = new Map<number, Watched>();
  readonly #clock = new ClockWatch(Date.now, () => performance.now());
  #isStopping = false;
  #isHandlingFiles = false;

  constructor(options: SupervisorOptions) {
    this.#options = options;
  }

  async start(): Promise<void> {
    setInterval(() => this.#check(), CHECK_INTERVAL_MS).unref();
    await Promise.all(this.#options.edge.processes.map((served, number) => this.#supervise(served, number)));
    this.#wakeObjects();
    void this.#handleDamagedFiles();
  }

  /**
   * Stops accepting, and resolves when all requests have finished. The process with the objects exits last, since
   * the others' connections to it count as requests.
   */
  async drain(): Promise<void> {
    this.#isStopping = true;
    const draining = [...this.#watched.values()].map(({ heartbeat, workerd }) => {
      heartbeat.announceDrain();
      return workerd.drain();
    });
    await Promise.all(draining);
  }

  kill(): Promise<void> {
    this.#isStopping = true;
    return this.#options.edge.workerd.kill9();
  }

  #supervise(served: ServedProcess, number: number): Promise<void> {
    const { events, notify } = this.#options;
    const name = `process-${number}`;
    const watch = (workerd: RunningWorkerd) => {
      const heartbeat = new Heartbeat(served.heartbeat);
      const detector = new HangDetector(() => activityOf(workerd.pid));
      this.#watched.set(number, {
        name,
        servesClients: workerd.ports.length > 0,
        workerd,
        heartbeat,
        detector,
      });
      return heartbeat.send();
    };
    void keepRunning({
      first: served.first,
      startAgain: async () => {
        const again = await served.startAgain();
        await watch(again);
        this.#wakeObjects();
        return again;
      },
      onExit: (reason) => {
        if (this.#watched.delete(number) && !this.#isStopping)
          events.post('process-crashed', name, { reason });
      },
      isOver: () => this.#isStopping,
      notify,
      now: Date.now,
      pause,
    });
    return watch(served.first);
  }

  #check(): void {
    if (this.#isStopping) return;
    const { edge, events, notify } = this.#options;
    void this.#handleDamagedFiles();
    const backMs = this.#clock.setBackMs();
    if (backMs > 0) {
      notify(
        `the clock was set back by ${Math.round(backMs / 1_000)} s: workerd must restart, or its clock would stand still`,
      );
      for (const { heartbeat } of this.#watched.values()) heartbeat.announceDrain();
      this.#watched.clear();
      void edge.workerd.stop();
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

  async #handleDamagedFiles(): Promise<void> {
    const { edge, events, notify } = this.#options;
    const objects = this.#watched.get(0);
    if (this.#isHandlingFiles || objects === undefined) return;
    this.#isHandlingFiles = true;
    await handleDamagedFiles(edge, events, notify, async () => {
      if (this.#isStopping || this.#watched.get(0) !== objects) return;
      this.#watched.delete(0);
      notify(`SQLite reports a damaged file: restarting ${objects.name} to check the files`);
      objects.heartbeat.announceDrain();
      await objects.workerd.stop();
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

/** A smaller step back passes before anybody notices. */
const SET_BACK_MS = 1_000;

/**
 * Notices that the clock was set back. workerd never shows an object an earlier time than it has seen, so time stands still
 * there until the clock catches up. Only a new workerd helps.
 */
export class ClockWatch {
  readonly #now: () => number;
  readonly #passed: () => number;
  #offsetMs: number;

  /** @param now the machine's clock @param passed ms since any instant, whatever that clock does */
  constructor(now: () => number, passed: () => number) {
    this.#now = now;
    this.#passed = passed;
    this.#offsetMs = now() - passed();
  }

  /** Returns by how many ms the clock was set back, or 0 until the steps back add up to `SET_BACK_MS`. */
  setBackMs(): number {
    const offsetMs = this.#now() - this.#passed();
    const backMs = this.#offsetMs - offsetMs;
    if (backMs > 0 && backMs < SET_BACK_MS) return 0;
    this.#offsetMs = offsetMs;
    return Math.max(0, backMs);
  }
}
