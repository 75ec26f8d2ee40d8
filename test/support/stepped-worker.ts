// A test Worker whose clock advances in steps. `POST /__test/faults` with `{ aheadMs }` sets the clock of one isolate
// and its objects. `GET` lists the `X-Trace` of each unfinished request, including background work, so that a test can
// advance the clock without triggering a timeout.
import type { DurableObject } from 'cloudflare:workers';
import { TelemetryRecorder } from '../../worker/telemetry/telemetry-recorder.ts';
import type { Env } from '../../worker/types/env.ts';
import product, * as objects from './limited-worker.ts';

const realNow = Date.now;
let aheadMs = 0;
Date.now = () => realNow() + aheadMs;

/** Translates alarm times, because the runtime fires alarms by the real clock. */
// biome-ignore lint/suspicious/noExplicitAny: a mixin's base must take any arguments
function withSteppedAlarms<C extends new (...args: any[]) => DurableObject>(Base: C): C {
  return class extends Base {
    // biome-ignore lint/suspicious/noExplicitAny: as above
    constructor(...args: any[]) {
      const { storage } = args[0] as DurableObjectState;
      const real = Object.getPrototypeOf(storage) as DurableObjectStorage;
      storage.setAlarm = (at) => real.setAlarm.call(storage, Math.max(1, Number(at) - aheadMs));
      storage.getAlarm = async () => {
        const at = await real.getAlarm.call(storage);
        return at === null ? null : at + aheadMs;
      };
      super(...args);
    }
  };
}

export class Directory extends withSteppedAlarms(objects.Directory) {}
export class HealthMonitor extends withSteppedAlarms(objects.HealthMonitor) {}
export class PurgeCoordinator extends withSteppedAlarms(objects.PurgeCoordinator) {}
export class ShardReplica extends withSteppedAlarms(objects.ShardReplica) {}
export class Telemetry extends withSteppedAlarms(objects.Telemetry) {}

const unfinished = new Set<{ readonly trace: string }>();

class TracedContext {
  readonly real: ExecutionContext;
  readonly #trace: string;

  constructor(real: ExecutionContext, trace: string) {
    this.real = real;
    this.#trace = trace;
  }

  waitUntil(work: Promise<unknown>): void {
    const entry = { trace: this.#trace };
    unfinished.add(entry);
    this.real.waitUntil(work.finally(() => unfinished.delete(entry)));
  }
}

// Telemetry delays its report by seconds, using a request's `waitUntil`. That does not count as the request's work.
const recorder = TelemetryRecorder.prototype;
for (const [name, { value: method }] of Object.entries(Object.getOwnPropertyDescriptors(recorder))) {
  if (name === 'constructor' || typeof method !== 'function') continue;
  Object.defineProperty(recorder, name, {
    value(...args: unknown[]) {
      const untraced = args.map((one) => (one instanceof TracedContext ? one.real : one));
      return Reflect.apply(method, this, untraced);
    },
  });
}

async function control(request: Request): Promise<Response> {
  if (request.method === 'POST') ({ aheadMs } = await request.json<{ aheadMs: number }>());
  return Response.json([...unfinished].map(({ trace }) => trace));
}

export default {
  fetch(request, env, context) {
    if (request.url.endsWith('/__test/faults')) return control(request);
    const trace = request.headers.get('x-trace');
    if (trace === null) return product.fetch(request, env, context);
    const traced = new TracedContext(context, trace);
    const response = Promise.resolve(product.fetch(request, env, traced as unknown as ExecutionContext));
    traced.waitUntil(response);
    return response;
  },
} satisfies ExportedHandler<Env>;
