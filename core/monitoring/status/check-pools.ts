// The status check for pools: reports backends that are unhealthy, ejected, failing or lack their binding, pools with
// too few usable backends, and health monitors that do not respond.

import type { Backend, Pool } from '../../config/schema/schema.ts';
import type { Status } from '../../control-plane/api/status.ts';
import { isDiscovered } from '../../control-plane/discovery/discovered-backends.ts';
import { detailOf, type EventType, isProblemEvent, type StoredEvent } from '../../events/event.ts';
import { BINDING_ADVICE, bindingProblem } from '../../http/origins/binding.ts';
import { isTlsFailure } from '../../http/origins/failure-cause.ts';
import { isInRotation } from '../../http/origins/in-rotation.ts';
import { getOwn } from '../../support/collections/get-own.ts';
import { counted, listed, plain } from '../../support/text/plain-text.ts';
import {
  backendEjected,
  backendFails,
  backendUnhealthy,
  namedRule,
  poolInPanic,
  sentence,
} from '../../support/text/sentences.ts';
import { LASTING_MS } from '../problems/alert-rules.ts';
import type { Finding } from '../problems/problem.ts';
import type { Commands } from './commands.ts';
import { PoolAttempts } from './failing-backends.ts';
import { slowBackends } from './slow-backends.ts';
import { type BackendSeen, newestEvent, type Problem, type StatusInputs } from './status-inputs.ts';

/** The limit per pool. Further backends are only counted. */
const BACKENDS_SHOWN_MAX = 10;
/** Older failures are no longer reported. */
const RECENT_MS = 60_000;
const INTERVAL_MS = 10_000;
const FAILURES = ['origin-unreachable', 'origin-protocol', 'origin-timeout'] as const;
const SLOW_ADVICE = 'does not respond in time: check its load and the network, or raise the timeout';
const TLS_ADVICE =
  'It must speak TLS, with a current certificate for the host in `url` or `tlsServerName`. ' +
  'Put a private or self-signed certificate in the file that `SSL_CERT_FILE` names. workerd refuses a server certificate that is ' +
  'marked as a CA certificate, as `openssl req -x509` does by default: create it with `-addext basicConstraints=critical,CA:FALSE`';

type PoolSummary = NonNullable<Status['pools']>[string];

interface BackendFault {
  readonly backend: Backend;
  /** `down`: by passive health checks, and not ejected, so it still gets requests. */
  readonly type: 'unbound' | 'unhealthy' | 'ejected' | 'circuit-open' | 'down' | 'failing';
  readonly what: string;
  readonly since: number | null;
  readonly event: StoredEvent | null;
  /** Its latest failure is a timeout, so the server may well be running. */
  readonly isSlow?: boolean;
  /** It fails far more often than its peers, so clients get errors whenever it is not ejected. */
  readonly isOutlier?: boolean;
  readonly lacksPages?: boolean;
  /** The rule that has ejected it. */
  readonly rule?: string | undefined;
}

export interface PoolsReport {
  readonly problems: Problem[];
  /** Null if the Directory does not reply. */
  readonly pools: Record<string, PoolSummary> | null;
}

