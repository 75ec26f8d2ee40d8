// Decides from missed heartbeats and CPU use whether a workerd process is hung or only busy, so that the supervisor can
// kill it. It counts checks, not time, so a suspended machine does not look like a hang.

import type { Activity } from '../workerd/process-table.ts';
import type { HeartbeatResult } from './heartbeat.ts';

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
  #silentChecks = 0;
  #inactiveChecks = 0;
  #replaceableChecks = 0;
  #refusedChecks = 0;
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
    this.#refusedChecks = heartbeat === 'refused' ? this.#refusedChecks + 1 : 0;
    if (heartbeat === 'responded') {
      this.#silentChecks = 0;
      this.#inactiveChecks = 0;
      this.#replaceableChecks = 0;
      return null;
    }
    const activity = this.#activity();
    const hasUsedCpu = this.#silentChecks > 0 && activity?.cpuTime !== this.#cpuTime;
    this.#cpuTime = activity?.cpuTime;
    this.#silentChecks++;
    this.#inactiveChecks =
      activity === null || activity.isActive || hasUsedCpu ? 0 : this.#inactiveChecks + 1;
    this.#replaceableChecks = hasResponsivePeer && this.#inactiveChecks > 0 ? this.#replaceableChecks + 1 : 0;
    if (this.#refusedChecks >= REFUSED_CHECKS_MAX) return 'connection refused';
    if (this.#inactiveChecks >= INACTIVE_CHECKS_MAX || this.#replaceableChecks >= REPLACEABLE_CHECKS_MAX)
      return `no response and no CPU use for ${this.#inactiveChecks} s`;
    return this.#silentChecks >= SILENT_CHECKS_MAX ? `no response for ${this.#silentChecks} s` : null;
  }
}
