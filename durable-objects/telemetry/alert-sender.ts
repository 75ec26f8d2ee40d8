// Turns events into alerts and posts them to the configured webhooks (receivers), with retries. It runs in the
// Telemetry object, which stores all events, so that each alert is sent once for all edges. It wakes by an alarm only
// while something is open, and a deployment without receivers costs nothing.

import {
  type Alert,
  type AlertState,
  AlertTracker,
  type Delivery,
  newAlertState,
} from '../../core/alerts/alert-tracker.ts';
import { type Receiver, receiversOf } from '../../core/alerts/receiver.ts';
import { isStillDown } from '../../core/alerts/still-down.ts';
import { testAlerts } from '../../core/alerts/test-alerts.ts';
import type { TestedReceiver } from '../../core/api/alerts.ts';
import { isFuture } from '../../core/clock-steps.ts';
import type { EventRecord, NewEvent, StoredEvent } from '../../core/events/event.ts';
import { isAlarmLost } from '../../core/lost-alarm.ts';
import { isDown, type PassiveHealth } from '../../core/metrics/passive-health.ts';
import { labelOf } from '../../core/secret-reference.ts';
import type { SnapshotReply } from '../interfaces/directory.ts';
import { postAlert } from './post-alert.ts';

export interface AlertSenderParts {
  readonly storage: DurableObjectStorage;
  /** Fetches the current configuration from the Directory. */
  readonly snapshot: () => Promise<SnapshotReply>;
  /** The Worker's bindings. Without this secret nothing is signed. */
  readonly env: { readonly ROUNDEL_ALERT_SECRET?: string };
  readonly record: (event: NewEvent) => void;
  /** By "POOL/BACKEND". */
  readonly passiveHealth: (nowMs: number) => readonly (readonly [string, PassiveHealth])[];
}

/** Alerts wait this long, so that related events are sent together. */
const BATCH_DELAY_MS = 1_000;
/** The delay before the configuration is read again after a failure. */
const CONFIG_RETRY_MS = 10_000;

/** Some services have the credential in the host name, so nothing of a secret URL is shown. */
const hostOf = ({ url }: Receiver): string => (typeof url === 'string' ? new URL(url).host : labelOf(url));

export class AlertSender {
  readonly #parts: AlertSenderParts;
  readonly #tracker: AlertTracker;
  #wakesAt: number | null = null;

  constructor(parts: AlertSenderParts) {
    this.#parts = parts;
    const { sql } = parts.storage;
    sql.exec(
      'CREATE TABLE IF NOT EXISTS alerts (only_row INTEGER PRIMARY KEY CHECK (only_row = 1), state TEXT NOT NULL)',
    );
    const [row] = sql.exec<{ state: string }>('SELECT state FROM alerts').toArray();
    this.#tracker = new AlertTracker(row ? (JSON.parse(row.state) as AlertState) : newAlertState());
  }

  get dropped(): number {
    return this.#tracker.state.dropped ?? 0;
  }

  /** Brings forward what a clock that was ahead has scheduled, and replaces a lost alarm. Writes nothing otherwise. */
  async adjustToClock(nowMs: number): Promise<void> {
    if (!this.#tracker.adjustToClock(nowMs)) {
      const wakeAt = this.#tracker.wakeAt(nowMs);
      if (wakeAt === null) return;
      const alarmAt = await this.#parts.storage.getAlarm();
      const latestAt = Math.max(wakeAt, nowMs + CONFIG_RETRY_MS);
      if (alarmAt === null || !(isFuture(alarmAt, latestAt) || isAlarmLost(alarmAt, nowMs))) return;
    }
    this.#saveAndSchedule(nowMs + BATCH_DELAY_MS);
  }

