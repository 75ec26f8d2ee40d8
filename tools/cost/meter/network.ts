// The network of the simulated world: objects stay where they were created, each call takes its round trip, and
// calls are counted where they arrive.
import { currentAttribution } from './attribution.ts';
import { HOME, hostOf, regionOf, roundTripMs, type SimulatedRegion } from './geography.ts';
import type { ObjectCall } from './metered-env.ts';
import { mockOriginResponse } from './origin.ts';
import { currentCenter } from './platform.ts';
import { now } from './virtual-time.ts';
import type { ObjectCalls } from './world-protocol.ts';

interface Located extends Pick<ObjectCalls, 'binding' | 'name' | 'place'> {
  byMethod: Record<string, number>;
  readonly bySecond: Map<number, number>;
}

const objects = new Map<string, Located>();
/** The deployment is set up while time stands still, so nothing may take time until then. */
let hasLatency = false;

export function enableLatency(): void {
  hasLatency = true;
}

function currentRegion(): SimulatedRegion {
  const center = currentCenter();
  const { object } = currentAttribution();
  if (object !== null) return objects.get(object)?.place ?? HOME;
  return center === undefined ? HOME : regionOf(center);
}

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

async function travel<T>(to: SimulatedRegion, arrive: () => T | Promise<T>): Promise<T> {
  if (!hasLatency) return arrive();
  const oneWayMs = roundTripMs(currentRegion(), to) / 2;
  await pause(oneWayMs);
  try {
    return await arrive();
  } finally {
    await pause(oneWayMs);
  }
}

export function deliverCall({ binding, id, locationHint, method, args, send }: ObjectCall): Promise<unknown> {
  const key = id.toString();
  const object = objects.get(key) ?? {
    binding,
    name: id.name ?? key,
    place: hostOf(locationHint ?? currentRegion()),
    byMethod: {},
    bySecond: new Map<number, number>(),
  };
  objects.set(key, object);
  const sent = args.map(asSent);
  return travel(object.place, () => {
    const second = Math.floor(now() / 1_000);
    object.bySecond.set(second, (object.bySecond.get(second) ?? 0) + 1);
    object.byMethod[method] = (object.byMethod[method] ?? 0) + 1;
    return send(sent);
  });
}

/** A call takes its arguments as they are when it leaves. Streams cannot be copied, and pass as they are. */
function asSent(argument: unknown): unknown {
  try {
    return structuredClone(argument);
  } catch {
    return argument;
  }
}

/** The origin is in the home region, and responds after the delay that `takesMs` in the query gives. */
export function fetchFromOrigin(input: RequestInfo | URL): Promise<Response> {
  const url = new URL(input instanceof Request ? input.url : input);
  return travel(HOME, async () => {
    const takesMs = Number(url.searchParams.get('takesMs'));
    if (takesMs > 0) await pause(takesMs);
    return mockOriginResponse(url);
  });
}

/** The objects that were called since the last time. */
export function takeObjectCalls(): ObjectCalls[] {
  const called = [...objects.values()]
    .filter(({ bySecond }) => bySecond.size > 0)
    .map(({ bySecond, ...object }) => ({ ...object, peak: Math.max(...bySecond.values()) }));
  for (const object of objects.values()) {
    object.byMethod = {};
    object.bySecond.clear();
  }
  return called;
}
