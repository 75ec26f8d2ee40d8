// Simulates one run. Requests come at random times to random dispatchers, and each dispatcher chooses a backend by
// what it sees.
// Arrivals and service times have their own random numbers, so that all contenders get the same ones.
import { type Random, seededRandom } from '../../../core/random.ts';
import { PriorityHeap } from '../support/priority-heap.ts';
import { afterSimulatedRefusal, type RefusedRequest, ROUND_TRIP_MS } from './after-simulated-refusal.ts';
import { BATCHES, reachesSteadyState } from './confidence.ts';
import { type Contender, JOIN_SHORTEST } from './contenders.ts';
import { type Clock, createDispatchers } from './dispatchers.ts';
import { createHealthStatuses } from './health-statuses.ts';
import { MeasurementRecorder, type Measures } from './measuring.ts';
import type { RunLength } from './run-length.ts';
import { type Service, SimulatedBackends } from './simulated-backends.ts';
import { capacityOf, degradedCount, SERVICE_MS, type Workload } from './workloads.ts';

export interface QueueRun {
  readonly workload: Workload;
  readonly contender: Contender;
  readonly backends: number;
  readonly dispatchers: number;
  /** The fraction of the capacity of all backends, from 0 to 1. */
  readonly load: number;
  readonly length: RunLength;
  readonly seed: number;
  /** A backend that holds so many requests refuses others; null if none ever refuses. */
  readonly refuseFrom: number | null;
}

/** The p99 is exact enough when it is known to this fraction. */
export const P99_PRECISION = 0.07;

/** The same run always gives the same figures. */
export function simulateQueues(run: QueueRun): Measures {
  const { workload, backends } = run;
  const { outage } = workload;
  const recorder = new MeasurementRecorder({
    backends,
    degraded: degradedCount(workload, backends),
    watchFromMs: outage?.returnsAtMs ?? 0,
    watchUntilMs: outage ? outage.returnsAtMs + outage.coldMs : Number.POSITIVE_INFINITY,
    isEpisode: workload.untilMs !== null,
    mayRefuse: run.refuseFrom !== null,
  });
  if (workload.untilMs === null) return recorder.result(runUntilPrecise(run, recorder));
  runEpisodes(run, workload.untilMs, recorder);
  return recorder.result(true);
}

/**
 * Makes the run longer until p99 is exact enough, cannot become so, or would take too long. Returns whether it has
 * reached a steady state.
 */
function runUntilPrecise(run: QueueRun, recorder: MeasurementRecorder): boolean {
  const { load, backends } = run;
  const { warmUp, batch, most } = run.length;
  const world = createWorld(run, run.seed, recorder);
  world.runArrivals(warmUp);
  recorder.begin(world.nowMs());
  for (let size = batch; ; size *= 2) {
    while (recorder.batches < BATCHES) {
      world.runArrivals(size);
      recorder.endBatch(world.nowMs());
    }
    if (!recorder.isStable()) return false;
    const { value, within } = recorder.p99();
    const isSteady = reachesSteadyState({ load, backends, warmUp, batch: size }, value);
    if (2 * size * BATCHES > most || (isSteady && (within ?? 0) <= P99_PRECISION)) return isSteady;
    recorder.mergeBatches();
  }
}

/** Repeats the same episode with different random numbers. */
function runEpisodes(run: QueueRun, untilMs: number, recorder: MeasurementRecorder): void {
  for (let i = 0; i < run.length.stories; i++) {
    const world = createWorld(run, run.seed + 7919 * i, recorder);
    recorder.begin(run.workload.outage?.diesAtMs ?? 0);
    world.runArrivals(Math.round(untilMs / world.gapMs));
    recorder.endBatch(world.nowMs());
  }
}

interface World {
  /** The average time between two requests. */
  readonly gapMs: number;
  nowMs(): number;
  /** Simulates the arrival of `requests` requests. */
  runArrivals(requests: number): void;
}

type Step = (request: SimulatedRequest) => void;

interface SimulatedRequest extends RefusedRequest, Service {
  readonly number: number;
  /** What happens at its next event. */
  step: Step;
  dispatcher: number;
  key: string;
  workMs: number;
  cameAt: number;
  /** When the last attempt began. */
  sentAt: number;
  backend: number;
}

