// Turns events into incidents, and queues alerts for each receiver (a configured webhook): one when an incident begins
// and one when it ends, however much it flaps in between. It schedules retries but sends nothing itself. The state is
// plain data, so that the Telemetry object can persist it.

import { formatOf } from '../alert-formats.ts';
import { isFuture } from '../clock-steps.ts';
import type { Config } from '../config/schema/schema.ts';
import {
  definitionOf,
  detailOf,
  isHostEventType,
  isProblemEvent,
  messageOf,
  resolvingTypesOf,
  type StoredEvent,
} from '../events/event.ts';
import { keyOf, type Receiver } from './receiver.ts';

export interface Alert {
  readonly id: string;
  readonly state: 'began' | 'ended';
  readonly severity: 'warning' | 'error';
  readonly type: string;
  readonly subject: string;
  /** Human-readable message. */
  readonly what: string;
  /** Epoch ms. */
  readonly since: number;
  readonly endedAt: number | null;
  /** How often the incident has been reported. */
  readonly times: number;
}

/** An alert that an edge delivered itself, because the Telemetry object could not. */
export interface Delivery {
  /** The receiver's `keyOf`. */
  readonly url: string;
  readonly id: string;
}

interface OpenIncident {
  readonly type: string;
  readonly subject: string;
  readonly what: string;
  readonly since: number;
  times: number;
  /** When it was last reported, if more than once. */
  lastAt?: number;
  /** When the incident is resolved unless it recurs. Null: it stays open until a recovery event arrives. */
  overAt: number | null;
  /** Receivers to which an edge has delivered its beginning. */
  deliveredTo?: readonly string[];
}

interface Queue {
  readonly alerts: Alert[];
  /** When delivery of the first alert first failed; `tries` counts its failures. */
  failedAt: number | null;
  tries: number;
  retryAt: number;
}

export interface AlertState {
  receivers: readonly Receiver[];
  /** The receivers must be reloaded from the configuration. */
  isOutdated: boolean;
  readonly open: OpenIncident[];
  /** Unsent alerts, keyed by `keyOf(receiver)`. */
  readonly queues: Record<string, Queue>;
  sent: number;
  /** Alerts that will never be delivered. Earlier releases did not store it. */
  dropped?: number;
}

export const newAlertState = (): AlertState => ({
  receivers: [],
  isOutdated: true,
  open: [],
  queues: {},
  sent: 0,
});

/** An incident that recurs within this time counts as the same incident. */
const QUIET_MS = 60_000;
const OPEN_MAX = 200;
/** The limit is for all receivers together, since the state is stored in one row. */
const QUEUED_MAX = 1_000;
/** Slack takes one message a second, Teams two. */
const CHAT_GAP_MS = 1_000;
const GIVE_UP_AFTER_MS = 3_600_000;
const RETRY_MS = [5_000, 15_000, 60_000, 120_000, 300_000, 600_000];

/**
 * An edge and the Telemetry object may both announce an event of the self-hosted supervisor process, so they derive the
 * same id for it. Null for other events.
 */
function sharedIdOf({ type, subject, since }: OpenIncident): string | null {
  return isHostEventType(type) ? `${type}:${subject}:${since}` : null;
}

/**
 * Shard events name their shards and replicas in several ways, so the subject is derived from their details, which are
 * uniform.
 */
function subjectOf(event: StoredEvent): string {
  const { type, subject, detail } = event;
  const { incident } = definitionOf(type);
  if (incident?.requests) return incident.subject ?? subject;
  if (!/^(member|majority|shard)-/.test(type) || !Object.hasOwn(detail, 'shard')) return subject;
  const { shard, member: replica } = detailOf(event);
  return type.startsWith('member-') ? `shard-${shard}/${replica}` : `shard-${shard}`;
}

/** An incident that another release opened may have a type that is unknown here, and must still be resolved. */
const severityOf = (type: string) => (definitionOf(type).severity === 'error' ? 'error' : 'warning');

function isWanted({ events, minSeverity }: Receiver, type: string): boolean {
  const isListed = events.length === 0 ? !definitionOf(type).isOptIn : events.includes(type);
  return isListed && (minSeverity !== 'error' || severityOf(type) === 'error');
}

/** Describes a failed delivery. */
export interface DeliveryFailure {
  /** The same request would fail again. */
  readonly isPermanent?: boolean;
  /** From the `Retry-After` header. */
  readonly retryAfterMs?: number | null;
}

export class AlertTracker {
  readonly state: AlertState;

  constructor(state: AlertState) {
    this.state = state;
  }