/** O(backends × events) at worst; there are a few hundred events. */
export function checkPools(inputs: StatusInputs, commands: Commands): PoolsReport {
  if (inputs.pools.type === 'silent') return { problems: [], pools: null };
  const { config, pools } = inputs.pools.value;
  const problems: Problem[] = [];
  const summaries: [string, PoolSummary][] = [];
  for (const [name, pool] of Object.entries(config.pools)) {
    const seen = Object.hasOwn(pools, name) ? (pools[name]?.backends ?? {}) : {};
    const inRotation = pool.backends.filter(isInRotation);
    const attempts = new PoolAttempts(name, config, inputs.stats.type === 'known' ? inputs.stats.value : {});
    const faults = inRotation.flatMap((backend) => {
      const backendHealth = getOwn(seen, backend.id);
      const fault = faultOf(name, pool, backend, backendHealth, inputs);
      return (
        outlierFault(name, backend, fault, attempts, inputs) ??
        fault ??
        missingPagesFault(name, backend, attempts, inputs) ??
        []
      );
    });
    const unusable = faults.filter(({ type }) => type !== 'failing');
    summaries.push([name, { backends: pool.backends.length, usable: inRotation.length - unusable.length }]);
    const ofPool = checkPool(name, pool, inRotation.length, unusable, commands);
    const ofBackends = faults.map((one, index) => ({
      isHidden: index >= BACKENDS_SHOWN_MAX,
      ...(one.isOutlier && { record: outlierRecord(one, attempts) }),
      ...problemOf(name, pool, one, getOwn(seen, one.backend.id)?.availability, commands),
      ...impactOf(one, ofPool.length === 0),
    }));
    problems.push(...ofPool, ...ofBackends);
    const unshown = faults[BACKENDS_SHOWN_MAX];
    if (unshown)
      problems.push({
        ...remainingFaultsProblem(name, faults, commands),
        ...impactOf(unshown, ofPool.length === 0),
      });
    const working = inRotation.filter((one) => !faults.some(({ backend }) => backend === one));
    problems.push(...slowBackends(name, working, inputs), ...checkMonitors(name, seen));
  }
  return { problems, pools: Object.fromEntries(summaries) };
}

function faultOf(
  pool: string,
  { health }: Pool,
  backend: Backend,
  seen: BackendSeen | undefined,
  { events, nowMs, env = {} }: StatusInputs,
): BackendFault | null {
  const subject = `${pool}/${backend.id}`;
  const unbound = bindingProblem(env, backend.binding);
  if (unbound !== null) {
    const what = `backend ${plain(subject)} gets no requests: ${plain(unbound)}`;
    return { backend, type: 'unbound', what, since: null, event: null };
  }
  const latestEvent = (...types: EventType[]) =>
    newestEvent(events, types, (event) => event.subject === subject);
  if (health && seen?.state === 'unhealthy') {
    const event = latestEvent('backend-unhealthy');
    return {
      backend,
      type: 'unhealthy',
      what: backendUnhealthy(subject, seen.reason),
      since: seen.since,
      event,
      isSlow: Object.values(seen.vantages).some(({ isTimeout }) => isTimeout),
    };
  }
  const failed = latestEvent(...FAILURES);
  const isSlow = failed?.type === 'origin-timeout';
  const { state, cause, rule } = seen?.availability ?? {};
  if (state === 'circuit-open') {
    const event = latestEvent('circuit-opened');
    const what = `the circuit breaker of backend ${plain(subject)} is open: too many requests failed`;
    return { backend, type: state, what, since: event?.at ?? null, event, isSlow };
  }
  if (state === 'ejected') {
    const [shared, event] = [seen?.sharedEjection, latestEvent('backend-ejected')];
    const what = backendEjected(subject, shared ?? { cause: cause ?? '', rule }, shared?.evidence);
    const since = shared ? firstEjectionAt(subject, shared.at, events) : (event?.at ?? null);
    return { backend, type: state, what, since, event, rule, ...(shared ? { isOutlier: true } : { isSlow }) };
  }
  if (seen?.state === 'unhealthy') {
    const cause = failed === null ? '' : `; ${backendFails(subject, detailOf(failed).detail)}`;
    const what = backendUnhealthy(subject, seen.reason) + cause;
    return { backend, type: 'down', what, since: seen.since, event: failed, isSlow };
  }
  if (failed === null || nowMs - failed.at > RECENT_MS) return null;
  // The failure belongs to an outage that is over.
  if (seen?.state === 'healthy' && (seen.since ?? 0) > failed.at) return null;
  const what = backendFails(subject, detailOf(failed).detail);
  return { backend, type: 'failing', what, since: failed.at, event: failed, isSlow };
}