function createWorld(run: QueueRun, seed: number, recorder: MeasurementRecorder): World {
  const { workload, contender, backends: count, load, refuseFrom } = run;
  const traffic = seededRandom(seed);
  const chance = seededRandom(seed ^ 0x5eed);
  const clock: Clock = { nowMs: 0 };
  const ids = Array.from({ length: count }, (_, i) => `backend-${i}`);
  const healthStatuses = createHealthStatuses(ids[0] ?? '', workload.outage);
  const dispatchers =
    contender.name === JOIN_SHORTEST
      ? []
      : createDispatchers(run.dispatchers, {
          backends: ids,
          workload,
          contender,
          clock,
          healthStatuses,
          random: chance,
          mayRefuse: refuseFrom !== null,
        });
  const usesKey = dispatchers[0]?.usesKey === true;
  const gapMs = SERVICE_MS / (load * capacityOf(workload, count));
  const oneWayMs = refuseFrom === null ? 0 : ROUND_TRIP_MS / 2;

  const backends = new SimulatedBackends(workload, count, refuseFrom);
  const heap = new PriorityHeap();
  // Indexed by the number in the heap. Finished requests are reused for later ones.
  const requests: SimulatedRequest[] = [];
  const unused: SimulatedRequest[] = [];

  const schedule = (request: SimulatedRequest, atMs: number, step: Step): void => {
    request.step = step;
    heap.set(request.number, atMs);
  };
  const travel = (request: SimulatedRequest, step: Step): void => {
    if (oneWayMs === 0) step(request);
    else schedule(request, clock.nowMs + oneWayMs, step);
  };

  const choose: Step = (request) => {
    healthStatuses.advance(clock.nowMs);
    const backend = dispatchers[request.dispatcher]?.choose(request.key) ?? shortest(backends.held, chance);
    if (backend >= 0) send(request, backend);
    else fail(request);
  };
  const send = (request: SimulatedRequest, backend: number): void => {
    request.backend = backend;
    request.sentAt = clock.nowMs;
    travel(request, arrive);
  };
  const arrive: Step = (request) => {
    const { backend, cameAt, workMs } = request;
    const { nowMs } = clock;
    if (!backends.take(backend, workMs, nowMs, request)) {
      recorder.refused(nowMs);
      travel(request, handleRefusal);
      return;
    }
    // Every request makes one round trip to the backend that serves it, so only the round trips to those that refuse
    // count.
    const latencyMs = request.endsAt - oneWayMs - cameAt;
    recorder.sent(nowMs, backend, latencyMs, request.serviceMs, request.outcome !== 'success');
    schedule(request, request.endsAt, leave);
  };
  const handleRefusal: Step = (request) => {
    const dispatcher = dispatchers[request.dispatcher];
    if (!dispatcher) throw new Error('Cannot go on after a refusal: no edge has sent the request');
    const { nowMs } = clock;
    const refusing = request.backend;
    healthStatuses.advance(nowMs);
    const next = afterSimulatedRefusal(request, dispatcher, nowMs, chance);
    dispatcher.refused(refusing);
    if (next.type === 'other') send(request, next.other);
    else if (next.type === 'pause') schedule(request, nowMs + next.waitMs, choose);
    else fail(request);
  };
  const leave: Step = (request) => {
    backends.leave(request.backend);
    travel(request, end);
  };
  const end: Step = (request) => {
    dispatchers[request.dispatcher]?.ended(request.backend, request.sentAt, request.outcome);
    unused.push(request);
  };
  const fail: Step = (request) => {
    recorder.failed(clock.nowMs);
    unused.push(request);
  };

  const newRequest = (): SimulatedRequest => {
    const request: SimulatedRequest = {
      number: requests.length,
      step: choose,
      dispatcher: 0,
      key: '',
      workMs: 0,
      cameAt: 0,
      sentAt: 0,
      backend: -1,
      endsAt: 0,
      serviceMs: 0,
      outcome: 'success',
      tried: [],
      others: 0,
      pauses: 0,
    };
    requests.push(request);
    return request;
  };

  const nextArrival = (): void => {
    const nowMs = clock.nowMs - Math.log(1 - traffic.next()) * gapMs;
    const dispatcher = Math.floor(traffic.next() * run.dispatchers);
    const workMs = -Math.log(1 - traffic.next()) * SERVICE_MS;
    // Always drawn, even if the contender does not need it, so that all contenders get the same traffic.
    const keyNumber = Math.floor(traffic.next() * 0x1_0000_0000);
    while (heap.lowestPriority <= nowMs) {
      clock.nowMs = heap.lowestPriority;
      const request = requests[heap.shift()?.item ?? -1] as SimulatedRequest;
      request.step(request);
    }
    clock.nowMs = nowMs;
    const request = unused.pop() ?? newRequest();
    request.dispatcher = dispatcher;
    request.key = usesKey ? String(keyNumber) : '';
    request.workMs = workMs;
    request.cameAt = nowMs;
    request.tried.length = 0;
    request.others = 0;
    request.pauses = 0;
    choose(request);
  };

  return {
    gapMs,
    nowMs: () => clock.nowMs,
    runArrivals(count) {
      for (let i = 0; i < count; i++) nextArrival();
    },
  };
}

/** A random one of the shortest queues. */
function shortest(queued: Int32Array, random: Random): number {
  let best = -1;
  let length = Number.POSITIVE_INFINITY;
  let ties = 0;
  for (let i = 0; i < queued.length; i++) {
    const own = queued[i] as number;
    if (own > length) continue;
    ties = own < length ? 1 : ties + 1;
    if (own < length || random.next() * ties < 1) best = i;
    length = own;
  }
  return best;
}
