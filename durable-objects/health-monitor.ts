// The Durable Object that runs the active health checks of one pool from one vantage (probe location) and reports the
// results to the Directory, which passes them to all edges. So the cost does not grow with the number of edges. It also
// probes at once when an edge suspects a backend. It runs on alarms: between probes the object may hibernate, and a
// restart loses nothing. The monitor of a pool's first vantage also makes the lookups of its service discovery.

import { healthMonitor } from '../core/config/named-objects.ts';
import type { Discovery, KvDiscovery } from '../core/config/schema/discovery-schema.ts';
import { checksOf, vantagesOf } from '../core/config/schema/health-checks.ts';
import type { HealthCheck } from '../core/config/schema/health-schema.ts';
import type { Pool } from '../core/config/schema/schema.ts';
import { jsonEquals } from '../core/config/values/json.ts';
import {
  type DiscoveredBackend,
  isDiscovered,
  monitorVantagesOf,
} from '../core/control-plane/discovery/discovered-backends.ts';
import {
  contactOf,
  type Found,
  LOOKUP_TIMEOUT_MS,
  type LookupStatus,
} from '../core/control-plane/discovery/lookup-state.ts';
import { backendsOfKeys, type Registration } from '../core/control-plane/discovery/registrations.ts';
import { defaultResolvers } from '../core/control-plane/discovery/resolvers.ts';
import { newTransportLimits, type TransportLimits } from '../core/http/origins/transport.ts';
import type { SuspicionReply, Symptom } from '../core/load-balancing/health/suspicion-throttle.ts';
import { heartbeatIntervalMs } from '../core/load-balancing/health/vantage-majority.ts';
import { type Random, seededRandom } from '../core/random.ts';
import { within } from '../runtime/waiting.ts';
import { BackendFinder } from './health-monitor/backend-finder.ts';
import { type CauseOfError, probeForCause } from './health-monitor/cause-of-error.ts';
import { findInDns } from './health-monitor/dns-backends.ts';
import { type Assignment, MonitorStore } from './health-monitor/monitor-store.ts';
import { probe, probeAll } from './health-monitor/probe.ts';
import { probeAddressOf } from './health-monitor/probe-address.ts';
import {
  applyProbeResult,
  dueBackends,
  earliestProbeAt,
  type MonitorState,
  markAllUnreported,
  markReported,
  probedBackend,
  probeStates,
  redefine,
  unreportedStatuses,
} from './health-monitor/probed-backends.ts';
import { skipProvenProbes } from './health-monitor/skip-proven-probes.ts';
import { caughtUp, isLaterRound } from './health-monitor/steady-rounds.ts';
import { SuspicionGate } from './health-monitor/suspicion-gate.ts';
import { awaitMajority } from './health-monitor/vantage-majority.ts';
import type { BackendProbeState, HealthMonitorRpc, ProbeRound } from './interfaces/health-monitor.ts';
import { directoryOf, type EnvWith } from './shared/other-objects.ts';
import { ResumableObject } from './shared/resumable-object.ts';

interface HealthMonitorEnv extends EnvWith<'DIRECTORY' | 'HEALTH_MONITOR'> {
  /** Set if a socket that fails to open indicates a problem with the backend, which is not so on Cloudflare. */
  readonly ROUNDEL_SOCKETS_TELL?: string;
  /** The DNS servers of a self-hosted edge's machine. */
  readonly ROUNDEL_SYSTEM_RESOLVERS?: string;
}

/** The platform lets one invocation wait for this many connections. */
const PROBES_AT_ONCE = 6;
/**
 * The maximum number of probes in one alarm, so that many dead backends do not delay the health statuses of others. The
 * rest follow at once in the next alarm.
 */
const PROBES_PER_ALARM = 120;
/**
 * Requests in one alarm. With Workers Paid an invocation may make 10,000. If the limit is lower, the monitor learns
 * it.
 */
const REQUESTS_PER_ALARM = 900;
/**
 * After this time an alarm starts no more probes: a probe with nine checks may take nine minutes, and the platform
 * ends an alarm after 15.
 */