  enqueue(events: readonly EventRecord[], nowMs: number, delivered: readonly Delivery[] = []): void {
    let hasChanged = false;
    for (const event of events)
      if (this.#tracker.record({ ...event, id: 0 } as StoredEvent)) hasChanged = true;
    for (const delivery of delivered) if (this.#tracker.markDelivered(delivery)) hasChanged = true;
    if (this.#tracker.adjustToClock(nowMs)) hasChanged = true;
    if (hasChanged) this.#saveAndSchedule(nowMs + BATCH_DELAY_MS);
  }

  /** Called by the alarm. Never rejects: the runtime gives up on alarms that do. */
  async run(): Promise<void> {
    this.#wakesAt = null;
    const tracker = this.#tracker;
    if (tracker.state.isOutdated) {
      try {
        const { receivers, config } = await this.#fetchReceivers();
        tracker.setReceivers(receivers);
        tracker.endRemoved(config.pools, Date.now());
      } catch (error) {
        console.warn(`Cannot read the alert webhooks: ${String(error)}`);
        this.#saveAndSchedule(Date.now() + CONFIG_RETRY_MS);
        return;
      }
    }
    await this.#resolveIncidents(Date.now());
    for (let due = tracker.due(Date.now()); due.length > 0; due = tracker.due(Date.now())) {
      await Promise.all(due.map(({ receiver, alert }) => this.#send(receiver, alert)));
    }
    this.#saveAndSchedule(Date.now());
  }

  /** Bypasses the receivers' filters and queues, and is not retried. `only`: an index in `alerts`. */
  async test(only: number | null): Promise<TestedReceiver[]> {
    const { receivers } = await this.#fetchReceivers();
    const chosen = [...receivers.entries()].filter(([index]) => only === null || index === only);
    return Promise.all(
      chosen.map(async ([index, receiver]) => {
        const nowMs = Date.now();
        let posted = await postAlert(receiver, testAlerts(receiver, nowMs)[0], this.#parts.env);
        const { format } = posted;
        const [, resolution] = testAlerts({ ...receiver, format }, nowMs);
        if (posted.isDelivered && resolution) posted = await postAlert(receiver, resolution, this.#parts.env);
        const { isDelivered, status, response } = posted;
        return { receiver: index, host: hostOf(receiver), format, isDelivered, status, response };
      }),
    );
  }

  /** Reads the configuration only if an alert may end while a backend is down. Never rejects. */
  async #resolveIncidents(nowMs: number): Promise<void> {
    if (this.#tracker.quietIncidents(nowMs).length === 0) return;
    try {
      const failing = this.#parts.passiveHealth(nowMs);
      const down = new Set(failing.filter(([, record]) => isDown(record)).map(([name]) => name));
      const config = down.size === 0 ? null : (await this.#fetchReceivers()).config;
      this.#tracker.resolveQuiet(nowMs, (problem) => config !== null && isStillDown(problem, config, down));
    } catch (error) {
      console.warn(`Cannot check whether backends are still down: ${String(error)}`);
      this.#tracker.resolveQuiet(nowMs);
    }
  }

  async #fetchReceivers() {
    const { config, deployment } = await this.#parts.snapshot();
    if (config === null) throw new Error('the Directory sent no configuration');
    return { receivers: receiversOf({ config, deployment }), config };
  }

  async #send(receiver: Receiver, alert: Alert): Promise<void> {
    const posted = await postAlert(receiver, alert, this.#parts.env);
    const at = Date.now();
    if (posted.isDelivered) {
      this.#tracker.recordSent({ ...receiver, format: posted.format }, alert, at);
      return;
    }
    const outcome = this.#tracker.recordFailure(receiver, alert, at, posted);
    if (outcome === 'again') return;
    // The read token sees events. The rest of the URL is often a secret, and the response body may quote it.
    const reason = posted.status === null ? posted.response : `status ${posted.status}`;
    this.#parts.record({
      at,
      type: 'alert-failed',
      subject: hostOf(receiver),
      detail: { reason, isGivenUp: outcome === 'given-up' },
    });
  }

  /** Stores the state, and sets the alarm if anything is pending, no earlier than `notBefore`. */
  #saveAndSchedule(notBefore: number): void {
    const { storage } = this.#parts;
    storage.sql.exec(
      'INSERT OR REPLACE INTO alerts (only_row, state) VALUES (1, ?)',
      JSON.stringify(this.#tracker.state),
    );
    const wakeAt = this.#tracker.wakeAt(notBefore);
    if (wakeAt === null) return;
    const at = Math.max(wakeAt, notBefore);
    if (this.#wakesAt !== null && this.#wakesAt <= at && !isAlarmLost(this.#wakesAt, Date.now())) return;
    this.#wakesAt = at;
    void storage.setAlarm(at);
  }
}
