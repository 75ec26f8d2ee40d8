// Which troubles are told to whom, and when: each once when it begins and once when it is over, whatever happens in between. All
// of its state is plain data, which outlasts the object that keeps it.
import type { ConfigDocument } from '../config/schema/schema.ts';
import {
  definitionOf,
  detailOf,
  endersOf,
  isHostEventType,
  isTrouble,
  messageOf,
  type StoredEvent,
} from '../events/event.ts';

/** As the configuration has them. */
export interface Receiver {
  readonly url: string;
  /** Types of events; none: whatever somebody has to act on. */
  readonly events: readonly string[];
  readonly minSeverity: 'warning' | 'error';
  readonly headers: Readonly<Record<string, string>>;
}

/** Of a configuration as it was written, without its defaults. */
export const receiversOf = ({ alerts = [] }: ConfigDocument): Receiver[] =>
  alerts.map(({ url, events = [], minSeverity = 'warning', headers = {} }) => ({
    url,
    events,
    minSeverity,
    headers,
  }));

export interface Alert {
  readonly id: string;
  readonly state: 'began' | 'ended';
  readonly severity: 'warning' | 'error';
  readonly type: string;
  readonly subject: string;
  /** In words. */
  readonly what: string;
  /** Epoch ms. */
  readonly since: number;
  readonly endedAt: number | null;
  /** How often it was told of meanwhile. */
  readonly times: number;
}

/** An alert that an edge has delivered in place of Telemetry. */
export interface Delivery {
  readonly url: string;
  readonly id: string;
}

interface Open {
  readonly type: string;
  readonly subject: string;
  readonly what: string;
  readonly since: number;
  times: number;
  /** Over at that time, unless it goes on; null: until an event says so. */
  overAt: number | null;
  /** URLs to which an edge has delivered its beginning. */
  deliveredTo?: readonly string[];
}

interface Queue {
  readonly alerts: Alert[];
  /** Of the first one: when it failed first, and how often. */
  failedAt: number | null;
  tries: number;
  retryAt: number;
}

export interface AlertState {
  receivers: readonly Receiver[];
  /** The configuration has to be asked who they are. */
  isOutdated: boolean;
  readonly open: Open[];
  /** By URL. */
  readonly queues: Record<string, Queue>;
  sent: number;
}

export const newAlertState = (): AlertState => ({
  receivers: [],
  isOutdated: true,
  open: [],
  queues: {},
  sent: 0,
});

/** A trouble that comes back sooner was never over. */
const QUIET_MS = 60_000;
const OPEN_MAX = 200;
const QUEUED_MAX = 100;
const GIVE_UP_AFTER_MS = 3_600_000;
const RETRY_MS = [5_000, 15_000, 60_000, 120_000, 300_000, 600_000];

/** An edge and Telemetry may both announce a supervisor's event, so they derive the same id for it. */
function sharedIdOf({ type, subject, since }: Open): string | null {
  return isHostEventType(type) ? `${type}:${subject}:${since}` : null;
}

/** Events of shards name their groups and replicas in several ways; their details do so in one. */
function subjectOf(event: StoredEvent): string {
  const { type, subject, detail } = event;
  const { incident } = definitionOf(type);
  if (incident?.requests) return incident.subject ?? subject;
  if (!/^(member|majority|shard)-/.test(type) || !Object.hasOwn(detail, 'shard')) return subject;
  const { shard, member } = detailOf(event);
  return type.startsWith('member-') ? `shard-${shard}/${member}` : `shard-${shard}`;
}

export class AlertBook {
  readonly state: AlertState;

  constructor(state: AlertState) {
    this.state = state;
  }

  /** True where it changed something. O(open troubles). */
  take(event: StoredEvent): boolean {
    const { state } = this;
    if (event.type === 'config-changed') {
      state.isOutdated = true;
      return true;
    }
    if (state.receivers.length === 0 && !state.isOutdated) return false;
    const { type } = event;
    const subject = subjectOf(event);
    const known = state.open.find((one) => one.type === type && one.subject === subject);
    const ended = state.open.filter((one) => one.subject === subject && endersOf(one.type).includes(type));
    // Not later each time: frequent backups would keep an alert open for ever.
    for (const one of ended) one.overAt ??= event.at + QUIET_MS;
    if (ended.length > 0) return true;
    const words = isTrouble(event.type) ? messageOf(event) : null;
    if (words === null) return false;
    const overAt = endersOf(type).length > 0 ? null : event.at + QUIET_MS;
    if (known) {
      known.times++;
      // What goes on every second need not be written down every second.
      const isLater = overAt === null || known.overAt === null || overAt - known.overAt > QUIET_MS / 4;
      if (isLater) known.overAt = overAt;
      return isLater;
    }
    if (state.open.length >= OPEN_MAX) return false;
    const opened: Open = { type, subject, what: words, since: event.at, times: 1, overAt };
    state.open.push(opened);
    this.#tell(opened, null);
    return true;
  }