const ALARM_MS_MAX = 300_000;
/** The most requests that one check makes if it follows redirects. */
const REQUESTS_PER_CHECK = 6;
/** While probes run, no other alarm can start a lookup that has been brought forward. */
const LOOKUP_POLL_MS = 1_000;
/** Any client can cause a symptom, so it is checked less often than a failure. */
const SYMPTOM_SPACING_MS = 1_000;
/** A busy backend is often silent, and each new isolate has a full budget for asking about it. */
const SILENCE_SPACING_MS = 10_000;
/** An alarm that is this late may be lost. If it comes after all, it finds nothing due. */
const ALARM_LATE_MS = 3_000;
const REPORT_RETRY_MS = 1_000;
/**
 * How long to wait for the Directory's list of backends that recently served clients. Without it, no probe is skipped.
 */
const PASSIVE_CHECKS_WAIT_MS = 500;
/** The length limit for the description of a failure, which is stored with the health status. */
const FAILURE_CHARACTERS_MAX = 100;

export abstract class HealthMonitor extends ResumableObject<HealthMonitorEnv> implements HealthMonitorRpc {
  readonly #random: Random;
  readonly #store: MonitorStore;
  readonly #finder: BackendFinder;
  #assignment: Assignment | null = null;
  #state: MonitorState;
  #reporting = false;
  #round: Promise<void> | null = null;
  /** Epoch ms of the last report to the Directory. */
  #reportedAt = 0;
  /** What is known about how to reach each backend, for the current definition. */
  readonly #transportHistories = new Map<string, TransportLimits>();
  /** Number of probes after which the platform refused further requests in one alarm. */
  #probesMax = Number.POSITIVE_INFINITY;
  /** Limits this vantage's own probes for suspicions. */
  readonly #suspicions = new SuspicionGate();
  readonly #symptoms = new SuspicionGate(SYMPTOM_SPACING_MS);
  readonly #silences = new SuspicionGate(SILENCE_SPACING_MS);
  /** Limits the suspicions that are checked from all vantages. */
  readonly #rounds = new SuspicionGate();

