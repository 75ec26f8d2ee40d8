// The singleton Durable Object that stores the request counts of all isolates, events and request explanations, for the
// admin API and the dashboard. It also records problems and sends alerts. Isolates send batches, outside the path of requests. A batch is
// stored whole or not at all, and one that arrives twice counts once.

import type { TestedReceiver } from '../core/control-plane/api/alerts.ts';
import type { NotCachedReport, Tail, Traffic } from '../core/control-plane/api/diagnostics.ts';
import type { Stats } from '../core/control-plane/api/telemetry.ts';
import type { Check } from '../core/events/catalogue.ts';
import type { EventRecord, HostEvent, NewEvent, StoredEvent } from '../core/events/event.ts';
import type { Delivery } from '../core/monitoring/alerts/alert-tracker.ts';
import { receiversOf } from '../core/monitoring/alerts/receiver.ts';
import { ConfiguredNames } from '../core/monitoring/metrics/configured-names.ts';
import { failureContextOf, missingPagesIn } from '../core/monitoring/metrics/failure-report.ts';
import type { PassiveHealth } from '../core/monitoring/metrics/passive-health.ts';
import { ReportThrottle } from '../core/monitoring/metrics/report-throttle.ts';
import type { TailFilter } from '../core/monitoring/metrics/tail-filter.ts';
import { notCachedReport, trafficReport } from '../core/monitoring/metrics/traffic-reports.ts';
import type { TrafficSummary } from '../core/monitoring/metrics/traffic-summary.ts';
import { activeIncidents, isNewHostEvent } from '../core/monitoring/status/incidents.ts';
import { EXCESS_MS_MIN, hasSlowBackend } from '../core/monitoring/status/slow-backends.ts';
import type { Incidents, Recorded } from '../core/monitoring/status/status-inputs.ts';
import type {
  AppendReply,
  Counted,
  FoundRequest,
  RecentCacheUse,
  TelemetryBatch,
  TelemetryRpc,
} from './interfaces/telemetry.ts';
import { directoryOf } from './shared/other-objects.ts';
import { ResumableObject } from './shared/resumable-object.ts';
import { sendTestAlerts } from './telemetry/alert-sender.ts';
import { hasManyNotFound } from './telemetry/backend-tens.ts';
import { CacheUseTracker } from './telemetry/cache-use-tracker.ts';
import { CounterStore } from './telemetry/counter-store.ts';
import { EventStore } from './telemetry/event-store.ts';
import { ExplanationStore } from './telemetry/explanation-store.ts';
import { GroupCommit } from './telemetry/group-commit.ts';
import { InFlightTracker } from './telemetry/in-flight.ts';
import { IncidentStore } from './telemetry/incident-store.ts';
import { readMeasureKey } from './telemetry/measures.ts';
import { PassiveHealthStore } from './telemetry/passive-health-store.ts';
import { ProblemWatcher, type WatcherParts } from './telemetry/problem-watcher.ts';
import { RunStore } from './telemetry/run-store.ts';
import { SecondRing } from './telemetry/second-ring.ts';
import { isReplicaEvent, withCurrentShardNumbers } from './telemetry/shard-numbers.ts';
import { backendFigures, buildStats, failingOf } from './telemetry/stats.ts';
import { Tails } from './telemetry/tails.ts';
import { TrafficStore } from './telemetry/traffic-store.ts';
import { Viewers } from './telemetry/viewers.ts';

type TelemetryEnv = WatcherParts['env'];

/** While the counters are nearly full, the configuration is read this often. */
const FREE_SLOTS_EVERY_MS = 60_000;
/** With the period that has begun, this stays within the half hour that the top URLs cover at least. */
const NOT_CACHED_MINUTES = 25;
/** The traffic of all these minutes is kept. */
const KEPT_MINUTES = 60;
/** Enough to include each URL that has much of a pool's traffic. */
const BUSIEST_URLS = 100;
/** The checks read as many events as the status does. */
const CHECKED_EVENTS = 500;

