// Keeps the problem log in the Telemetry object: feeds it with events, runs the checks when they are due, and has the
// alerts sent. It wakes by an alarm only after a sign of trouble and while something is open.

import type { Config } from '../../core/config/schema/schema.ts';
import type { Check } from '../../core/events/catalogue.ts';
import type { EventRecord } from '../../core/events/event.ts';
import {
  AlertTracker,
  type Delivery,
  newAlertState,
  parseAlertState,
} from '../../core/monitoring/alerts/alert-tracker.ts';
import { openProblemsOf } from '../../core/monitoring/alerts/open-problems.ts';
import { receiversOf } from '../../core/monitoring/alerts/receiver.ts';
import { siteNameOf } from '../../core/monitoring/alerts/site-name.ts';
import { isStillDown } from '../../core/monitoring/alerts/still-down.ts';
import { isDown, type PassiveHealth } from '../../core/monitoring/metrics/passive-health.ts';
import type { UrlCounts } from '../../core/monitoring/metrics/traffic-summary.ts';
import { poolOf } from '../../core/monitoring/problems/alert-rules.ts';
import {
  CHECKS,
  checksAfter,
  hasSuspectRun,
  nextCheckAt,
  SIGN_GAP_MS,
} from '../../core/monitoring/problems/check-schedule.ts';
import { type FailureContext, needsContext } from '../../core/monitoring/problems/failure-context.ts';
import type { FailureRun } from '../../core/monitoring/problems/failure-runs.ts';
import { historyOf, isPast, isRecorded } from '../../core/monitoring/problems/history.ts';
import {
  isFoundByCheck,
  type OpenProblem,
  type ProblemRecord,
} from '../../core/monitoring/problems/problem.ts';
import type { Recorded } from '../../core/monitoring/status/status-inputs.ts';
import { hashKey } from '../../core/ring/key-hash.ts';
import { isFuture } from '../../core/support/time/clock-steps.ts';
import { isAlarmLost } from '../../core/support/time/lost-alarm.ts';
import { type AlertEnv, hostOf, sendDueAlerts } from './alert-sender.ts';
import { HistoryStore } from './history-store.ts';
import type { ChecksEnv, OwnInputs } from './run-checks.ts';

export interface WatcherParts {
  readonly storage: DurableObjectStorage;
  readonly env: ChecksEnv & AlertEnv;
  readonly storeEvents: (events: readonly EventRecord[]) => void;
  readonly runs: (nowMs: number) => readonly FailureRun[];
  readonly context: (runs: readonly FailureRun[], nowMs: number) => FailureContext;
  readonly missingPages: (nowMs: number) => Recorded['missingPages'];
  /** By "POOL/BACKEND". */
  readonly passiveHealth: (nowMs: number) => readonly (readonly [string, PassiveHealth])[];
  readonly recentUrls: () => readonly UrlCounts[];
  readonly figures: (nowMs: number) => Pick<OwnInputs, 'stats' | 'events' | 'incidents'>;
}

/** It is stored in the row of the alerts. Times are epoch ms. */
interface Schedule {
  readonly due: Record<Check, number | null>;
  checkedAt: number;
  /** The last request or event. */
  activeAt: number;
  /** When a slow backend last caused a check. */
  slowAt: number;
  /** A hash of the bindings' names at the last check. A deployment can remove a secret without any event. */
  bindings?: number;
}

/** Alerts and checks wait this long, so that related events are taken together. */
const BATCH_DELAY_MS = 1_000;
/** A problem that is reported every second need not be stored every second. */
const SAVE_EVERY_MS = 5_000;
/** Latencies are compared at most this often. A backend may be slower by design, so it causes a check far less often. */
const COMPARE_EVERY_MS = 20_000;
const SLOW_SIGN_EVERY_MS = 600_000;

export class ProblemWatcher {
  readonly #parts: WatcherParts;
  readonly #tracker: AlertTracker;
  readonly #schedule: Schedule;
  readonly #history: HistoryStore;
  readonly #bindings: number;
  #wakesAt: number | null = null;
  /** As of the last check. Alerts take the names of their sites from them. */
  #routes: Config['routes'] | null = null;
  #savedAt = 0;
  #comparedAt = 0;

  constructor(parts: WatcherParts) {
    this.#parts = parts;
    const { sql } = parts.storage;
    sql.exec(
      'CREATE TABLE IF NOT EXISTS alerts (only_row INTEGER PRIMARY KEY CHECK (only_row = 1), state TEXT NOT NULL)',
    );
    const [row] = sql.exec<{ state: string }>('SELECT state FROM alerts').toArray();
    const state = row ? parseAlertState(row.state) : newAlertState();
    const { schedule } = state as { readonly schedule?: Schedule };
    this.#tracker = new AlertTracker(state);
    this.#schedule = schedule ?? { due: { site: null, storage: null }, checkedAt: 0, activeAt: 0, slowAt: 0 };
    this.#history = new HistoryStore(sql);
    this.#bindings = hashKey(Object.keys(parts.env).sort().join());
  }