/** A backend that is ejected again as soon as it has returned has never recovered, so its problem goes on. */
function firstEjectionAt(subject: string, at: number, events: StatusInputs['events']): number {
  const before = newestEvent(events, ['backend-ejected'], (one) => {
    const endedMsBefore = at - detailOf(one).until;
    return one.subject === subject && one.at < at && endedMsBefore >= 0 && endedMsBefore < LASTING_MS;
  });
  return before === null ? at : firstEjectionAt(subject, before.at, events);
}

/** `fault`: what is known of the backend otherwise. */
function outlierFault(
  pool: string,
  backend: Backend,
  fault: BackendFault | null,
  attempts: PoolAttempts,
  inputs: StatusInputs,
): BackendFault | null {
  const { events, nowMs } = inputs;
  // A backend that is down or too slow has a more exact message.
  if (fault && (isError(fault) || fault.type === 'circuit-open')) return null;
  if (fault?.type === 'down' ? fault.event : fault?.type === 'ejected' && fault.isSlow) return null;
  if (attempts.hasRecovered(backend.id, nowMs)) return null;
  const subject = `${pool}/${backend.id}`;
  const latest = (type: EventType, matches: (detail: ReturnType<typeof detailOf>) => boolean) =>
    newestEvent(events, [type], (one) => one.subject === subject && matches(detailOf(one)));
  // So has an outage, whose failures say nothing about the time after it.
  const outageAt = Math.max(
    latest('backend-ejected', ({ cause }) => cause === 'unreachable' || cause === 'consecutive-local-errors')
      ?.at ?? 0,
    latest('backend-healthy', ({ before }) => before === 'unhealthy')?.at ?? 0,
  );
  const compared = attempts.compare(backend.id, outageAt);
  const event = latest(
    'backend-ejected',
    ({ cause, until }) => cause === 'success-rate' && until > nowMs - RECENT_MS,
  );
  // Round robin can send all the bad requests of a regular client to one backend. Once that is ejected, its peers fail them.
  if (compared === null && (event === null || attempts.arePeersFailing(backend.id, event.at))) return null;
  const type = fault?.type ?? 'failing';
  const counts = compared
    ? `: ${compared.own.failed} of ${compared.own.attempts} requests failed, against ${compared.peers.failed} of ${compared.peers.attempts} for its peers`
    : '';
  const ejected = type === 'ejected' ? `, and is ejected${namedRule(fault?.rule)}` : '';
  const what = `backend ${plain(subject)} fails far more often than its peers${ejected}${counts}`;
  const since = compared ? firstFailureAt(subject, compared.since, inputs) : (event?.at ?? null);
  return { backend, type, what, since, event, isOutlier: true };
}

/** Attempts are counted in intervals, whose start lies before the failures. Failed requests and events have exact times. */
function firstFailureAt(subject: string, intervalAt: number, { events, recorded }: StatusInputs): number {
  const times = [
    ...(recorded?.runs ?? []).map(({ since }) => since),
    ...(events.type === 'known' ? events.value : [])
      .filter((one) => one.subject === subject && isProblemEvent(one.type))
      .map(({ at }) => at),
  ].filter((at) => at >= intervalAt && at < intervalAt + INTERVAL_MS);
  return times.length === 0 ? intervalAt : Math.min(...times);
}

function missingPagesFault(
  name: string,
  backend: Backend,
  attempts: PoolAttempts,
  { recorded }: StatusInputs,
): BackendFault | null {
  const compared = attempts.compareNotFound(backend.id, recorded?.missingPages ?? []);
  if (compared === null) return null;
  const { own, peers, since } = compared;
  const what =
    `backend ${plain(`${name}/${backend.id}`)} answers nearly every request with 404: ${own.failed} of ${own.attempts}, ` +
    `against ${peers.failed} of ${peers.attempts} at other backends`;
  return { backend, type: 'failing', what, since, event: null, lacksPages: true };
}