export class Telemetry extends ResumableObject<TelemetryEnv> implements TelemetryRpc {
  private readonly counters: CounterStore;
  private readonly ring: SecondRing;
  private readonly cacheUseTracker = new CacheUseTracker(() => this.ring.lastCarried('cacheUse'));
  private readonly eventStore: EventStore;
  private readonly incidentStore: IncidentStore;
  private readonly explanationStore: ExplanationStore;
  private readonly trafficStore: TrafficStore;
  private readonly tails = new Tails(() => crypto.randomUUID().slice(0, 8));
  private readonly viewers = new Viewers();
  private readonly reporters = new ReportThrottle();
  private readonly batcher = new GroupCommit((batches) => this.#storeBatches(batches));
  private readonly runStore = new RunStore(() => this.ring.lastCarried('runs'));
  private readonly watcher: ProblemWatcher;
  private readonly inFlight = new InFlightTracker();
  private readonly passiveHealth: PassiveHealthStore;
  #freedSlotsAt = Number.NEGATIVE_INFINITY;

  constructor(ctx: DurableObjectState, unconfined: TelemetryEnv) {
    super(ctx, unconfined, 'Telemetry');
    const { env } = this;
    this.counters = ctx.storage.transactionSync(() => new CounterStore(ctx.storage.sql, Date.now()));
    this.ring = ctx.storage.transactionSync(() => new SecondRing(ctx.storage.sql));
    this.eventStore = new EventStore(ctx.storage.sql);
    this.incidentStore = new IncidentStore(ctx.storage.sql);
    this.explanationStore = new ExplanationStore(ctx.storage.sql);
    this.trafficStore = new TrafficStore(ctx.storage.sql, () => this.ring.lastCarried('traffic'));
    this.passiveHealth = new PassiveHealthStore(ctx.storage.sql);
    this.watcher = new ProblemWatcher({
      storage: ctx.storage,
      env,
      storeEvents: (events) => this.eventStore.add(events),
      runs: (nowMs) => this.runStore.current(nowMs),
      context: (runs, nowMs) =>
        failureContextOf(
          runs,
          {
            recent: (minutes) => this.trafficStore.recent(nowMs, Math.min(minutes, KEPT_MINUTES)),
            exactSince: (atMs) => this.ring.seriesSince(atMs, nowMs),
            cached: () => this.cacheUseTracker.recent(nowMs, BUSIEST_URLS),
          },
          nowMs,
        ),
      missingPages: (nowMs) =>
        hasManyNotFound(this.ring.readTens(nowMs)) ? missingPagesIn(this.#lastHour(nowMs)) : undefined,
      recentUrls: () => this.#lastHour(Date.now()).urls,
      figures: (nowMs) => ({
        stats: this.#stats(nowMs),
        events: this.eventStore.page(null, CHECKED_EVENTS).events,
        incidents: activeIncidents(this.incidentStore.read(), nowMs),
      }),
      passiveHealth: (nowMs) => this.passiveHealth.current(nowMs),
    });
    // An object's clock never goes back while it runs, so a correction shows at its start.
    for (const store of [this.ring, this.trafficStore, this.incidentStore, this.passiveHealth])
      store.discardFuture(Date.now());
    void this.watcher.adjustToClock(Date.now());
  }

  override alarm(): Promise<void> {
    return this.watcher.run();
  }

  async append(batch: TelemetryBatch, isAwaited = false): Promise<AppendReply> {
    const nowMs = Date.now();
    const gapMs = this.reporters.recordReport(batch.isolate, nowMs);
    await this.batcher.add(batch, this.reporters.shouldBatch && !isAwaited);
    const schedule = this.viewers.reportSchedule(nowMs, gapMs);
    if (batch.inFlight)
      this.inFlight.report(batch.isolate, batch.inFlight, nowMs, schedule.quietMs ?? schedule.everyMs);
    await this.#freeSlots(nowMs);
    const tails = this.tails.orders(Date.now());
    const watchedUrls = this.runStore.current(nowMs).flatMap(({ endpoint, url }) => endpoint ?? url ?? []);
    return {
      ...schedule,
      ...(tails.length > 0 && { tails }),
      ...(watchedUrls.length > 0 && { watchedUrls }),
    };
  }

  /**
   * If the number of metric series is near its limit, frees those of removed routes and backends. Never rejects,
   * because the batch is already stored.
   */
  async #freeSlots(nowMs: number): Promise<void> {
    try {
      if (nowMs - this.#freedSlotsAt < FREE_SLOTS_EVERY_MS || !this.counters.isNearlyFull()) return;
      this.#freedSlotsAt = nowMs;
      // Unlike the document, a snapshot has the discovered backends.
      const { config } = await directoryOf(this.env).snapshot({ version: -1, healthEpoch: -1, mapEpoch: -1 });
      if (config === null) return;
      const names = new ConfiguredNames(config);
      this.ctx.storage.transactionSync(() => this.counters.dropRemovedSeries(names));
    } catch (error) {
      console.warn(`Cannot free the series of removed backends: ${String(error)}`);
    }
  }

  #storeBatches(batches: readonly TelemetryBatch[]): void {
    const nowMs = Date.now();
    try {
      const stored = this.ctx.storage.transactionSync(() => {
        const fresh = batches.filter((batch) => this.counters.applyBatch(batch, nowMs));
        for (const { cacheUse, explanations } of fresh) {
          if (cacheUse) this.cacheUseTracker.add(cacheUse, nowMs);
          if (explanations) this.explanationStore.add(explanations);
        }
        for (const batch of fresh) this.passiveHealth.applyBatch(batch, nowMs);
        const requests = fresh.flatMap((batch) => batch.requests);
        const attempts = fresh.flatMap((batch) => batch.attempts ?? []);
        const notCached = fresh.flatMap((batch) => batch.notCached ?? []);
        const truncated = fresh.flatMap((batch) => batch.truncated ?? []);
        this.trafficStore.add(fresh, nowMs);
        this.runStore.add(fresh, nowMs, () => this.#lastHour(nowMs));
        const carried = {
          runs: this.runStore.text(),
          cacheUse: this.cacheUseTracker.text(),
          traffic: this.trafficStore.text(),
        };
        this.ring.count({ requests, attempts, notCached, truncated }, nowMs, carried);
        const events = fresh.flatMap((batch) => batch.events);
        this.#storeEvents(events);
        return { events, tails: fresh.flatMap((batch) => batch.tails ?? []) };
      });
      this.tails.add(stored.tails);
      this.watcher.observe(stored.events, this.#checksFor(batches, nowMs));
    } catch (error) {
      this.counters.onRollback();
      this.cacheUseTracker.onRollback();
      this.passiveHealth.onRollback();
      this.trafficStore.onRollback();
      this.runStore.onRollback();
      throw error;
    }
  }

  #lastHour(nowMs: number): TrafficSummary {
    return this.trafficStore.recent(nowMs, KEPT_MINUTES).summary;
  }

  #checksFor(batches: readonly TelemetryBatch[], nowMs: number): Check[] {
    const hasSlowAttempt = batches.some(({ attempts = [] }) =>
      attempts.some(({ durationsMs }) => durationsMs.some((ms) => ms >= EXCESS_MS_MIN)),
    );
    const compare = () => hasSlowBackend(backendFigures(this.ring.readTens(nowMs)));
    const asked = batches.flatMap(({ checks = [] }) => checks);
    return this.watcher.isTrafficSuspect(hasSlowAttempt ? compare : null) ? [...asked, 'site'] : asked;
  }

  async record(reported: readonly NewEvent[], checks: readonly Check[] = []): Promise<void> {
    const events = reported.some(isReplicaEvent)
      ? await withCurrentShardNumbers(reported, directoryOf(this.env).shardMap())
      : reported;
    try {
      this.ctx.storage.transactionSync(() => {
        this.#storeEvents(events);
        this.passiveHealth.applyBatch({ events }, Date.now());
      });
    } catch (error) {
      this.passiveHealth.onRollback();
      throw error;
    }
    this.watcher.observe(events, checks);
  }

  async recordHostEvents(events: readonly HostEvent[], delivered: readonly Delivery[]): Promise<void> {
    const added: HostEvent[] = [];
    this.ctx.storage.transactionSync(() => {
      for (const event of events) {
        if (!isNewHostEvent(this.incidentStore.read(), event, Date.now()) || this.eventStore.has(event))
          continue;
        this.#storeEvents([event]);
        added.push(event);
      }
    });
    this.watcher.observe(added, [], delivered);
  }

  async testAlerts(receiver: number | null): Promise<TestedReceiver[]> {
    const { config, deployment } = await directoryOf(this.env).snapshot({
      version: -1,
      healthEpoch: -1,
      mapEpoch: -1,
    });
    if (config === null) throw new Error('the Directory sent no configuration');
    return sendTestAlerts(receiversOf({ config, deployment }), receiver, this.env);
  }

  async problems(): Promise<Recorded> {
    return this.watcher.recorded(Date.now());
  }

  async incidents(): Promise<Incidents> {
    return this.incidentStore.read();
  }

  async events(
    after: string | null,
    limit: number,
  ): Promise<{ events: StoredEvent[]; cursor: string | null }> {
    return this.eventStore.page(after, limit);
  }

  async findRequest(id: string, limit: number): Promise<FoundRequest> {
    return {
      events: this.eventStore.ofRequest(id, limit),
      request: this.trafficStore.failure(id, Date.now()),
    };
  }

  async explanation(id: string): Promise<string | null> {
    return this.explanationStore.find(id);
  }

  async explanations(route: string | null, limit: number): Promise<string[]> {
    return this.explanationStore.list(route, limit);
  }

  async explainKey(): Promise<string> {
    return this.explanationStore.key();
  }

  async stats(nowMs: number, after = 0): Promise<Stats> {
    this.viewers.recordPoll(Date.now());
    return this.#stats(nowMs, after);
  }

  #stats(nowMs: number, after = 0): Stats {
    return buildStats({
      atMs: nowMs,
      countedSince: this.counters.startedAt(),
      totals: this.counters.readTotals(),
      measures: this.counters.readMeasures(),
      failing: failingOf(this.runStore.current(Date.now()), Date.now()),
      ring: this.ring.read(nowMs),
      after,
      shardWork: this.counters.readShardWork(),
      inFlight: this.inFlight.sum(Date.now()),
    });
  }