  get droppedAlerts(): number {
    return this.#tracker.state.dropped ?? 0;
  }

  openProblems(nowMs: number): OpenProblem[] {
    return openProblemsOf(this.#tracker.state, this.#history.read(), nowMs);
  }

  recorded(nowMs: number): Recorded {
    const { open, changes } = this.#tracker.state;
    const quiet = open.filter((one) => isRecorded(one.type) && isPast(one, nowMs));
    return {
      open,
      changes,
      ...this.#failures(nowMs),
      history: historyOf([...this.#history.read(), ...quiet], nowMs),
      failingWebhooks: this.#tracker
        .failingReceivers()
        .map(({ receiver, since }) => ({ host: hostOf(receiver), since })),
    };
  }

  #failures(nowMs: number): Pick<Recorded, 'runs' | 'context' | 'missingPages'> {
    const runs = this.#parts.runs(nowMs);
    return {
      runs,
      missingPages: this.#parts.missingPages(nowMs),
      ...(needsContext(runs) && { context: this.#parts.context(runs, nowMs) }),
    };
  }

  /** Brings forward what a clock that was ahead has scheduled, and replaces a lost alarm. Writes nothing otherwise. */
  async adjustToClock(nowMs: number): Promise<void> {
    const schedule = this.#schedule;
    if (isFuture(Math.max(schedule.checkedAt, schedule.activeAt), nowMs)) {
      Object.assign(schedule, { checkedAt: 0, activeAt: nowMs, slowAt: 0 });
      for (const check of CHECKS) schedule.due[check] &&= nowMs;
    }
    if (!this.#tracker.adjustToClock(nowMs)) {
      const wakeAt = this.#wakeAt(nowMs);
      if (wakeAt === null) return;
      const alarmAt = await this.#parts.storage.getAlarm();
      const latestAt = Math.max(wakeAt, nowMs + SIGN_GAP_MS);
      if (alarmAt === null || !(isFuture(alarmAt, latestAt) || isAlarmLost(alarmAt, nowMs))) return;
    }
    this.#saveAndSchedule(nowMs + BATCH_DELAY_MS);
  }

  /** Takes the events that were just stored, and the checks that their sender asks for. */
  observe(
    events: readonly EventRecord[],
    asked: readonly Check[] = [],
    delivered: readonly Delivery[] = [],
  ): void {
    const [tracker, nowMs] = [this.#tracker, Date.now()];
    const { state } = tracker;
    const outlineOf = () => `${state.changes.at(-1)?.at} ${state.open.map(({ overAt }) => overAt === null)}`;
    const before = outlineOf();
    const hasChanged = events.filter((event) => tracker.record(event)).length > 0;
    const isNews = outlineOf() !== before;
    const { bindings = this.#bindings } = this.#schedule;
    const checks = [...asked, ...checksAfter(events, state)];
    if (bindings !== this.#bindings || (state.isOutdated && hasChanged)) checks.push('site');
    this.#schedule.activeAt = nowMs;
    const reasonsToSave = [
      isNews || (hasChanged && nowMs - this.#savedAt >= SAVE_EVERY_MS),
      ...checks.map((check) => this.#ask(check, nowMs, isNews && check === 'site')),
      ...delivered.map((delivery) => tracker.markDelivered(delivery)),
      tracker.adjustToClock(nowMs),
    ];
    if (reasonsToSave.includes(true)) this.#saveAndSchedule(nowMs + BATCH_DELAY_MS);
  }

  /** Whether the traffic calls for a check. `hasSlowBackend` is costly, and null if no request was slow. */
  isTrafficSuspect(hasSlowBackend: (() => boolean) | null): boolean {
    const nowMs = Date.now();
    if (hasSuspectRun(this.#parts.runs(nowMs), this.#tracker.state, nowMs)) return true;
    if (hasSlowBackend === null || nowMs - this.#comparedAt < COMPARE_EVERY_MS) return false;
    this.#comparedAt = nowMs;
    if (nowMs - this.#schedule.slowAt < SLOW_SIGN_EVERY_MS || !hasSlowBackend()) return false;
    this.#schedule.slowAt = nowMs;
    return true;
  }

  /** Called by the alarm. A check that fails must not hold up the alerts. */
  async run(): Promise<void> {
    this.#wakesAt = null;
    const [tracker, { due }] = [this.#tracker, this.#schedule];
    const startedAt = Date.now();
    const down = new Set(
      this.#parts.passiveHealth(startedAt).flatMap(([name, one]) => (isDown(one) ? name : [])),
    );
    const isDue = (at: number | null) => at !== null && at <= startedAt;
    const mayPersist = down.size > 0 && tracker.state.open.some(({ overAt }) => isDue(overAt));
    const { receivers, open, closing } = tracker.state;
    const lacksRoutes = this.#routes === null && receivers.length > 0 && [...open, ...closing].some(poolOf);
    const needsCheck =
      tracker.state.isOutdated || lacksRoutes || mayPersist || isDue(due.site) || isDue(due.storage);
    const config = needsCheck ? await this.#check(isDue(due.storage)) : null;
    this.#routes = config?.routes ?? this.#routes;
    const nowMs = Date.now();
    const ended = tracker.announce(nowMs, (problem) => config !== null && isStillDown(problem, config, down));
    this.#history.add(
      ended.filter(({ type }) => isRecorded(type)),
      nowMs,
    );
    this.#parts.storeEvents(
      ended.filter(({ type }) => isFoundByCheck(type)).map((one) => endEventOf(one, nowMs)),
    );
    for (const check of CHECKS) {
      const next = nextCheckAt(check, tracker.state, this.#schedule.activeAt, nowMs);
      if (next !== null) due[check] = Math.min(due[check] ?? next, next);
    }
    if (tracker.state.isOutdated) this.#ask('site', nowMs);
    // The log is stored with its events, so that a restart during a slow delivery repeats none of them.
    if (tracker.due(nowMs).length > 0) this.#save();
    await sendDueAlerts(tracker, this.#parts.env, this.#parts.storeEvents, (pool) =>
      siteNameOf(pool, this.#routes ?? [], this.#parts.recentUrls),
    );
    this.#saveAndSchedule(Date.now());
  }

  /** Returns the configuration, or null if it could not be read. Never rejects. */
  async #check(withStorage: boolean): Promise<Config | null> {
    const [tracker, { env, figures, passiveHealth, storeEvents }] = [this.#tracker, this.#parts];
    Object.assign(this.#schedule, { checkedAt: Date.now(), bindings: this.#bindings });
    Object.assign(this.#schedule.due, { site: null }, withStorage && { storage: null });
    try {
      const { runChecks } = await import('./run-checks.ts');
      const { snapshot, observation } = await runChecks(env, withStorage, () => ({
        ...figures(Date.now()),
        passiveHealth: new Map(passiveHealth(Date.now())),
        recorded: { ...tracker.state, ...this.#failures(Date.now()), history: [] },
      }));
      if (snapshot) tracker.setReceivers(receiversOf(snapshot));
      const began = tracker.observe(observation).began.filter(({ type }) => isFoundByCheck(type));
      storeEvents(
        began.map(({ type, subject, what, since }) => ({
          at: Date.now(),
          type,
          subject,
          detail: { what, since },
        })),
      );
      return snapshot?.config ?? null;
    } catch (error) {
      console.warn(`Cannot check the status: ${String(error)}`);
      return null;
    }
  }

  /** Returns true if the schedule has changed, or its alarm is lost. */
  #ask(check: Check, nowMs: number, isUrgent = false): boolean {
    const { due, checkedAt } = this.#schedule;
    const before = due[check];
    due[check] = isUrgent ? nowMs : (before ?? Math.max(nowMs, checkedAt + SIGN_GAP_MS));
    return due[check] !== before || (before !== null && isAlarmLost(before, nowMs));
  }

  #wakeAt(nowMs: number): number | null {
    const times = [this.#tracker.wakeAt(nowMs), ...Object.values(this.#schedule.due)].filter(
      (at) => at !== null,
    );
    return times.length === 0 ? null : Math.min(...times);
  }

  #save(): void {
    const text = JSON.stringify({ ...this.#tracker.state, schedule: this.#schedule });
    this.#parts.storage.sql.exec('INSERT OR REPLACE INTO alerts (only_row, state) VALUES (1, ?)', text);
    this.#savedAt = Date.now();
  }

  /** Stores the state, and sets the alarm if anything is pending, no earlier than `notBefore`. */
  #saveAndSchedule(notBefore: number): void {
    this.#save();
    const wakeAt = this.#wakeAt(Date.now());
    if (wakeAt === null) return;
    const at = Math.max(wakeAt, notBefore);
    if (this.#wakesAt !== null && this.#wakesAt <= at && !isAlarmLost(this.#wakesAt, Date.now())) return;
    this.#wakesAt = at;
    void this.#parts.storage.setAlarm(at);
  }
}

function endEventOf({ type, subject, what, since, lastAt, failed }: ProblemRecord, at: number): EventRecord {
  const detail = {
    kind: type,
    what,
    since,
    durationMs: Math.max(0, lastAt - since),
    failedRequests: failed ?? null,
  };
  return { at, type: 'problem-ended', subject, detail };
}