const isError = ({ type, isOutlier = false }: BackendFault): boolean =>
  isOutlier || type === 'unbound' || type === 'unhealthy';

/** A single failure is only an event. */
function kindOf({ type, isOutlier, lacksPages }: BackendFault): { readonly kind?: EventType } {
  if (type === 'unbound') return { kind: 'binding-missing' };
  if (type === 'unhealthy') return { kind: 'backend-unhealthy' };
  if (isOutlier) return { kind: 'backend-failing' };
  if (lacksPages) return { kind: 'backend-lacks-pages' };
  return type === 'failing' ? {} : { kind: 'backend-down' };
}

/** An ejection outlasts a deploy, so only further failures show that the fault lasts. */
function outlierRecord(
  { backend, type, since, event }: BackendFault,
  attempts: PoolAttempts,
): Partial<Finding> {
  const lastingAt = Math.max(attempts.lastFailedAt(backend.id), since ?? 0, event?.at ?? 0);
  return type === 'ejected' ? { lastingAt } : { lastingAt, lastAt: lastingAt };
}

function impactOf(
  { type, isOutlier, lacksPages }: BackendFault,
  hasEnoughPeers: boolean,
): Pick<Problem, 'impact'> {
  if (type === 'failing' && (isOutlier || lacksPages)) return { impact: 'failures' };
  return (type === 'unhealthy' || type === 'ejected') && hasEnoughPeers ? { impact: 'none' } : {};
}

function problemOf(
  name: string,
  pool: Pool,
  fault: BackendFault,
  availability: BackendSeen['availability'],
  commands: Commands,
): Problem {
  const { backend, type, what, since, event, isSlow } = fault;
  const severity = isError(fault) ? 'error' : 'warning';
  const location =
    backend.binding === undefined ? `at ${plain(backend.url)}` : `behind binding ${plain(backend.binding)}`;
  const problem = {
    ...kindOf(fault),
    severity,
    subject: `${name}/${backend.id}`,
    since,
    what: sentence(what),
    event: event?.id ?? null,
    availability,
  } as const;
  const wayBack = availability?.wayBack ? `. ${sentence(availability.wayBack)}` : '';
  if (type === 'unbound') return { ...problem, todo: `In the backend's \`binding\`, ${BINDING_ADVICE}` };
  if (isTlsFailure(what)) return { ...problem, todo: `Check the server ${location}. ${TLS_ADVICE}` };
  if (fault.isOutlier || fault.lacksPages) {
    const disable = commands.post(['pools', name, 'backends', backend.id, 'disable']);
    const remove = isDiscovered(backend) ? '' : `. To take it out of the pool: ${disable}`;
    const check = fault.lacksPages
      ? `Check that the server ${location} has the same release, files and virtual hosts as the others`
      : `Check the log of the server ${location}. List its failed requests: ${commands.get('traffic')}`;
    return { ...problem, todo: check + wayBack + remove };
  }
  // A backend that is up again needs no repair.
  const verb =
    type === 'failing' && pool.health && availability?.state === 'up'
      ? 'Check the log of'
      : 'Start or repair';
  const start = isSlow ? `The server ${location} ${SLOW_ADVICE}` : `${verb} the server ${location}`;
  const todo = pool.health
    ? `${start}. If it is running, run the health check: ` +
      `${commands.post(['pools', name, 'probe'])}${wayBack}`
    : `${start}${wayBack}. Add an active health check, so that requests avoid a server that is down: ` +
      commands.patch(['pools', name], { health: { path: '/' } });
  return { ...problem, todo };
}