  /**
   * Opens, extends or starts to resolve an incident. Returns true if the state should be persisted. O(open incidents).
   */
  record(event: StoredEvent): boolean {
    const { state } = this;
    if (event.type === 'config-changed') {
      state.isOutdated = true;
      return true;
    }
    if (state.receivers.length === 0 && !state.isOutdated) return false;
    const { type } = event;
    const subject = subjectOf(event);
    const existing = state.open.find((one) => one.type === type && one.subject === subject);
    const ended = state.open.filter(
      (one) => one.subject === subject && resolvingTypesOf(one.type).includes(type),
    );
    // The time is not postponed by each event, or frequent backups would keep an alert open for ever.
    for (const one of ended) one.overAt ??= event.at + QUIET_MS;
    if (ended.length > 0) return true;
    const message = isProblemEvent(event.type) ? messageOf(event) : null;
    if (message === null) return false;
    const overAt = resolvingTypesOf(type).length > 0 ? null : event.at + QUIET_MS;
    if (existing) {
      existing.times++;
      existing.lastAt = Math.max(existing.lastAt ?? 0, event.at);
      // An incident that recurs every second need not be persisted every second.
      const isLater = overAt === null || existing.overAt === null || overAt - existing.overAt > QUIET_MS / 4;
      if (isLater) existing.overAt = overAt;
      return isLater;
    }
    if (state.open.length >= OPEN_MAX) {
      const missed = state.receivers.filter((receiver) => isWanted(receiver, type)).length;
      this.#drop(missed);
      return missed > 0;
    }
    const opened: OpenIncident = { type, subject, what: message, since: event.at, times: 1, overAt };
    state.open.push(opened);
    this.#notify(opened, null);
    return true;
  }

  /**
   * Brings forward the times that a clock that was ahead has left, which would hold up deliveries and the ends of
   * incidents. `since` stays, because it identifies an incident to receivers. Returns true if the state changed.
   */
  adjustToClock(nowMs: number): boolean {
    let hasChanged = false;
    const atMost = (atMs: number, limitMs: number): number => {
      if (!isFuture(atMs, limitMs)) return atMs;
      hasChanged = true;
      return limitMs;
    };
    for (const incident of this.state.open) {
      if (incident.overAt !== null) incident.overAt = atMost(incident.overAt, nowMs + QUIET_MS);
      if (incident.lastAt !== undefined) incident.lastAt = atMost(incident.lastAt, nowMs);
    }
    for (const queue of Object.values(this.state.queues)) {
      const mayWaitLong = queue.failedAt !== null && !isFuture(queue.failedAt, nowMs);
      queue.retryAt = atMost(queue.retryAt, nowMs + (mayWaitLong ? GIVE_UP_AFTER_MS : CHAT_GAP_MS));
      if (queue.failedAt !== null) queue.failedAt = atMost(queue.failedAt, nowMs);
    }
    return hasChanged;
  }

  /** Records that an edge has delivered an alert, so that it is not sent again. Returns true if the state changed. */
  markDelivered({ url, id }: Delivery): boolean {
    const incident = this.state.open.find((open) => sharedIdOf(open) === id);
    if (incident === undefined || incident.deliveredTo?.includes(url)) return false;
    incident.deliveredTo = [...(incident.deliveredTo ?? []), url];
    this.unqueue((alert, to) => alert.id === id && to === url);
    return true;
  }

  unqueue(isDropped: (alert: Alert, url: string) => boolean): void {
    for (const [url, queue] of Object.entries(this.state.queues)) {
      const alerts = queue.alerts.filter((alert) => !isDropped(alert, url));
      if (alerts.length === 0) delete this.state.queues[url];
      else this.state.queues[url] = { ...queue, alerts };
    }
  }

  /** The incidents that have been quiet for long enough to end. */
  quietIncidents(nowMs: number): OpenIncident[] {
    return this.state.open.filter(({ overAt }) => overAt !== null && overAt <= nowMs);
  }

  /** Resolves the quiet incidents, except those that are known to persist. */
  resolveQuiet(
    nowMs: number,
    persists: (problem: Pick<OpenIncident, 'type' | 'subject'>) => boolean = () => false,
  ): void {
    for (const incident of this.quietIncidents(nowMs)) {
      if (persists(incident)) {
        incident.overAt = nowMs + QUIET_MS;
        continue;
      }
      this.state.open.splice(this.state.open.indexOf(incident), 1);
      this.#notify(incident, Math.max((incident.overAt ?? nowMs) - QUIET_MS, incident.lastAt ?? 0));
    }
  }

  /** Applies the receivers of a newly read configuration. New receivers are notified of the open incidents. */
  setReceivers(receivers: readonly Receiver[]): void {
    const { state } = this;
    const added = receivers.filter(
      (receiver) => !state.receivers.some((one) => keyOf(one) === keyOf(receiver)),
    );
    state.receivers = receivers;
    state.isOutdated = false;
    for (const key of Object.keys(state.queues)) {
      if (!receivers.some((one) => keyOf(one) === key)) delete state.queues[key];
    }
    if (receivers.length === 0) state.open.length = 0;
    for (const incident of state.open) for (const receiver of added) this.#enqueue(receiver, incident, null);
  }