  constructor(ctx: DurableObjectState, env: HealthMonitorEnv) {
    super(ctx, env, 'HealthMonitor');
    this.#random = seededRandom(crypto.getRandomValues(new Uint32Array(1))[0] ?? 0);
    this.#store = new MonitorStore(ctx.storage.sql);
    this.#state = this.#store.readState();
    this.#finder = new BackendFinder({
      stored: this.#store.readLookup(),
      write: (stored) => this.#store.writeLookup(stored),
      assigned: () => this.#assignment?.definition?.backends.filter(isDiscovered) ?? [],
      lookUp: (discovery, known) => this.#lookUp(discovery, known),
      report: (discovery, findings) => {
        const { pool = '', vantage = '' } = this.#assignment ?? {};
        return directoryOf(this.env).reportMembers(pool, vantage, discovery, findings);
      },
      now: () => Date.now(),
    });
    ctx.blockConcurrencyWhile(async () => {
      this.#assignment = await this.#store.readAssignment();
      // An earlier release may have stored the assignment without starting its lookups.
      if (this.#finder.nextAt() === null) this.#configureFinder();
      // Alarms stop after six failures in a row, and may be far ahead if the clock was set back. So the next one is
      // set whenever the object wakes up.
      const alarmAt = await ctx.storage.getAlarm();
      const definition = this.#assignment?.definition ?? null;
      const latestAt =
        Date.now() +
        2 *
          Math.min(definition?.health?.intervalMs ?? Infinity, definition?.discovery?.intervalMs ?? Infinity);
      if (alarmAt !== null && alarmAt <= latestAt) {
        if (definition?.health) this.#state = caughtUp(this.#state, alarmAt, definition.health.intervalMs);
        return;
      }
      if (alarmAt !== null) this.#state = redefine(this.#state, definition, Date.now());
      await this.#scheduleAlarm();
    });
  }

  async configure(pool: string, vantage: string, version: number, definition: Pool | null): Promise<void> {
    if (this.#assignment !== null && version < this.#assignment.version) return;
    // The Directory repeats a definition when it starts.
    const isRepeated = jsonEquals(definition, this.#assignment?.definition ?? null);
    this.#assignment = { pool, vantage, version, definition };
    this.#transportHistories.clear();
    this.#probesMax = Number.POSITIVE_INFINITY;
    this.#state = markAllUnreported(redefine(this.#state, definition, Date.now()), Date.now(), isRepeated);
    this.#store.writeAssignment(this.#assignment);
    this.#configureFinder();
    this.#store.writeState(this.#state);
    this.ctx.waitUntil(this.#report());
    await this.#scheduleAlarm();
  }

  async status(): Promise<Record<string, BackendProbeState>> {
    this.#replaceLostAlarm();
    return probeStates(this.#state);
  }

  async lookupStatus(): Promise<LookupStatus> {
    return this.#finder.status();
  }

  async discoveredBackends() {
    return this.#finder.backends();
  }

  /** Reading keys takes the edge's code, which cannot be in durable-objects/. */
  abstract readRegistrations(discovery: KvDiscovery): Promise<readonly Registration[]>;

  async probeOnce(definition: Pool, vantage: string): Promise<ProbeRound> {
    return probeAll(definition, vantage, PROBES_AT_ONCE, this.env, this.#causeOf());
  }

  async suspect(pool: string, backend: string, failure: string, symptom?: Symptom): Promise<SuspicionReply> {
    const others = this.#otherVantages();
    if (others.length === 0) return this.verify(pool, backend, failure, symptom);
    return this.#rounds.verify(symptom === undefined ? backend : `${backend} symptom`, Date.now(), () =>
      awaitMajority([
        this.verify(pool, backend, failure, symptom),
        ...others.map((vantage) =>
          healthMonitor<HealthMonitorRpc>(this.env.HEALTH_MONITOR, pool, vantage).verify(
            pool,
            backend,
            failure,
            symptom,
          ),
        ),
      ]),
    );
  }

  async reportUnreachable(backend: string, error = ''): Promise<void> {
    this.#finder.recordContact(backend, contactOf({ status: null, error }));
    await this.#report();
    await this.#scheduleAlarm();
  }

  async verify(pool: string, backend: string, failure: string, symptom?: Symptom): Promise<SuspicionReply> {
    this.#replaceLostAlarm();
    const known = this.#assignment?.pool === pool ? probedBackend(this.#state, backend) : undefined;
    if (known === undefined || known.nextProbeAt === null) return 'not-probed';
    if (known.health.state === 'unhealthy') return 'confirmed';
    const gate =
      symptom === undefined ? this.#suspicions : symptom === 'timeout' ? this.#silences : this.#symptoms;
    return gate.verify(backend, Date.now(), async () => {
      const before = this.#state;
      const outcome = await this.#probeOne(backend, failure.slice(0, FAILURE_CHARACTERS_MAX), symptom);
      if (outcome !== 'changed' && this.#state === before)
        return outcome === 'passed' ? 'refuted' : 'pending';
      if (outcome === 'changed') await this.#report();
      else this.#store.writeState(this.#state);
      await this.#scheduleAlarm();
      if (outcome !== 'changed' && outcome !== 'passed') return 'pending';
      return probedBackend(this.#state, backend)?.health.state === 'unhealthy' ? 'confirmed' : 'refuted';
    });
  }

  override alarm(): Promise<void> {
    this.#round ??= this.#runRound().finally(() => {
      this.#round = null;
    });
    return this.#round;
  }

  #replaceLostAlarm(): void {
    if (this.#dueAt() < Date.now() - ALARM_LATE_MS) this.ctx.waitUntil(this.alarm());
  }

  /** Sets the next alarm whatever goes wrong. */
  async #runRound(): Promise<void> {
    try {
      await this.#withLookups(this.#probeDue());
      await this.#report();
    } catch (error) {
      console.error(
        `Cannot finish a round of health checks of pool "${this.#assignment?.pool}": ${String(error)}`,
      );
    } finally {
      await this.#scheduleAlarm();
    }
  }

  #configureFinder(): void {
    const { definition, vantage } = this.#assignment ?? {};
    const isFirst = definition && monitorVantagesOf(definition)[0] === vantage;
    this.#finder.configure(isFirst ? definition.discovery : undefined);
  }

  /** Makes the lookups that are due until `probing` ends. Neither waits for the other, since both can be slow. */
  async #withLookups(probing: Promise<void>): Promise<void> {
    for (let nextAt = this.#finder.nextAt(); nextAt !== null; nextAt = this.#finder.nextAt()) {
      if (nextAt <= Date.now()) this.ctx.waitUntil(this.#discover());
      else if ((await within(probing, Math.min(nextAt - Date.now(), LOOKUP_POLL_MS))) !== null) break;
    }
    await probing;
  }

  async #discover(): Promise<void> {
    await this.#finder.lookUpIfDue();
    await this.#report();
    await this.#scheduleAlarm();
  }

  async #lookUp(discovery: Discovery, known: readonly DiscoveredBackend[]): Promise<Found> {
    if (discovery.type === 'kv') {
      const registrations = await within(this.readRegistrations(discovery), LOOKUP_TIMEOUT_MS);
      if (registrations === null)
        throw new Error(`the shards did not respond within ${LOOKUP_TIMEOUT_MS} ms`);
      return backendsOfKeys(registrations, discovery.urls);
    }
    const { queryAt } = await import('./health-monitor/dns-query.ts');
    return findInDns(
      discovery,
      queryAt(discovery.resolvers ?? defaultResolvers(this.env.ROUNDEL_SYSTEM_RESOLVERS)),
      known,
    );
  }

  async #probeDue(): Promise<void> {
    const health = this.#assignment?.definition?.health;
    if (health === undefined) return;
    if (health.skipWhenTrafficProves) await this.#skipProvenProbes();
    const probesMax = Math.min(this.#probesMax, backendsPerAlarm(health));
    const waiting = dueBackends(this.#state, Date.now()).slice(0, probesMax);
    const probesAny = waiting.length > 0;
    const endsAt = Date.now() + ALARM_MS_MAX;
    let made = 0;
    const reports: Promise<void>[] = [];
    const worker = async (): Promise<void> => {
      for (let id = waiting.shift(); id !== undefined && Date.now() < endsAt; id = waiting.shift()) {
        const outcome = await this.#probeOne(id);
        if (outcome === 'changed') reports.push(this.#report());
        if (outcome !== 'limit') made++;
        else {
          // The backends that still wait are probed at once in the next alarm.
          waiting.length = 0;
          this.#probesMax = Math.max(1, made);
        }
      }
    };
    // A lookup would time out in the platform's queue behind probes that hang.
    const reserved = this.#finder.nextAt() === null ? 0 : 1;
    await Promise.all(Array.from({ length: PROBES_AT_ONCE - reserved }, worker));
    // With lookups, the alarm does not tell when the next round is.
    if (reserved > 0 || !isLaterRound(this.#store.state, this.#state)) this.#store.writeState(this.#state);
    await Promise.all(reports);
    if (probesAny) await this.#sendHeartbeat(health.intervalMs);
  }

  async #skipProvenProbes(): Promise<void> {
    const pool = this.#assignment?.pool;
    if (pool === undefined || dueBackends(this.#state, Date.now()).length === 0) return;
    let ages: ReadonlyMap<string, number>;
    try {
      ages = new Map(await within(directoryOf(this.env).proofsOf(pool), PASSIVE_CHECKS_WAIT_MS));
    } catch (error) {
      console.warn(`Cannot read the traffic results of pool "${pool}": ${String(error)}`);
      return;
    }
    // The definition may have changed in the meantime.
    const health = this.#assignment?.definition?.health;
    if (!health?.skipWhenTrafficProves) return;
    const due = dueBackends(this.#state, Date.now());
    this.#state = skipProvenProbes(this.#state, due, ages, health, Date.now(), this.#random);
  }

  /** A single vantage need not report, because there is no vote that its silence could distort. */
  async #sendHeartbeat(intervalMs: number): Promise<void> {
    if (this.#otherVantages().length === 0 || Date.now() - this.#reportedAt < heartbeatIntervalMs(intervalMs))
      return;
    await this.#report(true);
  }

  #otherVantages(): readonly string[] {
    const health = this.#assignment?.definition?.health;
    return health ? vantagesOf(health).filter((vantage) => vantage !== this.#assignment?.vantage) : [];
  }

  #causeOf(): CauseOfError | undefined {
    return this.env.ROUNDEL_SOCKETS_TELL === undefined ? undefined : probeForCause;
  }

  /** Returns 'changed' if the health status or the list changed. That must be reported now, without waiting for slower backends. */
  async #probeOne(
    id: string,
    suspicion?: string,
    symptom?: Symptom,
  ): Promise<'changed' | 'passed' | 'unchanged' | 'cache' | 'limit' | 'secret' | 'overload'> {
    const definition = this.#assignment?.definition;
    const backend = definition?.backends.find((candidate) => candidate.id === id);
    const check = definition?.health;
    if (backend === undefined || check === undefined) return 'unchanged';
    const transportHistory = this.#transportHistories.get(id) ?? newTransportLimits();
    this.#transportHistories.set(id, transportHistory);
    const startedAt = Date.now();
    const vantage = this.#assignment?.vantage;
    const address = probeAddressOf(backend, check, this.env);
    const result = await probe(
      address,
      check,
      vantage,
      transportHistory,
      this.#causeOf(),
      definition?.refusals,
      this.env,
    );
    // The definition may have changed in the meantime, so the result is evaluated by the current one.
    const checkNow = this.#assignment?.definition?.health;
    if (checkNow === undefined) return 'unchanged';
    const before = this.#state;
    const probed = { id, url: backend.url, startedAt, suspicion, symptom };
    this.#state = applyProbeResult(before, probed, result, checkNow, Date.now(), this.#random);
    if (result.unknownBecause !== undefined) return result.unknownBecause;
    this.#finder.recordContact(id, contactOf(result));
    if (this.#state.epoch !== before.epoch || this.#finder.hasUnreported()) return 'changed';
    return result.ok ? 'passed' : 'unchanged';
  }

  /**
   * Reports the discovered backends and every health status that the Directory has not confirmed. With `isHeartbeat` it
   * reports even if there are none. Makes one call at a time. Statuses are stored before they are reported, so that no
   * restart reuses their epochs. Never throws: an alarm retries it.
   */
  async #report(isHeartbeat = false): Promise<void> {
    if (this.#reporting) return;
    this.#reporting = true;
    try {
      for (let mustReport = isHeartbeat; ; mustReport = false) {
        while (this.#finder.hasUnreported()) await this.#finder.report();
        const statuses = unreportedStatuses(this.#state);
        if (this.#assignment === null || (!mustReport && Object.keys(statuses).length === 0)) return;
        this.#store.writeState(this.#state);
        const { pool, vantage } = this.#assignment;
        await directoryOf(this.env).reportVerdicts(pool, vantage, statuses);
        this.#reportedAt = Date.now();
        this.#state = markReported(this.#state, statuses);
        this.#store.writeState(this.#state);
      }
    } catch (error) {
      console.warn(`Cannot report the health of pool "${this.#assignment?.pool}" yet: ${String(error)}`);
    } finally {
      this.#reporting = false;
    }
  }

  /** Sets the object's only alarm for whatever is due next, or removes it if nothing is. */
  async #scheduleAlarm(): Promise<void> {
    const dueAt = this.#dueAt();
    await (dueAt === Infinity ? this.ctx.storage.deleteAlarm() : this.ctx.storage.setAlarm(dueAt));
  }

  #dueAt(): number {
    const probeAt = earliestProbeAt(this.#state);
    const hasUnreported =
      this.#finder.hasUnreported() || Object.keys(unreportedStatuses(this.#state)).length > 0;
    const retryAt = hasUnreported ? Date.now() + REPORT_RETRY_MS : null;
    return Math.min(probeAt ?? Infinity, retryAt ?? Infinity, this.#finder.nextAt() ?? Infinity);
  }
}

function backendsPerAlarm(health: HealthCheck): number {
  const requests = checksOf(health)
    .map(({ followRedirects }) => (followRedirects ? REQUESTS_PER_CHECK : 1))
    .reduce((sum, ofCheck) => sum + ofCheck, 0);
  return Math.min(PROBES_PER_ALARM, Math.floor(REQUESTS_PER_ALARM / requests));
}