  async counted(): Promise<Counted> {
    return {
      incidents: this.incidentStore.read(),
      requests: [...this.counters.readTotals()],
      measures: [...this.counters.readMeasures()].map(([key, numbers]) => ({
        ...readMeasureKey(key),
        numbers,
      })),
      shardWork: this.counters.readShardWork(),
      inFlight: this.inFlight.sum(Date.now()),
      passiveHealth: this.passiveHealth.current(Date.now()),
      alertsDropped: this.watcher.droppedAlerts,
      problems: this.watcher.openProblems(Date.now()),
    };
  }

  async failingBackends(): Promise<[string, PassiveHealth][]> {
    return this.passiveHealth.current(Date.now());
  }

  async cacheUse(limit: number): Promise<RecentCacheUse> {
    return this.cacheUseTracker.recent(Date.now(), limit);
  }

  async notCached(): Promise<NotCachedReport> {
    return notCachedReport(this.trafficStore.recent(Date.now(), NOT_CACHED_MINUTES));
  }

  async traffic(minutes: number, limit: number): Promise<Traffic> {
    return trafficReport(this.trafficStore.recent(Date.now(), minutes), limit);
  }

  async tail(filter: TailFilter, after: string | null): Promise<Tail | null> {
    this.viewers.recordPoll(Date.now());
    return this.tails.poll(filter, after, Date.now());
  }

  #storeEvents(events: readonly EventRecord[]): void {
    this.incidentStore.add(this.eventStore.add(events), Date.now());
  }
}
