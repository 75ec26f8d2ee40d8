// Distinguishes a hung process from a busy one. It counts checks, not time, so a suspended machine does not look like a
// hang.

import type { Activity } from '../workerd/process-table.ts';
import type { HeartbeatResult } from './heartbeat.ts';

export const CHECK_INTERVAL_MS = 1_000;
/** The limit for a process that is stopped or deadlocked. */
const INACTIVE_CHECKS_MAX = 20;
/** The same limit while the kernel gives the process connections that another could serve. */
const REPLACEABLE_CHECKS_MAX = 5;
/**
 * The limit for a process in an endless loop, or on a dead disk. Under any load the event loop turns far more often.
 */
const SILENT_CHECKS_MAX = 120;
/** A workerd that alone got SIGTERM closes its listeners, but the other processes keep it from exiting. */
const REFUSED_CHECKS_MAX = 3;

export class HangDetector {
  readonly #activity: () => Activity | null;
  #silent = 0;
  #inactive = 0;
  #replaceable = 0;
  #refused = 0;
  #cpuTime: string | undefined;

  constructor(activity: () => Activity | null) {
    this.#activity = activity;
  }

  /**
   * Returns why the process must be replaced, or null.
   *
   * @param hasResponsivePeer Another process on the same port has responded, so neither the machine nor the supervisor
   * is at fault.
   */
  check(heartbeat: HeartbeatResult, hasResponsivePeer = false): string | null {
    this.#refused = heartbeat === 'refused' ? this.#refused + 1 : 0;
    if (heartbeat === 'responded') {
      this.#silent = 0;
      this.#inactive = 0;
      this.#replaceable = 0;
      return null;
    }
    const activity = this.#activity();
    const hasUsedCpu = this.#silent > 0 && activity?.cpuTime !== this.#cpuTime;
    this.#cpuTime = activity?.cpuTime;
    this.#silent++;
    this.#inactive = activity === null || activity.isActive || hasUsedCpu ? 0 : this.#inactive + 1;
    this.#replaceable = hasResponsivePeer && this.#inactive > 0 ? this.#replaceable + 1 : 0;
    if (this.#refused >= REFUSED_CHECKS_MAX) return 'connection refused';
    if (this.#inactive >= INACTIVE_CHECKS_MAX || this.#replaceable >= REPLACEABLE_CHECKS_MAX)
      return `no response and no CPU use for ${this.#inactive} s`;
    return this.#silent >= SILENT_CHECKS_MAX ? `no response for ${this.#silent} s` : null;
  }
}