  /** True if it changed something. */
  skip({ url, id }: Delivery): boolean {
    const trouble = this.state.open.find((open) => sharedIdOf(open) === id);
    if (trouble === undefined || trouble.deliveredTo?.includes(url)) return false;
    trouble.deliveredTo = [...(trouble.deliveredTo ?? []), url];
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

  /** What is over by now is told. */
  pass(nowMs: number): void {
    const over = this.state.open.filter(({ overAt }) => overAt !== null && overAt <= nowMs);
    for (const trouble of over) {
      this.state.open.splice(this.state.open.indexOf(trouble), 1);
      this.#tell(trouble, (trouble.overAt ?? nowMs) - QUIET_MS);
    }
  }

  /** Of a configuration that was just read: who is new hears of what is open. */
  know(receivers: readonly Receiver[]): void {
    const { state } = this;
    const added = receivers.filter(({ url }) => !state.receivers.some((one) => one.url === url));
    state.receivers = receivers;
    state.isOutdated = false;
    for (const url of Object.keys(state.queues)) {
      if (!receivers.some((one) => one.url === url)) delete state.queues[url];
    }
    if (receivers.length === 0) state.open.length = 0;
    for (const trouble of state.open) for (const receiver of added) this.#queue(receiver, trouble, null);
  }

  /** The next one for each receiver that may be tried now. */
  due(nowMs: number): { readonly receiver: Receiver; readonly alert: Alert }[] {
    return this.state.receivers.flatMap((receiver) => {
      const queue = this.#queueOf(receiver.url);
      const [alert] = queue?.alerts ?? [];
      return alert && queue && queue.retryAt <= nowMs ? [{ receiver, alert }] : [];
    });
  }

  sent({ url }: Receiver, { id }: Alert): void {
    const queue = this.#queueOf(url);
    if (queue?.alerts[0]?.id !== id) return;
    queue.alerts.shift();
    Object.assign(queue, { failedAt: null, tries: 0, retryAt: 0 });
  }

  /** Whether that is news: the first failure, or the last. */
  failed({ url }: Receiver, alert: Alert, nowMs: number): 'first' | 'again' | 'given-up' {
    const queue = this.#queueOf(url);
    if (queue === undefined) return 'again';
    queue.failedAt ??= nowMs;
    if (nowMs - queue.failedAt >= GIVE_UP_AFTER_MS) {
      this.sent({ url } as Receiver, alert);
      return 'given-up';
    }
    queue.retryAt = nowMs + (RETRY_MS[queue.tries++] ?? RETRY_MS.at(-1) ?? 0);
    return queue.tries === 1 ? 'first' : 'again';
  }

  /** When there is something to do next, epoch ms; null: nothing is open. */
  wakeAt(nowMs: number): number | null {
    if (this.state.isOutdated) return nowMs;
    const times = this.state.open.flatMap(({ overAt }) => overAt ?? []);
    for (const { alerts, retryAt } of Object.values(this.state.queues))
      if (alerts.length > 0) times.push(retryAt);
    return times.length === 0 ? null : Math.min(...times);
  }

  #tell(trouble: Open, endedAt: number | null): void {
    for (const receiver of this.state.receivers) this.#queue(receiver, trouble, endedAt);
  }

  #queue(receiver: Receiver, trouble: Open, endedAt: number | null): void {
    const { type, subject, what, since, times } = trouble;
    if (endedAt === null && trouble.deliveredTo?.includes(receiver.url)) return;
    const { severity: own, isOptIn } = definitionOf(type);
    // A problem that another release opened may be unknown here, and still has to end.
    const severity = own === 'error' ? own : 'warning';
    const isAsked = receiver.events.length === 0 ? !isOptIn : receiver.events.includes(type);
    if (!isAsked || (receiver.minSeverity === 'error' && severity !== 'error')) return;
    const queue = this.#queueOf(receiver.url) ?? { alerts: [], failedAt: null, tries: 0, retryAt: 0 };
    this.state.queues[receiver.url] = queue;
    const state = endedAt === null ? 'began' : 'ended';
    const alert: Alert = {
      id: (endedAt === null ? sharedIdOf(trouble) : null) ?? `${++this.state.sent}`,
      state,
      severity,
      type,
      subject,
      what,
      since,
      endedAt,
      times,
    };
    // What was not sent yet is told in one with what followed.
    const waiting = queue.alerts.findIndex((one, i) => i > 0 && one.type === type && one.subject === subject);
    if (waiting !== -1) queue.alerts.splice(waiting, 1);
    if (queue.alerts.length < QUEUED_MAX) queue.alerts.push(alert);
  }

  #queueOf(url: string): Queue | undefined {
    return Object.hasOwn(this.state.queues, url) ? this.state.queues[url] : undefined;
  }
}