function checkPool(
  name: string,
  { fallbackPool, panic, health }: Pool,
  inRotation: number,
  unusable: readonly BackendFault[],
  commands: Commands,
): Problem[] {
  const usable = inRotation - unusable.length;
  const down = unusable.filter(({ type }) => type === 'down').length;
  if (unusable.length === 0 || (usable > 0 && usable + down >= panic.threshold * inRotation)) return [];
  // Each backend's own problem has the remedy, and no server needs a repair.
  if (unusable.every(({ type }) => type === 'unbound')) return [];
  const since = Math.max(...unusable.map((one) => one.since ?? 0)) || null;
  const problem = { kind: 'pool-down', severity: 'error', subject: name, since, event: null } as const;
  const probe = health ? `: ${commands.post(['pools', name, 'probe'])}` : '';
  const areSlow = unusable.every(({ isSlow }) => isSlow);
  if (usable > 0) {
    const todo = `${areSlow ? 'Repair' : 'Start or repair'} ${listed(unusable.map(({ backend }) => backend.id))}, before the others are overloaded`;
    return [{ ...problem, what: sentence(poolInPanic(name, usable, inRotation)), todo }];
  }
  const then =
    down > 0
      ? 'requests are still sent to them, and fail while they are down'
      : whatFollows(
          fallbackPool,
          panic.threshold > 0 && unusable.some(({ type }) => type !== 'circuit-open'),
        );
  const what = `Pool ${plain(name)} has no healthy backends (0 of ${inRotation}): ${then}`;
  const start =
    inRotation === 1
      ? `Start the server. If it is running, check ${health ? "the health check's path" : "the backend's URL"}`
      : 'Start the servers. If they are running, look for a common cause: ' +
        `the network, a deployment, or ${health ? 'a wrong health check path' : 'wrong URLs'}`;
  const slow = `${inRotation === 1 ? 'The' : 'Each'} server ${SLOW_ADVICE}`;
  const isTls = unusable.every((one) => isTlsFailure(one.what));
  const todo = `${isTls ? "Check the backends' certificates" : areSlow ? slow : start}. See the results${probe || ' in the events'}`;
  return [{ ...problem, what, todo }];
}

function whatFollows(fallbackPool: string | undefined, triesUnhealthy: boolean): string {
  if (fallbackPool !== undefined) return `its requests fail over to pool ${plain(fallbackPool)}`;
  return triesUnhealthy
    ? 'requests are sent to the unhealthy ones (panic mode), and fail if those are down'
    : 'clients get errors, unless a cached response can be served';
}

function remainingFaultsProblem(name: string, faults: readonly BackendFault[], commands: Commands): Problem {
  const more = faults.slice(BACKENDS_SHOWN_MAX);
  const error = more.find(isError);
  return {
    ...(error && { ...kindOf(error), record: { subject: `${name}/${error.backend.id}` } }),
    severity: error ? 'error' : 'warning',
    subject: name,
    since: null,
    what:
      `${counted(more.length, 'more backend')} of pool ${plain(name)} ${more.length === 1 ? 'is' : 'are'} ` +
      `failing: ${listed(more.map(({ backend }) => backend.id))}`,
    todo: `List all backends: ${commands.get('health')}`,
    event: null,
  };
}

/**
 * Reports health monitors that could not be reached: those whose vantage (probing region) has an error but has never
 * probed.
 */
function checkMonitors(name: string, seen: Readonly<Record<string, BackendSeen>>): Problem[] {
  const unresponsive = new Map<string, string>();
  for (const { vantages } of Object.values(seen)) {
    for (const [vantage, { lastProbeAt, lastError }] of Object.entries(vantages)) {
      if (lastProbeAt === null && lastError !== null) unresponsive.set(vantage, lastError);
    }
  }
  return [...unresponsive].map(([vantage, why]) => ({
    severity: 'warning',
    subject: name,
    since: null,
    what: `The health monitor of pool ${plain(name)} is not responding (vantage point ${plain(vantage)}): ${plain(why)}`,
    todo: 'Check again in a minute. Until it responds, the health status of the backends may be out of date',
    event: null,
  }));
}