  /**
   * Ends the incidents of backends that were removed or are not checked any more: no event will report their recovery.
   */
  endRemoved(pools: Config['pools'], nowMs: number): void {
    for (const incident of this.state.open) {
      const isHealthCheckIncident =
        incident.type === 'backend-unhealthy' || incident.type === 'backend-down-from-some';
      if (!isHealthCheckIncident && incident.type !== 'circuit-opened') continue;
      const [name = '', backend] = incident.subject.split('/');
      const pool = Object.hasOwn(pools, name) ? pools[name] : undefined;
      const isMonitored =
        pool?.backends.some(({ id }) => id === backend) && (!isHealthCheckIncident || pool.health);
      if (!isMonitored) incident.overAt ??= nowMs + QUIET_MS;
    }
  }

  /** Returns the next alert of each receiver that is due for a delivery attempt. */
  due(nowMs: number): { readonly receiver: Receiver; readonly alert: Alert }[] {
    return this.state.receivers.flatMap((receiver) => {
      const queue = this.#queueOf(receiver);
      const [alert] = queue?.alerts ?? [];
      return alert && queue && queue.retryAt <= nowMs ? [{ receiver, alert }] : [];
    });
  }

  recordSent(receiver: Receiver, { id }: Alert, nowMs = 0): void {
    const queue = this.#queueOf(receiver);
    if (queue?.alerts[0]?.id !== id) return;
    queue.alerts.shift();
    const isChat = !['json', 'pagerduty'].includes(formatOf(receiver));
    Object.assign(queue, { failedAt: null, tries: 0, retryAt: isChat ? nowMs + CHAT_GAP_MS : 0 });
  }

  /**
   * Schedules a retry, or drops the alert after a permanent failure or an hour of failures. Callers report `first` and
   * `given-up`; `again` is a repeated failure or a request to slow down.
   */
  recordFailure(
    receiver: Receiver,
    alert: Alert,
    nowMs: number,
    { isPermanent = false, retryAfterMs = null }: DeliveryFailure = {},
  ): 'first' | 'again' | 'given-up' {
    const queue = this.#queueOf(receiver);
    if (queue === undefined) return 'again';
    queue.failedAt ??= nowMs;
    if (isPermanent || nowMs - queue.failedAt >= GIVE_UP_AFTER_MS) {
      this.recordSent(receiver, alert, nowMs);
      this.#drop(1);
      return 'given-up';
    }
    if (retryAfterMs !== null) {
      queue.retryAt = nowMs + Math.min(Math.max(retryAfterMs, CHAT_GAP_MS), GIVE_UP_AFTER_MS);
      return 'again';
    }
    queue.retryAt = nowMs + (RETRY_MS[queue.tries++] ?? RETRY_MS.at(-1) ?? 0);
    return queue.tries === 1 ? 'first' : 'again';
  }

  /**
   * When work is next due, in epoch ms; null if nothing is scheduled. Incidents that wait for a recovery event may
   * still be open.
   */
  wakeAt(nowMs: number): number | null {
    if (this.state.isOutdated) return nowMs;
    const times = this.state.open.flatMap(({ overAt }) => overAt ?? []);
    for (const { alerts, retryAt } of Object.values(this.state.queues))
      if (alerts.length > 0) times.push(retryAt);
    return times.length === 0 ? null : Math.min(...times);
  }

  #notify(incident: OpenIncident, endedAt: number | null): void {
    for (const receiver of this.state.receivers) this.#enqueue(receiver, incident, endedAt);
  }

  #enqueue(receiver: Receiver, incident: OpenIncident, endedAt: number | null): void {
    const { type, subject, what, since, times } = incident;
    if (endedAt === null && incident.deliveredTo?.includes(keyOf(receiver))) return;
    if (!isWanted(receiver, type)) return;
    const queue = this.#queueOf(receiver) ?? { alerts: [], failedAt: null, tries: 0, retryAt: 0 };
    this.state.queues[keyOf(receiver)] = queue;
    const state = endedAt === null ? 'began' : 'ended';
    const alert: Alert = {
      id: (endedAt === null ? sharedIdOf(incident) : null) ?? `${++this.state.sent}`,
      state,
      severity: severityOf(type),
      type,
      subject,
      what,
      since,
      endedAt,
      times,
    };
    // A newer alert replaces an unsent one about the same incident, except the first in the queue, which may be in
    // flight.
    const waiting = queue.alerts.findIndex((one, i) => i > 0 && one.type === type && one.subject === subject);
    if (waiting !== -1) queue.alerts.splice(waiting, 1);
    if (queue.alerts.length < QUEUED_MAX / this.state.receivers.length) queue.alerts.push(alert);
    else this.#drop(1);
  }

  #drop(count: number): void {
    this.state.dropped = (this.state.dropped ?? 0) + count;
  }

  #queueOf(receiver: Receiver): Queue | undefined {
    const key = keyOf(receiver);
    return Object.hasOwn(this.state.queues, key) ? this.state.queues[key] : undefined;
  }
}
